package command

import (
	"os"
	"strings"
	"testing"
	"time"

	"ringside/views/cli"
)

func TestServiceLogFollowsASwap(t *testing.T) {
	t.Parallel()
	b := newServices(t)
	release := func(args ...string) {
		t.Helper()
		if got := b.run(t, append(args, "--yes", "--reason", "release")...); got.code != cli.ExitDone {
			t.Fatalf("%v: %+v", args, got)
		}
	}
	release("deploy", "web", "2", "--swap")

	var out stream
	a, signals, done := b.app(nil, nil, "", "logs", "web", "-f"), make(chan os.Signal), make(chan int, 1)
	a.Out, a.Err, a.Shutdown.Signals = &out, &out, signals
	go func() { done <- execute(t, a) }()
	parts := decode(t, b.run(t, "services", "show", "web", "-o", "json").out)
	await := func(want string) {
		t.Helper()
		for end := time.Now().Add(time.Minute); !strings.Contains(out.String(), want); time.Sleep(20 * time.Millisecond) {
			for _, part := range parts[:2] {
				b.lab.Engine("prod").Log(part["name"].(string), "stdout", "tick")
			}
			if time.Now().After(end) {
				t.Fatalf("no %q in:\n%s", want, out.String())
			}
		}
	}

	if await("prod/web-green | tick"); strings.Contains(out.String(), "web-blue") {
		t.Errorf("the idle colour is in the log:\n%s", out.String())
	}
	release("rollback", "web")
	await("prod/web-blue | tick")

	signals <- os.Interrupt
	if code := <-done; code != cli.ExitCancelled {
		t.Errorf("exit %d, want %d", code, cli.ExitCancelled)
	}
}
