//go:build linux

package terminal

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"ringside/views/console/ptytest"
)

// jam stops reading the terminal and waits until the program blocks on a write. The more
// callback makes the program produce output.
func jam(t *testing.T, s *ptytest.Session, more func()) {
	t.Helper()
	s.Stall(true)
	for end := time.Now().Add(60 * time.Second); !hangs(s); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the program never hangs in a write")
		}
		s.Press("ctrl+l")
		more()
	}
}

// hangs reports whether one of the program's threads is blocked in a write.
func hangs(s *ptytest.Session) bool {
	dir := fmt.Sprintf("/proc/%d/task/", s.Cmd.Process.Pid)
	tasks, _ := os.ReadDir(dir)
	for _, task := range tasks {
		call, _ := os.ReadFile(dir + task.Name() + "/syscall")
		if strings.HasPrefix(string(call), fmt.Sprint(syscall.SYS_WRITE, " ")) {
			return true
		}
	}
	return false
}

// ended reports whether the program has exited, without reading the terminal.
func ended(s *ptytest.Session) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", s.Cmd.Process.Pid))
	_, state, _ := strings.Cut(string(stat), ") ")
	return err != nil || strings.HasPrefix(state, "Z")
}

// A terminal that takes no output (ctrl-s, a stopped terminal, a dead connection) holds
// every write. It does not hold the process.
//
// Promise (bounds): A signal ends Ringside within seconds, also when its terminal takes no output.
func TestAStuckTerminalHoldsNobody(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		signal syscall.Signal
		args   []string
		see    string
	}{
		"the console, SIGTERM":    {syscall.SIGTERM, nil, "Attention"},
		"the console, SIGHUP":     {syscall.SIGHUP, nil, "Attention"},
		"a log that is followed":  {syscall.SIGTERM, []string{"containers", "logs", "-f", "one/web-1"}, "a line"},
		"and one that is stopped": {syscall.SIGINT, []string{"containers", "logs", "-f", "one/web-1"}, "a line"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, file := served(t, two())
			l.Engine("one").Log("web-1", "stdout", "a line")
			s := open(t, file, state(t), c.args...)
			s.See(c.see)
			jam(t, s, func() {
				for range 100 {
					l.Engine("one").Log("web-1", "stdout", strings.Repeat("x", 1000))
				}
			})
			ends(t, s, c.signal)
		})
	}
}

// Even with a stuck terminal, a run stops at a safe point and can be resumed.
func TestAStuckTerminalLosesNoRun(t *testing.T) {
	t.Parallel()
	l, file := served(t, two())
	home := state(t)
	s := open(t, file, home)
	s.See("Attention")
	s.Press("3")
	s.See("4 up")
	s.Press("*", "X")
	s.See("stop 4 containers", "press enter to run")
	_, release := l.Engine("one").Hold("POST /containers/*/stop")
	confirm(s, "run in background")
	s.Press("esc")
	s.Unsee("run in background")
	jam(t, s, func() {})
	release()
	ends(t, s, syscall.SIGTERM)
	s.Stall(false)
	s.Exit(60 * time.Second)
	out := func(args ...string) string {
		s := open(t, file, home, args...)
		s.Exit(60 * time.Second)
		return s.Screen()
	}
	if runs := out("runs", "list"); !strings.Contains(runs, "interrupted") && !strings.Contains(runs, "done") {
		t.Errorf("the run is recorded as\n%s", runs)
	}
}

// ends sends a signal and waits for the program to exit, without reading its terminal.
func ends(t *testing.T, s *ptytest.Session, signal syscall.Signal) {
	t.Helper()
	at := time.Now()
	if err := s.Cmd.Process.Signal(signal); err != nil {
		t.Fatal(err)
	}
	for !ended(s) {
		if time.Since(at) > 60*time.Second {
			t.Fatalf("%v: alive after a minute", signal)
		}
		time.Sleep(5 * time.Millisecond)
	}
	t.Logf("%v: gone after %v", signal, time.Since(at).Round(10*time.Millisecond))
}
