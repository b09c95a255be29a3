package build

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"ringside/backends/base/proc"
	"ringside/backends/base/safe"
)

// The supervisor is Ringside's own binary, started in its own session so that a build has
// no terminal to prompt on. It copies the build's output to stdout, and then writes one
// line to stderr: empty for success, or else the error. When its stdin closes, it stops the
// build and cleans up. That happens when Ringside is done with the build, when the run is
// cancelled and when Ringside is killed, so all three cases take the same code path.

const supervisorArg = "supervise-build"

// andThen separates the commands of a build, like && in a shell.
const andThen = "--ringside-and-then"

// grace is how long an interrupted build has to remove what it created, such as a cloud
// instance.
const grace = 2 * time.Minute

var errSupervisor = errors.New("the process that supervises the build was killed")

// supervised runs a command under a supervisor, which keeps running until w.release is
// called.
func (w *workspace) supervised(ctx context.Context, command []string, dir string, env []string, out io.Writer) error {
	self, err := executable()
	if err != nil {
		return err
	}
	cmd := proc.Command(context.Background(), self, append([]string{supervisorArg, w.scratch.dir, dir}, command...)...)
	cmd.Args[0], cmd.Env = "ringside", append(os.Environ(), env...)
	proc.OwnSession(cmd)
	leash, err1 := cmd.StdinPipe()
	lines, err2 := cmd.StdoutPipe()
	verdict, err3 := cmd.StderrPipe()
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	w.release = func() {
		leash.Close()
		_ = cmd.Wait() // Close checks for leftovers
	}
	defer context.AfterFunc(ctx, func() { leash.Close() })()
	_, _ = io.Copy(out, lines) // a missing verdict is reported as an error below
	line, err := bufio.NewReader(io.LimitReader(verdict, 4<<10)).ReadString('\n')
	switch line = strings.TrimSpace(line); {
	case err != nil:
		return errSupervisor
	case line != "":
		return errors.New(brief(safeLines(line)))
	}
	return nil
}

// Supervise supervises a build and then exits, if the process was started as a supervisor.
// Otherwise it returns immediately. A program that runs builds must call it first.
func Supervise() {
	if len(os.Args) < 5 || os.Args[1] != supervisorArg || !isScratch(os.Args[2]) {
		return
	}
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // Ringside may be gone
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	ctx, released := context.WithCancel(ctx)
	safe.Go("wait for Ringside", func() {
		_, _ = os.Stdin.Read(make([]byte, 1))
		released()
	})
	s, inUse := loadScratch(os.Args[2]), hold(os.Args[2])
	verdict := ""
	if err := s.runAll(ctx, os.Args[3], os.Args[4:]); err != nil {
		verdict = err.Error()
	}
	os.Stdout.Close()
	fmt.Fprintln(os.Stderr, verdict)
	<-ctx.Done()
	_ = s.sweep() // Ringside retries and reports the error
	inUse.Close()
	stop()
	os.Exit(0)
}

// runAll runs the commands of a build, and stops at the first that fails.
func (s *scratch) runAll(ctx context.Context, dir string, commands []string) error {
	i := slices.Index(commands, andThen)
	if i < 2 || i == len(commands)-1 {
		return s.run(ctx, dir, commands)
	}
	if err := s.run(ctx, dir, commands[:i]); err != nil {
		return fmt.Errorf("%s: %w", commands[1], err)
	}
	return s.runAll(ctx, dir, commands[i+1:])
}

// run runs a command until it ends or ctx is done.
func (s *scratch) run(ctx context.Context, dir string, command []string) error {
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	cmd := proc.Command(ctx, command[0], command[1:]...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), s.mark())
	if input, err := os.Open(s.path(inputFile)); err == nil {
		defer input.Close()
		cmd.Stdin = input
	}
	proc.OwnGroup(cmd)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = w, w, grace
	cmd.Cancel = func() error { return proc.SignalGroup(cmd.Process.Pid, syscall.SIGINT) } // like ctrl-c
	err = cmd.Start()
	if w.Close(); err != nil {
		return err
	}
	copied := make(chan struct{})
	safe.Go("copy the output of a build", func() {
		defer close(copied)
		_, _ = io.Copy(io.MultiWriter(&splitter{each: s.noteImage}, heedless{os.Stdout}), r)
	})
	err = cmd.Wait()
	// A daemon that the build started would keep the output open.
	_ = proc.SignalGroup(cmd.Process.Pid, syscall.SIGKILL)
	proc.KillMarked(s.mark())
	defer time.AfterFunc(10*time.Second, func() { r.Close() }).Stop()
	<-copied
	return err
}

// heedless ignores write errors, so that a build can still clean up when nothing is reading
// its output.
type heedless struct{ to io.Writer }

func (h heedless) Write(p []byte) (int, error) {
	_, _ = h.to.Write(p)
	return len(p), nil
}
