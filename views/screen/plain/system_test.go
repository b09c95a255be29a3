package plain_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/backends/base/poll"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/screen"
	"ringside/views/screen/plain"
	"ringside/views/screen/summary"
)

// A source that yields several things is always visible: it is listed in their place while
// they are unknown, and its failure counts as one problem.
func TestASourceOfSeveral(t *testing.T) {
	y := plain.System(screen.System{Name: "queues", Kinds: []string{"queue"}, Sources: []watch.Source{poll.New("spool/mail", 0, 0, nil)},
		Items: func(s *screen.Snapshot) (out []screen.Item) {
			e, _ := s.State.Entry("spool/mail")
			names, _ := e.Facts.([]string)
			for _, n := range names {
				kind := map[bool]string{false: "queue", true: "moon"}[n == "stray"]
				out = append(out, screen.ItemOf(fleet.Target{Kind: kind, Scope: "mail", Name: n}, e, func(t *screen.Item) {
					if t.Says = "empty"; n != "unsigned" {
						t.Sign = summary.Good
					}
				}))
			}
			return out
		}})
	now := time.Now()
	dead := fleet.Reading{Source: "spool/mail", At: now.Add(time.Second), Err: errors.New("no such directory")}
	several := fleet.Reading{Source: "spool/mail", At: now, Facts: []string{"in", "out"}}
	for _, c := range []struct {
		name     string
		readings []fleet.Reading
		want     string
		problems int
	}{
		{"not read", nil, "mail off not read yet", 0},
		{"never there", []fleet.Reading{dead}, "mail unknown no such directory", 1},
		{"well", []fleet.Reading{several}, "mail/in well empty, mail/out well empty", 0},
		{"gone", []fleet.Reading{several, dead}, "mail unknown no such directory, mail/in unknown no such directory, mail/out unknown no such directory", 1},
		{"mistakes", []fleet.Reading{{Source: "spool/mail", At: now, Facts: []string{"unsigned", "stray"}}}, `mail/unsigned unknown empty, mail/stray unknown its kind, "moon", is not in the system's Kinds`, 2},
		{"twice the same name", []fleet.Reading{{Source: "spool/mail", At: now, Facts: []string{"in", "in"}}}, "mail/in unknown duplicate name", 1},
	} {
		store := watch.NewStore()
		for _, r := range c.readings {
			store.Put(r)
		}
		s := &screen.Snapshot{State: store.State(), Now: now}
		var got []string
		for _, t := range y.Items(s) {
			got = append(got, fmt.Sprint(t.Target, " ", t.Sign, " ", t.Says))
		}
		if text := strings.Join(got, ", "); text != c.want {
			t.Errorf("%s: %s", c.name, text)
		}
		if p := y.Problems(s); len(p) != c.problems {
			t.Errorf("%s: %v", c.name, p)
		}
	}
}
