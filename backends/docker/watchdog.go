package docker

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/network"
	"ringside/backends/base/proc"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/base/shellquote"
)

// Cleanup is what a watchdog does to its containers.
type Cleanup struct {
	verb    string        // of the docker program
	silence time.Duration // after which Ringside counts as gone
}

// Cleanups.
var (
	EndPause        = Cleanup{"unpause", 15 * time.Second}
	RemoveContainer = Cleanup{"rm -f -v", 2 * time.Minute} // its signs of life may queue behind an upload
)

// watchdogScript takes the seconds of silence, the verb, the IDs and the docker command. It reads
// "alive" until it reads "done". It waits before it acts, and tries again, since a request to pause
// may still be on its way. It is sent as one line, which any login shell accepts.
const watchdogScript = `trap "" HUP PIPE; silence=$1 verb=$2 ids=$3; shift 3;
"$@" container inspect $ids </dev/null >/dev/null || exit;
echo; echo ` + watchdogReady + `; exec 3>&1 >/dev/null 2>&1;
act() { for delay in 1 3; do sleep $delay; "$@" $verb $ids && break; done; };
word=alive;
while [ "$word" = alive ]; do
	{ sleep $silence; act "$@"; } </dev/null 3>&- & timer=$! ;
	read -r word || word=gone;
	kill -9 $timer;
done;
[ "$word" = done ] || act "$@"`

const (
	watchdogReady = "ringside-watches"
	watchdogPace  = 2 * time.Second
	watchdogActs  = 5 * time.Second // from the end of its input until its last try
)

// Watchdog is a shell that cleans up if Ringside is killed, or loses its connection. The engine has no
// timers of its own. The shell runs on the server if that is reached over SSH, and otherwise on this machine.
type Watchdog struct {
	shell   io.ReadWriteCloser
	stop    context.CancelFunc
	feeding safe.Group
	engine  *Engine
	attempt context.Context // that has started it
}

// StartWatchdog returns once the watchdog has reached the containers. The caller must call Release.
func (e *Engine) StartWatchdog(ctx context.Context, cleanup Cleanup, ids ...string) (*Watchdog, error) {
	if e.hasStrayWatchdog.Swap(false) { // it would end the new pause
		if err := retry.Sleep(ctx, watchdogActs); err != nil {
			return nil, err
		}
	}

	starting, cancel := context.WithTimeout(ctx, openLimit)
	defer cancel()

	script := strings.Join(strings.Fields(watchdogScript), " ")
	seconds := strconv.Itoa(int(cleanup.silence.Seconds()))
	shell, err := e.openWatchdogShell(starting, []string{"-c", script, "ringside-watchdog", seconds, cleanup.verb, strings.Join(ids, " ")})
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(starting, func() { shell.Close() })()

	alive, stop := context.WithCancel(context.WithoutCancel(ctx))
	w := &Watchdog{shell: shell, stop: stop, engine: e, attempt: ctx}
	w.feeding.Go("feed the watchdog on "+e.Name(), func() {
		for retry.Sleep(alive, watchdogPace) == nil {
			_, _ = io.WriteString(shell, "alive\n") // without it, the watchdog acts
		}
	})

	for lines := bufio.NewScanner(io.LimitReader(shell, bound.Small)); lines.Scan(); {
		if lines.Text() == watchdogReady {
			return w, nil
		}
	}
	w.Release(nil)
	return nil, cmp.Or(starting.Err(), errors.New("the docker program is missing, or does not reach the engine"))
}

// Release ends a watchdog, which may be nil. If the caller's own cleanup has failed, the watchdog does it first.
func (w *Watchdog) Release(ownCleanup error) {
	if w == nil {
		return
	}
	defer w.shell.Close()
	defer time.AfterFunc(watchdogPace, func() { w.shell.Close() }).Stop()

	w.stop()
	w.feeding.Wait()
	if ownCleanup == nil {
		_, _ = io.WriteString(w.shell, "done\n")
		_, _ = io.Copy(io.Discard, w.shell) // closing at once could drop that word
	}
	if ownCleanup != nil || network.HasBroken(w.attempt) {
		w.engine.hasStrayWatchdog.Store(true)
	}
}

// openWatchdogShell starts sh with the arguments, followed by the docker command for this engine.
func (e *Engine) openWatchdogShell(ctx context.Context, args []string) (io.ReadWriteCloser, error) {
	r := e.routeOverSSH()
	if r == nil {
		return startLocalShell(ctx, slices.Concat(args, e.localCommand()))
	}

	command := "exec sh"
	for _, arg := range args {
		command += " " + shellquote.Join(arg)
	}
	way := *cmp.Or(r.found.Load(), &entrance{socket: r.socket})
	shell, err := r.host.DialCommand(ctx, command+" "+way.command(), io.Discard)
	return shell, r.explain(err)
}

// localCommand has flags where Environ has a directory, since it must work after Ringside has ended.
func (e *Engine) localCommand() []string {
	if e.spec.Context != "" {
		return []string{"docker", "--context", e.spec.Context}
	}

	command := []string{"docker", "-H", e.spec.Address}
	t := e.spec.TLS
	if t == nil {
		return command
	}
	return append(command, "--tls", fmt.Sprint("--tlsverify=", !t.SkipVerify), "--tlscacert="+t.CA, "--tlscert="+t.Cert, "--tlskey="+t.Key)
}

// localShell is the input and output of a process that may outlive Ringside.
type localShell struct {
	io.ReadCloser
	io.WriteCloser
}

func (s localShell) Close() error { return errors.Join(s.WriteCloser.Close(), s.ReadCloser.Close()) }

func startLocalShell(ctx context.Context, args []string) (_ io.ReadWriteCloser, err error) {
	cmd := proc.Command(context.WithoutCancel(ctx), "sh", args...)
	cmd.Env = append(os.Environ(), "DOCKER_HOST=", "DOCKER_CONTEXT=", "DOCKER_TLS=", "DOCKER_TLS_VERIFY=")
	proc.OwnSession(cmd)

	var shell localShell
	if shell.WriteCloser, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if shell.ReadCloser, err = cmd.StdoutPipe(); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	safe.Go("wait for a watchdog", func() { _ = cmd.Wait() })
	return shell, nil
}

// CheckPaused fails if a pause is over, so that what was copied meanwhile may be torn.
func (e *Engine) CheckPaused(ctx context.Context, ids ...string) error {
	for _, id := range ids {
		c, err := e.Get(ctx, id)
		if err != nil {
			return err
		}
		if c.State != Paused {
			return fmt.Errorf("the copy is discarded: %s was unpaused too early", c.Name)
		}
	}
	return nil
}
