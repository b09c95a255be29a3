//go:build linux

package console_test

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/views/console/ptytest"
)

// watchTour plays one round of the tour, waiting for each key moment in turn.
func watchTour(tb testing.TB) (s *ptytest.Session, took time.Duration) {
	s = ptytest.Open(tb, ptytest.Options{Env: state(tb)}, binary(tb), "demo", "--tour")
	moments := [][]string{
		{"tour 1/7", "Users are on GREEN 1.9.2.", "0 failed requests"},
		{"tour 2/7", "Rolled back automatically. Users are on GREEN 1.9.2."},
		{"tour 3/7", "sw054", "U power on", "└ "},
		{"tour 4/7", "tyo-sha"},
		{"tour 5/7", "start sw107/swiftd"},
		{"tour 6/7", "40 of 40 hosts done", "0 failed requests · 0 partitions below quorum"},
		{"tour 7/7", "BLOCKED", "Safe instead: sw[005,011]"},
		{"That was the tour", "Try this"},
	}
	for _, texts := range moments {
		took = moment(s, texts...).Sub(s.Start)
	}
	return s, took
}

// moment waits for texts to appear. They are visible for only a few seconds, so the timeout
// is long enough to catch them in a later round if the machine is very busy.
func moment(s *ptytest.Session, texts ...string) time.Time {
	return s.Until(strings.Join(texts, ", "), 5*time.Minute, func(screen string) bool {
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(screen, text) })
	})
}

func TestTheTourShowsItsMoments(t *testing.T) {
	if os.Getenv("CI") == "" && os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("the tour takes a minute: set RINGSIDE_TEST_ALL=1")
	}
	t.Parallel()
	s, _ := watchTour(t)
	moment(s, "tour 1/7", "Users are on BLUE 1.9.1.", "GREEN 1.9.2") // the tour has reset the fleet and restarted
	moment(s, "tour 1/7", "Users are on GREEN 1.9.2.")
	s.Press("z")
	s.See("Over to you")
}

// BenchmarkTour times one round, from the start of the process. The budget is 60 s:
//
//	go test -run '^$' -bench Tour -benchtime 1x ./views/console
func BenchmarkTour(b *testing.B) {
	binary(b)
	for b.Loop() {
		s, took := watchTour(b)
		b.ReportMetric(took.Seconds(), "s/round")
		s.Press("ctrl+c")
		s.Exit(2 * time.Minute)
	}
	b.ReportMetric(0, "ns/op")
}
