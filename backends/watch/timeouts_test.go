package watch

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"ringside/backends/fleet"
)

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
