package alerts

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
)

// Recoveries finds the acknowledgements whose problems are over, by the evidence that resolves an alert.
// It is not safe for concurrent use.
type Recoveries struct {
	// TrustsOneReading is for a process that takes no second one.
	TrustsOneReading bool

	byAck map[string]*convalescence
}

// convalescence is what has been seen of one acknowledgement's problems.
type convalescence struct {
	sources []string
	gone    *observation // nil while one lasts
	eased   time.Time    // since when there are only lesser faults
}

// Update returns the acknowledgements that end now. unseen has the problems that may last although the
// moment lacks them.
func (r *Recoveries) Update(m Moment, unseen []problem.Problem) (ended []actions.Ack) {
	m.Problems = slices.Concat(m.Problems, m.Hidden, unseen)
	earlier := r.byAck
	r.byAck = map[string]*convalescence{}

	for _, a := range m.Acks {
		if !a.UntilRecovery || m.Unread {
			continue
		}

		key := fmt.Sprint(a.Key(), a.Since.UnixNano())
		c := cmp.Or(earlier[key], &convalescence{})
		c.observe(m, a)

		isWell := c.gone != nil && (r.TrustsOneReading || c.gone.isConfirmed(m))
		isBetter := !c.eased.IsZero() && m.Now.Sub(c.eased) >= easing
		if isWell || isBetter {
			ended = append(ended, a)
		} else {
			r.byAck[key] = c
		}
	}
	return ended
}

func (c *convalescence) observe(m Moment, a actions.Ack) {
	isMember := map[problem.Component]bool{}
	for id := range a.Members {
		isMember[componentOf(id)] = true
	}

	var worst problem.Severity
	for _, group := range m.Problems {
		for _, p := range group.Singles() {
			if isMember[p.Component()] {
				worst = max(worst, p.Severity)
				c.sources = union(c.sources, SourcesOf(m, p))
			}
		}
	}

	switch {
	case worst == 0:
		c.gone = cmp.Or(c.gone, newObservation(m, c.sources))
	case worst == problem.Warning && a.Critical:
		c.gone = nil
		c.eased = cmp.Or(c.eased, m.Now)
	default:
		c.gone = nil
		c.eased = time.Time{}
	}
}
