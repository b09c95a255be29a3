//go:build linux

package terminal

import (
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/views/console/ptytest"
)

// restarts is a fleet in which a restart of both containers of one engine waits at the first.
type restarts struct {
	*testing.T
	lab     *lab.Lab
	file    string
	home    []string
	reached <-chan struct{}
	release func()
}

func holdRestarts(t *testing.T) restarts {
	t.Parallel()
	l, file := served(t, two())
	reached, release := l.Engine("one").Hold("POST /containers/*/restart")
	return restarts{t, l, file, state(t), reached, release}
}

var restartBoth = []string{"containers", "restart", "one/web-1", "one/api-1", "--yes", "--reason", "x"}

func (r restarts) want(code int, text string, args ...string) string {
	r.Helper()
	c := ringside(r.T, r.file, r.home, args...)
	out, _ := c.CombinedOutput()
	if got := c.ProcessState.ExitCode(); got != code || !strings.Contains(string(out), text) {
		r.Fatalf("%v: exit %d, want %d and %q in\n%s", args, got, code, text, out)
	}
	return string(out)
}

// finish lets the run go on, and checks that it restarts each container once.
func (r restarts) finish() {
	r.Helper()
	r.release()
	r.want(0, "one/web-1", "runs", "follow")
	if n := r.lab.Engine("one").Calls()["POST /containers/{id}/restart"]; n != 2 {
		r.Errorf("%d restarts, want 2", n)
	}
}

func (r restarts) startIn(console *ptytest.Session) {
	console.See("Attention")
	console.Press("3")
	console.See("4 up")
	console.Press("*", "T")
	console.See("restart 4 containers", "press enter to run")
	confirm(console, "run in background")
	<-r.reached
}

func TestACommandOutlivesItsTerminal(t *testing.T) {
	r := holdRestarts(t)
	s := open(t, r.file, r.home, restartBoth...)
	<-r.reached
	s.HangUp()
	r.finish()
	s.Exit(time.Minute)
}

func TestAConsoleOutlivesItsTerminal(t *testing.T) {
	r := holdRestarts(t)
	s := open(t, r.file, r.home)
	r.startIn(s)
	s.HangUp()
	r.finish()
	s.Exit(time.Minute)
}

func TestQuittingLeavesRunsGoing(t *testing.T) {
	r := holdRestarts(t)
	s := ptytest.Open(t, ptytest.Options{Env: append(r.home, "PS1=shell>")}, "sh", "-i")
	s.Press(binary(t)+" --config "+r.file, "enter")
	r.startIn(s)
	s.Press("esc")
	s.Unsee("run in background")
	s.Press("q")
	s.See("b background")
	s.Press("b")
	s.Normal("the work continues")
	s.Press("echo $((6*7))x", "enter")
	s.See("42x")

	r.release()
	until(t, "the run is done", func() bool {
		return strings.Contains(r.want(0, "restart", "runs", "list", "-o", "json"), `"status":"done"`)
	})
	open(t, r.file, r.home).See("in the background, done: restart 4")
}

func TestDetach(t *testing.T) {
	r := holdRestarts(t)
	r.want(2, "needs confirmation", "containers", "restart", "one/web-1", "--detach")
	r.want(0, "runs follow", append(restartBoth, "--detach")...)
	<-r.reached
	r.finish()
}

func TestAnIgnoredHangUpStaysIgnored(t *testing.T) {
	r := holdRestarts(t)
	c := ringside(t, r.file, r.home, restartBoth...)
	c.Path, c.Args = "/bin/sh", append([]string{"sh", "-c", `trap "" HUP; exec "$@"`, "sh"}, c.Args...)
	labtest.WithoutTerminal(c)
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	<-r.reached
	c.Process.Signal(syscall.SIGHUP)
	r.finish()
	if err := c.Wait(); err != nil {
		t.Error(err)
	}
}

func TestDismiss(t *testing.T) {
	r := holdRestarts(t)
	s := open(t, r.file, r.home, restartBoth...)
	<-r.reached
	id := regexp.MustCompile(`"id":"(\w+)"`).FindStringSubmatch(r.want(0, "running", "runs", "list", "-o", "json"))[1]
	r.want(4, "in progress", "runs", "dismiss", id)
	s.Cmd.Process.Kill()
	s.Exit(time.Minute)
	r.release()

	r.want(130, "runs resume", "runs", "follow")
	r.want(130, `"status":"interrupted"`, "runs", "follow", "-o", "json")
	r.want(0, "abandoned run", "status")
	r.want(0, "", "hold", "add", "one/web-1", "--reason", "x")
	r.want(2, "may have left", "runs", "dismiss", id)
	r.want(0, "cancelled", "runs", "dismiss", id, "--yes")
	r.want(0, "dismiss: restart", "history")
	if out := r.want(0, "", "status"); strings.Contains(out, "abandoned") {
		t.Errorf("the run is still a problem:\n%s", out)
	}
}
