package command

import (
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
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

func TestLogsCountFromTheEnginesClock(t *testing.T) {
	t.Parallel()
	var behind atomic.Int64
	behind.Store(int64(3 * time.Hour))
	b := startBench(t, lab.Options{
		Now: func() time.Time { return time.Now().Add(-time.Duration(behind.Load())) },
		Engines: []lab.EngineOptions{{Name: "prod", Containers: []lab.ContainerSpec{
			{Name: "web-blue", Image: "team/web:1", Labels: map[string]string{fleet.LabelService: "web", fleet.LabelColour: "blue"}}}}},
		Services: []lab.ServiceOptions{{Name: "web", Engines: []string{"prod"}, Image: "team/web"}},
	})
	b.lab.Engine("prod").Log("web-blue", "stdout", "an hour ago")
	behind.Store(int64(2 * time.Hour))
	b.lab.Engine("prod").Log("web-blue", "stdout", "just now")

	for _, command := range [][]string{{"services", "logs", "web"}, {"containers", "logs", "prod/web-blue"}} {
		got := b.run(t, append(command, "--since", "10m")...)
		if !strings.Contains(got.out, "just now") || strings.Contains(got.out, "an hour ago") {
			t.Errorf("%v: got %+v, want only the line of the engine's last 10 minutes", command, got)
		}
	}
}
