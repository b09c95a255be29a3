// Package sandboxes implements the Sandboxes page. It shows every sandbox with its owner,
// end time and resources, and the totals for each owner.
package sandboxes

import (
	"fmt"
	"slices"

	"ringside/actions/problem"
	plans "ringside/actions/sandboxes"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/sandbox"
	"ringside/backends/watch"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// System returns the system for a fleet's sandboxes.
func System(set *sandbox.Set) screen.System {
	return screen.System{
		Name: "sandboxes", Room: "containers", Kinds: []string{fleet.KindSandbox, fleet.KindTemplate},
		Sources:  watch.Sources(set.Sources()),
		Screen:   func(func()) screen.Screen { return New() },
		Problems: func(s *screen.Snapshot) []problem.Problem { return plans.Problems(s.State, s.Now) },
		Line:     homeLine,
		Read: func(s *screen.Snapshot, scope func(string)) {
			for e := range watch.Latest[*sandbox.Facts](s.State) {
				scope(e.Source)
			}
		},
		Find: func(s *screen.Snapshot) (out []screen.Found) {
			for _, r := range plans.Rows(s.State, s.Now) {
				out = append(out, screen.Found{Name: r.Name, Note: "sandbox of " + r.Owner, Target: r.Target()})
			}
			return out
		},
	}
}

var signs = map[sandbox.State]summary.Sign{
	sandbox.NoLease: summary.Unknown, sandbox.Leftovers: summary.Warn, sandbox.Deleting: summary.Warn, sandbox.Done: summary.Off,
	sandbox.Overdue: summary.Warn, sandbox.Ended: summary.Warn, sandbox.Incomplete: summary.Busy, sandbox.Ending: summary.Warn,
	sandbox.Asleep: summary.Off, sandbox.Down: summary.Warn, sandbox.Running: summary.Good,
}

func sign(r *plans.Row) summary.Sign {
	if r.Stale {
		return summary.Unknown
	}
	return signs[r.State(r.Now)]
}

// homeLine returns a row only if a sandbox has ended, because space in the pane is limited.
func homeLine(s *screen.Snapshot) (summary.Row, summary.Census, bool) {
	rows := plans.Rows(s.State, s.Now)
	ended := slices.DeleteFunc(slices.Clone(rows), func(r *plans.Row) bool { return r.Lost != "" || r.Now.Before(r.Ends) })
	if len(ended) == 0 {
		return summary.Row{}, summary.Census{}, false
	}
	text := fmt.Sprintf("sandboxes  %d of %d ended", len(ended), len(rows))
	if disk := total(ended, diskOf); disk != nil {
		text += ", " + human.Size(*disk) + " to free"
	}
	return summary.Row{Key: "sandboxes", Target: ended[0].Target(), Sign: summary.Warn, Cells: []string{"sandboxes"}, Line: text},
		summary.Census{Counted: human.Count(len(rows), "sandbox")}, true
}

func diskOf(r *plans.Row) *int64   { return r.Use.Disk }
func memoryOf(r *plans.Row) *int64 { return r.Use.Memory }

// total sums a measurement across rows. The result is unknown if any value is unknown.
func total(rows []*plans.Row, of func(*plans.Row) *int64) *int64 {
	var sum int64
	for _, r := range rows {
		if of(r) == nil {
			return nil
		}
		sum += *of(r)
	}
	return &sum
}
