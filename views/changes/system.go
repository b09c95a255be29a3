// Package changes implements the Changes page. It shows what each change would do on its
// hosts; hosts with the same result share a row.
package changes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/changes"
	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// System returns the system for a fleet's changes.
func System(set *changes.Set, readOnly bool) screen.System {
	y := screen.System{
		Name: "changes", Room: "machines", Kinds: []string{fleet.KindChange},
		Screen: func(func()) screen.Screen { return New(set, readOnly) },
		Problems: func(s *screen.Snapshot) []problem.Problem {
			return set.Problems(s.Fleet, s.State, s.Runs, s.Quiet, s.Now)
		},
		Line: func(s *screen.Snapshot) (summary.Row, summary.Census, bool) { return homeLine(set, s) },
		Read: func(s *screen.Snapshot, scope func(string)) {
			for _, b := range set.Stores {
				if facts(b, s) != nil {
					scope(b.Change.Name)
				}
			}
		},
		Find: func(*screen.Snapshot) (out []screen.Found) {
			for _, b := range set.Stores {
				out = append(out, screen.Found{Name: b.Change.Name, Note: "change for " + b.Change.Environment, Target: b.Target()})
			}
			return out
		},
	}
	for _, b := range set.Stores {
		y.Sources = append(y.Sources, b)
	}
	return y
}

// facts returns a change's facts, or nil if its last reading did not succeed.
func facts(b *change.Store, s *screen.Snapshot) *change.Facts {
	f, e := change.Latest(s.State, b)
	if e.Err == nil {
		return f
	}
	return nil
}

// Summary is an overview of one change.
type Summary struct {
	Name        string               `json:"change"`
	Environment string               `json:"environment"`
	Hosts       int                  `json:"hosts"`
	Revision    string               `json:"revision"`
	VCS         string               `json:"vcs"`
	Verified    bool                 `json:"verified"` // this revision was applied in the verification environment
	States      map[change.State]int `json:"-"`
	Previewed   time.Time            `json:"previewed,omitzero"` // time of the oldest valid preview
	Applied     time.Time            `json:"applied,omitzero"`   // when this revision was last applied to a host
	Error       string               `json:"error"`

	Groups []change.Group `json:"-"`
}

// count returns a summary that only counts the hosts in each state.
func count(b *change.Store, s *screen.Snapshot) Summary {
	sum := Summary{Name: b.Change.Name, Environment: b.Change.Environment, Hosts: len(b.Hosts)}
	if _, e := change.Latest(s.State, b); e.Err != nil {
		sum.Error = fleet.Short(e.Err)
	} else if f := facts(b, s); f != nil {
		sum.States = b.Count(f, changes.Situation(s.Fleet, b, s.Holds, s.Runs, s.Now))
	}
	return sum
}

// Summarize evaluates a change on all its hosts.
func Summarize(set *changes.Set, b *change.Store, s *screen.Snapshot) Summary {
	sum, f := count(b, s), facts(b, s)
	if f == nil {
		return sum
	}
	var all []*change.Facts
	for _, other := range set.Stores {
		if o := facts(other, s); o != nil {
			all = append(all, o)
		}
	}
	at := changes.Situation(s.Fleet, b, s.Holds, s.Runs, s.Now)
	sum.Revision, sum.VCS, sum.Verified, sum.Groups = f.Revision, f.VCS, change.Verified(f, all), b.Judge(f, b.Hosts, at)
	for host, r := range f.Records {
		if b.Valid(f, host, at) && (sum.Previewed.IsZero() || r.Preview.At.Before(sum.Previewed)) {
			sum.Previewed = r.Preview.At
		}
		if r.Applied == f.Revision && r.At.After(sum.Applied) {
			sum.Applied = r.At
		}
	}
	return sum
}

// Says counts the hosts in each state: "37 ready, 1 refused".
func (s Summary) Says() string {
	if s.Hosts == 0 {
		return "no host matches"
	}
	var parts []string
	for _, state := range change.States {
		if n := s.States[state]; n == s.Hosts {
			return string(state)
		} else if n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", state))
		}
	}
	return cmp.Or(s.Error, strings.Join(parts, ", "), "not read yet")
}

// worst returns the most urgent state.
func (s Summary) worst() change.State {
	if i := slices.IndexFunc(urgency, func(state change.State) bool { return s.States[state] > 0 }); i >= 0 {
		return urgency[i]
	}
	return change.Unknown
}
