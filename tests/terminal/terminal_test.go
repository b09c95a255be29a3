//go:build linux

package terminal

// These tests check what a user would see: the real binary in a terminal, using the lab's
// engines.

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"

	"ringside/backends/lab"
	"ringside/views/console/ptytest"
)

// open starts a console on a lab's engines. Consoles opened with the same home share a
// ledger.
func open(t *testing.T, file string, home []string, args ...string) *ptytest.Session {
	t.Helper()
	return ptytest.Open(t, ptytest.Options{Env: home}, append([]string{binary(t), "--config", file}, args...)...)
}

// confirm runs the displayed plan and waits for the given texts. The confirmation key
// appears only when the dialog is ready to accept it. confirm presses it only once, because
// a second press would close the dialog if the run had already finished.
func confirm(s *ptytest.Session, until ...string) {
	s.See("press enter to run")
	s.Press("enter")
	s.See(until...)
}

func two() []lab.EngineOptions {
	return []lab.EngineOptions{
		{Name: "one", Containers: []lab.ContainerSpec{{Name: "web-1"}, {Name: "api-1"}}},
		{Name: "two", Containers: []lab.ContainerSpec{{Name: "web-2"}, {Name: "api-2"}}},
	}
}

func TestADeadEngineIsSeenAndComesBack(t *testing.T) {
	t.Parallel()
	l, file := served(t, two())
	s := open(t, file, state(t))
	s.See("Attention", "no problems")
	s.Press("3")
	s.See("web-1", "web-2", "4 up")
	killed := time.Now()
	l.Engine("one").Stop()
	seen := staleAlone(s, "web-1", "web-2")
	t.Logf("killed at 0, shown as stale after %v", seen.Sub(killed).Round(time.Millisecond))
	s.Press("1")
	s.See("one", "critical")
	l.Engine("one").Start()
	s.Unsee("critical")
}

// staleAlone waits until one container's row is stale and another's is not. On a busy
// machine, a healthy engine may also miss a heartbeat.
func staleAlone(s *ptytest.Session, dead, alive string) time.Time {
	return s.Until("stale row of "+dead+" beside a live one of "+alive, time.Minute, func(screen string) bool {
		other := line(screen, alive)
		return strings.Contains(line(screen, dead), "stale") && strings.Contains(other, "running") && !strings.Contains(other, "stale")
	})
}

func TestNothingRawReachesTheTerminal(t *testing.T) {
	t.Parallel()
	evil := "\x1b]52;c;ZXZpbA==\x07\x1b[2J\x1b[1;1Hevil"
	l, file := served(t, []lab.EngineOptions{{Name: "one", Containers: []lab.ContainerSpec{
		{Name: "a" + evil, Image: "img" + evil + ":1", Labels: map[string]string{"x" + evil: evil}, Env: []string{"A=" + evil}},
		{Name: "請求書処理"}, {Name: "🚀rocket"},
	}}})
	s := open(t, file, state(t))
	s.See("Attention")
	s.Press("3")
	s.See("aevil", "請求書処理", "🚀rocket")
	tidy(t, s)
	s.Press("l")
	s.See("follow")
	for _, text := range []string{"plain", evil, "\x1b[10;10Hjump\rback\x08\x08", "tab\tstop", strings.Repeat("x", 1<<20), "\x9b31mred\u202egnol", "last line"} {
		l.Engine("one").Log("a"+evil, "stdout", text)
	}
	s.See("last line")
	tidy(t, s)
	s.Press("esc")                  // send separately, or it would be read as alt+enter
	s.See("sorted by", "last line") // in the preview
	tidy(t, s)
	s.Press("enter")
	s.See("Overview")
	for range 8 {
		tidy(t, s)
		s.Press("tab")
	}
	s.See("[Inspect]")
	tidy(t, s)
	s.Press("q") // closes the open view
	s.Unsee("[Inspect]")
	s.Press("q")
	s.Exit(60 * time.Second)
	for _, o := range s.Strings() {
		if strings.HasPrefix(o, "]52") || strings.Contains(o, "ZXZpbA") {
			t.Errorf("the terminal was sent %q", o)
		}
	}
}

// tidy checks that the frame is intact: the header on the first line, hints on the last,
// and no line wider than the screen.
func tidy(t *testing.T, s *ptytest.Session) {
	t.Helper()
	s.Until("whole frame", 60*time.Second, func(screen string) bool {
		lines := strings.Split(screen, "\n")
		for _, l := range lines {
			if ansi.StringWidth(l) > 80 {
				return false
			}
		}
		return strings.HasPrefix(lines[0], " RINGSIDE") && strings.Contains(lines[1], "Containers") && strings.Contains(lines[23], "  ")
	})
}

