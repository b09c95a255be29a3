package install

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
)

// Sighting is an event in words.
type Sighting struct {
	At   time.Time `json:"at"`
	Text string    `json:"text"`
}

func (s Sighting) String() string { return s.At.Local().Format(time.TimeOnly) + " " + s.Text }

const mostSightings = 24

var packagePath = lazyregexp.New(`\.(rpm|u?deb|apk)$`)

func (e Event) isPackage() bool { return e.worked() && packagePath.MatchString(e.Path) }

func (e Event) isInitrd() bool { return e.worked() && strings.Contains(path.Base(e.Path), "initr") }

// noteEvents keeps only the last of a series of packages, or of one event that repeats.
func (r *Record) noteEvents(events []Event) {
	events = slices.SortedStableFunc(slices.Values(events), func(a, b Event) int { return cmp.Compare(a.At.Unix(), b.At.Unix()) })

	var seen []Sighting
	for i, e := range events {
		if e.Kind == Leased && e.IP != "" {
			r.Lease = Sighting{e.At, e.IP}
		}

		text := e.String()
		switch {
		case i > 0 && e.isPackage() && events[i-1].isPackage():
			seen[len(seen)-1] = Sighting{e.At, "packages, up to " + path.Base(e.Path)}
		case i > 0 && text == seen[len(seen)-1].Text:
			seen[len(seen)-1].At = e.At
		default:
			seen = append(seen, Sighting{e.At, text})
		}
	}

	if seen != nil { // otherwise the logs have been rotated
		r.Events = seen[max(0, len(seen)-mostSightings):]
	}
}

// DescribeMachine returns the power and the SSH server of a stuck host, or "".
func (r *Record) DescribeMachine() string {
	if !r.Stuck() || r.Check.At.IsZero() {
		return ""
	}
	return fmt.Sprintf("power %s; SSH %s", r.Check.Power, r.Check.SSH)
}

// DescribeLease returns the latest lease of a stuck host, or "".
func (r *Record) DescribeLease() string {
	switch lease := r.Lease; {
	case r.DescribeMachine() == "":
		return ""
	case lease.Text == "":
		return "none in the logs"
	case r.Resolved != nil && !slices.Contains(r.Resolved, lease.Text):
		return lease.String() + "; SSH goes to " + r.Resolved[0]
	default:
		return lease.String()
	}
}
