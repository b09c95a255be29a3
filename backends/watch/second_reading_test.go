package watch

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"ringside/backends/fleet"
)

func TestAChangeIsReadAgainSoon(t *testing.T) {
	var second SecondReading
	down := []string{"down"}
	for _, c := range []struct {
		at, want int64
		faults   []string
	}{{0, 60, nil}, {60, 90, down}, {70, 90, down}, {90, 150, down}, {150, 180, nil}, {180, 240, nil}} {
		now := time.Unix(c.at, 0)
		if got := second.Schedule(c.faults, now, now.Add(time.Minute)).Unix(); got != c.want {
			t.Errorf("with %v at %d s: the next reading is at %d s, want %d", c.faults, c.at, got, c.want)
		}
	}
}

// failsOnce is a source whose first reading has err.
type failsOnce struct {
	Source
	name  string
	err   error
	reads int
}

func (s *failsOnce) Name() string { return s.name }

func (s *failsOnce) Read(_ context.Context, report func(fleet.Reading)) {
	report(fleet.Reading{Source: s.name, At: time.Now(), Err: s.err})
	s.err = nil
	s.reads++
}

func TestOnlyManyTimeoutsAreReadAgain(t *testing.T) {
	for _, c := range []struct{ late, all, wantReads int }{{2, 5, 1}, {3, 5, 2}, {3, 100, 1}} {
		var sources []*failsOnce
		for i := range c.all {
			sources = append(sources, &failsOnce{name: fmt.Sprint("bmc/", i)})
		}
		for _, s := range sources[:c.late] {
			s.err = &fleet.Error{Err: context.DeadlineExceeded}
		}
		refused := sources[c.late]
		refused.err = os.ErrPermission

		e, _ := OnceOrTwice(t.Context(), Sources(sources)...).Entry("bmc/0")
		if sources[0].reads != c.wantReads || (e.Err == nil) != (c.wantReads == 2) {
			t.Errorf("%+v: got %d reads and the error %v", c, sources[0].reads, e.Err)
		}
		if refused.reads != 1 {
			t.Errorf("%+v: a refused login was tried %d times, want once", c, refused.reads)
		}
	}
}