func TestTwoConsolesStopTheSameContainer(t *testing.T) {
	t.Parallel()
	l, file := served(t, two())
	home := state(t)
	first, second := open(t, file, home), open(t, file, home)
	for _, s := range []*ptytest.Session{first, second} {
		s.See("Attention")
		s.Press("3")
		s.See("api-1", "4 up")
		s.Press("X")
		s.See("stop one/api-1", "press enter to run")
	}
	stopping, release := l.Engine("one").Hold("POST /containers/*/stop")
	confirm(first, "run in background")
	<-stopping
	second.Press("enter")
	second.Until("the holder's name", 60*time.Second, func(screen string) bool {
		return strings.Contains(screen, "locked by") && strings.Contains(strings.Join(strings.Fields(screen), ""), fmt.Sprintf("pid%d", first.Cmd.Process.Pid))
	})
	release()
	first.See("done")
	if n := l.Engine("one").Calls()["POST /containers/{id}/stop"]; n != 1 {
		t.Errorf("the engine was asked to stop it %d times: %v", n, l.Engine("one").Calls())
	}
}

func TestLosingTheSessionLosesNothing(t *testing.T) {
	t.Parallel()
	engines := two()
	for _, e := range engines {
		for i := range e.Containers {
			e.Containers[i].Policy = "unless-stopped" // or Home would not count those that have stopped
		}
	}
	l, file := served(t, engines)
	home := state(t)
	s := open(t, file, home)
	s.See("Attention")
	s.Press("3")
	s.See("4 up")
	s.Press("*", "X")
	s.See("stop 4 containers", "press enter to run")
	stopping, release := l.Engine("one").Hold("POST /containers/*/stop")
	confirm(s, "run in background")
	<-stopping
	s.Cmd.Process.Signal(syscall.SIGKILL)
	s.Exit(60 * time.Second)
	release()

	s = open(t, file, home)
	s.Resize(80, 40)                                                    // the dialog leaves the count of containers in sight
	s.See("stop 4 containers", "esc later", "abandoned run", "of 4 up") // the keys appear when the dialog is ready for them; an unread engine would need a typed confirmation
	s.Press("u")
	s.See("resume: ", "press enter to run")
	confirm(s, "enter close") // a step finishes before the run does
	s.Press("esc")
	s.Unsee("enter close")
	s.Press("3")
	s.Until("four exited containers", 60*time.Second, func(screen string) bool { return strings.Count(screen, "○ exited") == 4 })
}

func TestAShellGivesTheScreenBack(t *testing.T) {
	t.Parallel()
	_, file := served(t, two())
	s := open(t, file, state(t))
	s.See("Attention")
	s.Press("3")
	s.See("api-1", "4 up")
	s.Press("e")
	s.Normal("api-1")
	s.Press("echo hel", "lo-$((1))", "enter")
	s.See("hello")
	s.Press("exit 3", "enter")
	s.See("RINGSIDE", "web-2", "exited with code 3")
	if !s.Alt() {
		t.Error("the console did not come back to its screen")
	}
	s.Press("q")
	if code := s.Exit(60 * time.Second); code != 0 || s.Alt() {
		t.Errorf("exit code %d, alternate screen %v", code, s.Alt())
	}
}

func TestASmallTerminalIsToldKindly(t *testing.T) {
	t.Parallel()
	_, file := served(t, two())
	s := open(t, file, state(t))
	s.See("Attention")
	s.Resize(50, 12)
	s.See("60x15", "50x12")
	s.Resize(80, 24)
	s.See("Attention")
}

func TestKeysInConflictAreRefusedAtTheStart(t *testing.T) {
	t.Parallel()
	_, file := served(t, two())
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	bad := filepath.Join(t.TempDir(), "ringside.yaml")
	if err := os.WriteFile(bad, append(b, "keys: {container.stop: f9, container.start: f9}\n"...), 0o600); err != nil {
		t.Fatal(err)
	}
	s := open(t, bad, state(t))
	s.See(`key "f9" is bound to both`)
	if code := s.Exit(60 * time.Second); code != 2 {
		t.Errorf("exit code %d, want 2", code)
	}
}

func line(screen, text string) string {
	for l := range strings.SplitSeq(screen, "\n") {
		if strings.Contains(l, text) {
			return l
		}
	}
	return ""
}
