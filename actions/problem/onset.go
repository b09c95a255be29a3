package problem

import (
	"cmp"
	"time"
)

// Onset records when problems were first seen, if their facts carry no start time. If a
// problem is already present at the first poll, its start time remains unknown: the problem
// could be an hour or a month old.
type Onset struct {
	seen   map[ID]time.Time
	unwell map[Fault]time.Time // a new symptom of the same fault is no new onset
	known  map[string]bool     // sources that had facts at the previous call
}

// Fill sets Since on problems that lack it. known holds the scopes (a container's engine,
// or a host) for which facts have been received.
func (o *Onset) Fill(problems []Problem, known map[string]bool, now time.Time) {
	next := make(map[ID]time.Time, len(problems))
	unwell := map[Fault]time.Time{}
	for i := range problems {
		p := &problems[i]
		if !p.Since.IsZero() {
			continue
		}

		since, old := o.seen[p.ID]
		fault := FaultOf(string(p.Singles()[0].ID), p.Severity == Critical)
		if !old {
			since, old = o.unwell[fault]
		}
		if !old && o.known[cmp.Or(p.Scope, p.Subject.Scope, p.Subject.Name)] {
			since = now
		}

		p.Since = since
		next[p.ID] = since
		unwell[fault] = since
	}

	o.seen = next
	o.unwell = unwell
	o.known = known
}
