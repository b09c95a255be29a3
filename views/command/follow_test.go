package command

import (
	"bytes"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/backends/lab"
	"ringside/views/cli"
)

// stream is an output that can be read while it is being written.
type stream struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *stream) Write(p []byte) (int, error) { s.mu.Lock(); defer s.mu.Unlock(); return s.b.Write(p) }

func (s *stream) String() string { s.mu.Lock(); defer s.mu.Unlock(); return s.b.String() }

// wait returns once text has been written.
func (s *stream) wait(t *testing.T, text string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !strings.Contains(s.String(), text); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("no %q in %s", text, s)
		}
	}
}

// When several logs are followed, the end of one is reported and the others continue.
func TestFollowEnds(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	var out, errOut stream
	a := b.app(nil, nil, "", "containers", "logs", "-f", "--tail", "1", "dev/web", "test/web")
	signals := make(chan os.Signal)
	a.Out, a.Err, a.Shutdown.Signals = &out, &errOut, signals
	done := make(chan int, 1)
	go func() { done <- execute(t, a) }()
	until := func(what string, ok func() bool) {
		t.Helper()
		for end := time.Now().Add(60 * time.Second); !ok(); time.Sleep(5 * time.Millisecond) {
			for _, name := range []string{"dev", "test"} { // the lab's clock does not advance
				b.lab.Engine(name).Log("web", "stdout", "tick")
			}
			if time.Now().After(end) {
				t.Fatalf("%s: %s", what, errOut.String())
			}
		}
	}
	lines := func(name string) int { return strings.Count(out.String()+errOut.String(), name+" | ") }
	until("both logs grow", func() bool { return lines("dev/web") > 2 && lines("test/web") > 2 })
	b.lab.Engine("test").Stop()
	until("the end of one is told", func() bool { return strings.Contains(errOut.String(), "the log of test/web") })
	n := lines("dev/web")
	until("the other goes on", func() bool { return lines("dev/web") > n+2 })
	signals <- os.Interrupt
	if code := <-done; code != cli.ExitCancelled {
		t.Errorf("exit %d", code)
	}
}

// If the user has typed an engine prefix, completion keeps it.
func TestCompleteOnEngine(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	for begun, want := range map[string]string{"d": "\ndb\t", "dev/": "\ndev/db\t"} {
		if r := b.run(t, "__complete", "containers", "stop", begun); !strings.Contains("\n"+r.out, want) {
			t.Errorf("%q: %s", begun, r.out)
		}
	}
}

func TestALogIsFollowedByItsName(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	e := b.lab.Engine("dev")
	e.Add(lab.ContainerSpec{Name: "followed", Policy: "always"})

	var out stream
	a, signals, done := b.app(nil, nil, "", "containers", "logs", "-f", "dev/followed"), make(chan os.Signal), make(chan int, 1)
	a.Out, a.Err, a.Shutdown.Signals = &out, &out, signals
	go func() { done <- execute(t, a) }()
	await := func(text string) {
		t.Helper()
		for end := time.Now().Add(time.Minute); !strings.Contains(out.String(), text); time.Sleep(20 * time.Millisecond) {
			e.Log("followed", "stdout", text)
			if time.Now().After(end) {
				t.Fatalf("no %q in:\n%s", text, out.String())
			}
		}
	}

	await("from the first")
	e.Remove("followed")
	e.Add(lab.ContainerSpec{Name: "followed", Policy: "always"})
	await("from its replacement")

	signals <- os.Interrupt
	if code := <-done; code != cli.ExitCancelled {
		t.Errorf("exit %d, want %d", code, cli.ExitCancelled)
	}
}

func TestTheEndOfAFollowedLogIsSaid(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	e := b.lab.Engine("dev")
	e.Add(lab.ContainerSpec{Name: "job"})
	e.Log("job", "stdout", "working")

	var out stream
	a, done := b.app(nil, nil, "", "containers", "logs", "-f", "dev/job"), make(chan int, 1)
	a.Out, a.Err = &out, &out
	go func() { done <- execute(t, a) }()
	out.wait(t, "working")
	e.Remove("job")

	if code := <-done; code != cli.ExitDone || !strings.Contains(out.String(), "has ended: its container has stopped") {
		t.Errorf("got exit %d after:\n%s\nwant 0, and why it has ended", code, out.String())
	}
}
