package change

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/proc"
	"ringside/backends/base/records"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/ssh"
)

// localJob is a command that runs detached on this machine. Its directory holds all that is known
// of it, so any process can find it again.
type localJob struct{ dir string }

func (j localJob) path(name string) string { return filepath.Join(j.dir, name) }

// start starts the command in the directory work. It fails if the job was started before.
func (j localJob) start(work string, env, args []string) error {
	if err := records.Save(j.path("lock"), records.Text("")); err != nil {
		return err
	}
	lock, err := os.Open(j.path("lock"))
	if err != nil {
		return err
	}
	defer lock.Close()
	// The umask is the user's own, since the playbook may write files here.
	const script = `echo $$ >"$0/pid"; (umask 077; : >"$0/output"); "$@" </dev/null >"$0/output" 2>&1; echo $? >"$0/code.part"; mv "$0/code.part" "$0/code"`
	cmd := proc.Command(context.Background(), "sh", append([]string{"-c", script, j.dir}, args...)...)
	cmd.Dir, cmd.Env = work, env
	if err := detach(cmd, lock); err != nil {
		return err
	}
	if err := os.Mkdir(j.path("started"), 0o700); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return errors.Join(err, os.Remove(j.path("started")))
	}
	safe.Go("wait for "+args[0], func() { _ = cmd.Wait() }) // the exit code is in the directory
	return nil
}

func (j localJob) alive() bool { return j.held("lock") }

func (j localJob) held(file string) bool {
	lock, err := os.Open(j.path(file))
	if err != nil {
		return false
	}
	defer lock.Close()
	return locked(lock)
}

func (j localJob) number(file string) (int, error) {
	text, err := bound.File(j.path(file), 100)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(string(text)))
}

// State returns the job's state. Bytes is the size of its output so far.
func (j localJob) State() (s ssh.JobState, _ error) {
	if _, err := os.Stat(j.path("started")); errors.Is(err, fs.ErrNotExist) {
		return ssh.JobState{Phase: ssh.Absent}, nil
	} else if err != nil {
		return s, err
	}
	alive := j.alive() // before the code, which is written before the lock ends
	code, err := j.number("code")
	switch s.Code = code; {
	case err == nil && j.workers() == nil:
		s.Phase = ssh.Exited
	case alive:
		s.Phase = ssh.Running
	default:
		s.Phase = ssh.Vanished
	}
	if out, err := os.Open(j.path("output")); err == nil {
		defer out.Close()
		if s.Bytes, _ = out.Seek(0, io.SeekEnd); s.Phase != ssh.Running {
			const tail = 64 << 10
			s.Output, _ = bound.All(io.NewSectionReader(out, max(0, s.Bytes-tail), tail), tail)
		}
	}
	return s, nil
}

// workers returns the process groups that have left the job's. Each holds a lock on its file.
func (j localJob) workers() (groups []int) {
	files, _ := os.ReadDir(j.dir) // without them, Stop reports what still runs
	for _, f := range files {
		if text, ok := strings.CutPrefix(f.Name(), "worker-"); ok && j.held(f.Name()) {
			if pid, _ := strconv.Atoi(text); pid > 1 {
				groups = append(groups, pid)
			}
		}
	}
	return groups
}

// Stop ends the job, and returns nil once it is gone.
func (j localJob) Stop(ctx context.Context) error {
	const pause, grace = 50 * time.Millisecond, 5 * time.Second
	sent := syscall.Signal(0)
	for waited := time.Duration(0); j.alive(); waited += pause {
		workers := j.workers()
		_, noCode := j.number("code")
		if noCode == nil && workers == nil {
			return nil // what still holds the lock is a daemon that a local task started
		}
		signal := syscall.SIGTERM
		if waited >= grace {
			signal = syscall.SIGKILL
		}
		for _, pid := range workers {
			_ = proc.SignalGroup(pid, signal) // the lock shows whether it worked
		}
		if pid, err := j.number("pid"); noCode != nil && err == nil && pid > 1 && signal != sent {
			_ = proc.SignalGroup(pid, signal)
			sent = signal
		}
		if waited > 2*grace || !retry.Rest(ctx, pause, nil) {
			return errors.New("ansible-playbook is still running on this machine")
		}
	}
	return nil
}
