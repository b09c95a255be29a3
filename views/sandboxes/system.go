// Package sandboxes implements the Sandboxes page. It shows every sandbox with its owner,
// end time and resources, and the totals for each owner.
package sandboxes

import (
	"fmt"
	"slices"

	"ringside/actions/impact"
	plans "ringside/actions/sandboxes"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/sandbox"
	"ringside/backends/watch"
	"ringside/views/screen"
	"ringside/views/screen/glance"
)

// System returns the system for a fleet's sandboxes.
func System(set *sandbox.Set) screen.System {
	return screen.System{
		Name: "sandboxes", Room: "containers", Kinds: []string{fleet.KindSandbox, fleet.KindTemplate},
		Sources:  watch.Sources(set.Sources()),
		Screen:   func(func()) screen.Screen { return New() },
		Problems: func(s *screen.Snapshot) []impact.Problem { return plans.Problems(s.State, s.Now) },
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

var signs = map[sandbox.State]glance.Sign{
	sandbox.NoLease: glance.Unknown, sandbox.Leftovers: glance.Warn, sandbox.Deleting: glance.Warn, sandbox.Done: glance.Off,
	sandbox.Overdue: glance.Warn, sandbox.Ended: glance.Warn, sandbox.Incomplete: glance.Busy, sandbox.Ending: glance.Warn,
	sandbox.Asleep: glance.Off, sandbox.Down: glance.Warn, sandbox.Running: glance.Good,
}

func sign(r *plans.Row) glance.Sign {
	if r.Stale {
		return glance.Unknown
	}
	return signs[r.State(r.Now)]
}

// homeLine returns a row only if a sandbox has ended, because space in the pane is limited.
func homeLine(s *screen.Snapshot) (glance.Row, glance.Census, bool) {
	rows := plans.Rows(s.State, s.Now)
	ended := slices.DeleteFunc(slices.Clone(rows), func(r *plans.Row) bool { return r.Lost != "" || r.Now.Before(r.Ends) })
	if len(ended) == 0 {
		return glance.Row{}, glance.Census{}, false
	}
	text := fmt.Sprintf("sandboxes  %d of %d ended", len(ended), len(rows))
	if disk := total(ended, diskOf); disk != nil {
		text += ", " + human.Size(*disk) + " to free"
	}
	return glance.Row{Key: "sandboxes", Target: ended[0].Target(), Sign: glance.Warn, Cells: []string{"sandboxes"}, Line: text},
		glance.Census{Things: human.Count(len(rows), "sandbox")}, true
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
