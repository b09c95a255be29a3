//go:build linux

package terminal

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/views/console/ptytest"
)

// watchTour plays one round of the tour, waiting for each key moment in turn.
func watchTour(tb testing.TB) *ptytest.Session {
	s := ptytest.Open(tb, ptytest.Options{Env: state(tb)}, binary(tb), "demo", "--tour")
	moments := [][]string{
		{"tour 1/4", "Without 3 marked hosts", "✗ down", "lose quorum"},
		{"tour 1/4", "BLOCKED", "✗ down", "quorum", "Not blocked: sw[003,014]"},
		{"tour 2/4", "Users are on GREEN 1.9.2.", "0 failed requests"},
		{"tour 3/4", "tyo-sha"},
		{"tour 4/4", "Changed just before", "web 1.9.3", "timeout after 5s"},
		{"tour 4/4", "the graph recovers"},
		{"That was the tour", "Try this"},
	}
	for _, texts := range moments {
		moment(s, texts...)
	}
	return s
}

// moment waits for texts to appear. They are visible for only a few seconds, so the timeout
// is long enough to catch them in a later round if the machine is very busy.
func moment(s *ptytest.Session, texts ...string) {
	s.Until(strings.Join(texts, ", "), 5*time.Minute, func(screen string) bool {
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(screen, text) })
	})
}

func TestTheTourShowsItsMoments(t *testing.T) {
	if os.Getenv("CI") == "" && os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("the tour takes minutes: set RINGSIDE_TEST_ALL=1")
	}
	t.Parallel()
	s := watchTour(t)
	moment(s, "tour 2/4", "Users are on BLUE 1.9.1.", "GREEN 1.9.2") // the tour has reset the fleet and restarted
	moment(s, "tour 2/4", "Users are on GREEN 1.9.2.")
	s.Press("z")
	s.See("Over to you")
}

func TestTheOtherScenesShowTheirMoments(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("they take minutes: set RINGSIDE_TEST_ALL=1")
	}
	t.Parallel()
	s := ptytest.Open(t, ptytest.Options{Env: state(t)}, binary(t), "demo")
	for _, scene := range [][]string{
		{"d", "Rolled back automatically. Users are on BLUE 1.9.1."},
		{"p", "sw054", "U power on", "└ "},
		{"i", "search.example", "cause: search-db-1"},
		{"W", "40 of 40 hosts done", "0 failed requests · 0 partitions below quorum"},
	} {
		moment(s, "Try this")
		s.Press(scene[0])
		presentUntil(s, scene[1:]...)
		presentUntil(s, "Try this")
	}
}

// presentUntil is moment, but presses space whenever the scene waits for that.
func presentUntil(s *ptytest.Session, texts ...string) {
	for hasAll := false; !hasAll; {
		s.Until(strings.Join(texts, ", "), 5*time.Minute, func(screen string) bool {
			hasAll = !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(screen, text) })
			return hasAll || strings.Contains(screen, "space: next")
		})
		if !hasAll {
			s.Press("space")
			time.Sleep(time.Second)
		}
	}
}

func TestTheDemoStartsHealthyAndWaitsForItsPresenter(t *testing.T) {
	t.Parallel()
	s := ptytest.Open(t, ptytest.Options{Env: state(t)}, binary(t), "demo")
	moment(s, "Try this", "all OK")
	s.Press("enter")
	moment(s, "Without 3 marked hosts", "space: next")
	s.Press("space")
	moment(s, "BLOCKED", "space: next")
	s.Press("space")
	moment(s, "drops the blocked host", "space: next")
	s.Press("space")
	moment(s, "Try this")
	s.Press("n")
	moment(s, "crash loop")

	for key, text := range map[string]string{"2": "── sw", "3": " tokyo-", "4": "HAVE ALL COPIES", "5": "Differences", "6": "Requests per second", "7": "approval"} {
		s.Press(key)
		s.Until("room "+key+" to fill two thirds of its rows", time.Minute, func(screen string) bool {
			filled := slices.DeleteFunc(strings.Split(screen, "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
			return strings.Contains(screen, "["+key+" ") && strings.Contains(screen, text) && len(filled) >= 16
		})
	}
}

func TestTheSmallSiteTracesAnOutageToItsDatabase(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("it waits for probes and captions: set RINGSIDE_TEST_ALL=1")
	}
	t.Parallel()
	s := ptytest.Open(t, ptytest.Options{Env: state(t)}, binary(t), "demo", "--small")
	moment(s, "Try this", "all OK")
	s.Press("i")
	for _, text := range []string{"cause: shop-db-1", "cannot reach the database", "start app1/shop-db-1"} {
		moment(s, text, "space: next")
		s.Press("space")
	}
	moment(s, "users get answers again")
}

func TestEverySceneCanBeSkipped(t *testing.T) {
	t.Parallel()
	s := ptytest.Open(t, ptytest.Options{Env: state(t)}, binary(t), "demo")
	moment(s, "Try this")
	s.Press("t")
	for scene := 1; scene <= 4; scene++ {
		moment(s, fmt.Sprintf("tour %d/4", scene))
		s.Press("n")
	}
	moment(s, "Try this")
}

func TestASkipEndsTheScenesRun(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("it reboots hosts for a minute: set RINGSIDE_TEST_ALL=1")
	}
	t.Parallel()
	s := ptytest.Open(t, ptytest.Options{Env: state(t)}, binary(t), "demo")
	moment(s, "Try this", "all OK")
	s.Press("W")
	moment(s, "space: next")
	s.Press("space")
	moment(s, "Watch the zeros")
	s.Press("n")
	moment(s, "Try this")
	s.Press("X")
	moment(s, "Without 3 marked hosts", "space: next")
	s.Press("space")
	moment(s, "Not blocked: sw[003,014]", "space: next")

	if strings.Contains(s.Screen(), "run active") {
		t.Errorf("the reboots go on:\n%s", s.Screen())
	}
}
