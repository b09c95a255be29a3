package alerts

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/problem"
	"ringside/backends/base/poll"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

const (
	// patience bounds the wait for a second reading. A source whose login is refused takes none.
	patience = 2 * time.Minute
	// witnessTime is how long it takes to read every host once.
	witnessTime = survey.Interval + survey.ReadLimit
	// siteWitnessTime is shorter, since a dead site must page within two minutes.
	siteWitnessTime = 65 * time.Second
	// relapse is how long a symptom is remembered while its component has others: a crash loop is
	// critical only in some readings.
	relapse = 3 * time.Minute
	// someErrorsLast is how long errors that are only a warning must keep coming. One client can cause them.
	someErrorsLast = 10 * time.Minute
)

// observation is something that one reading has shown, and that a second must confirm.
type observation struct {
	first, last time.Time
	polled      map[string]time.Time // by source: when it took that reading
	isRequested bool                 // the second reading
}

func newObservation(m Moment, sources []string) *observation {
	o := &observation{first: m.Now, last: m.Now, polled: map[string]time.Time{}}
	for _, source := range sources {
		if e, ok := m.State.Entry(source); ok {
			o.polled[source] = e.Polled
		}
	}
	return o
}

// listAwaited returns the sources that have not been read again. Swift's rings are read only when they change.
func (o *observation) listAwaited(m Moment) (sources []string) {
	for source, first := range o.polled {
		e, _ := m.State.Entry(source)
		isRings := strings.HasPrefix(source, "swift/") && strings.HasSuffix(source, "/rings")
		if !isRings && e.Polled.Sub(first) < poll.ConfirmAfter {
			sources = append(sources, source)
		}
	}
	return sources
}

// isConfirmed is for an observation that the readings of m still show.
func (o *observation) isConfirmed(m Moment) bool {
	age := m.Now.Sub(o.first)
	return age >= patience || age >= pending && o.listAwaited(m) == nil
}

// observe notes the faults of a round, and forgets those that are over.
func (t *Tracker) observe(r *round) {
	for _, symptoms := range r.symptoms {
		for _, s := range symptoms {
			if t.observed[s.Fault] == nil {
				t.observed[s.Fault] = newObservation(r.Moment, s.sources)
				t.observed[s.Fault].isRequested = s.single.ID.Has(problem.SiteRateLimited) // that must not lead to more requests
			}
			t.observed[s.Fault].last = r.Now
		}
	}

	for f, o := range t.observed {
		if r.symptoms[f.Component] == nil || r.Now.Sub(o.last) > relapse {
			delete(t.observed, f)
		}
	}
}

// Span is when a problem was first seen, and about when it was last.
type Span struct {
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
}

// timeSomeErrors keeps SomeErrors. A new process has to count for a while before it sees the errors again.
func (t *Tracker) timeSomeErrors(r *round) {
	const saveEvery = time.Minute
	for id, span := range t.SomeErrors {
		mayBeUncounted := span.Last.Before(t.began)
		isOver := r.symptoms[componentOf(id)] == nil && !mayBeUncounted
		isUnknown := r.Now.Sub(span.Last) > saveEvery+relapse
		if isOver || isUnknown {
			delete(t.SomeErrors, id)
			t.changed = true
		}
	}

	for _, p := range r.Problems {
		span := t.SomeErrors[string(p.ID)]
		isWarning := p.ID.Has(problem.UsersGetErrors) && p.Severity < problem.Critical
		isSaved := r.Now.Sub(span.Last) < saveEvery && !span.Last.Before(t.began)
		if !isWarning || isSaved {
			continue
		}

		if t.SomeErrors == nil {
			t.SomeErrors = map[string]Span{}
		}
		t.SomeErrors[string(p.ID)] = Span{First: cmp.Or(span.First, r.Now), Last: r.Now}
		t.changed = true
	}
}

// slowSwiftSymptoms come from facts that a node is asked for once a minute, and repeats in between.
var slowSwiftSymptoms = []problem.Symptom{problem.Swift.Symptom("replication"), problem.Swift.Symptom("replication-to"), problem.Swift.Symptom("async-never")}

// isConfirmed reports whether two readings have shown a symptom's fault.
func (t *Tracker) isConfirmed(r *round, s symptom) bool {
	o := t.observed[s.Fault]
	age := r.Now.Sub(o.first)
	mayTurnCritical := !s.Critical && t.observed[problem.Fault{Component: s.Component, Critical: true}] != nil

	switch {
	case mayTurnCritical && age < relapse:
		return false
	case s.single.ID.Has(problem.UsersGetErrors) && !s.Critical:
		return s.single.ErrorsSeen.Sub(cmp.Or(t.SomeErrors[s.id].First, o.first)) >= someErrorsLast
	case s.single.ID.Has(problem.UsersGetErrors): // a reading of the same errors confirms nothing
		return s.single.ErrorsSeen.Sub(o.first) >= pending
	case s.single.ID.Has(problem.SiteRateLimited): // it waits for the site's own next reading
		return o.listAwaited(r.Moment) == nil
	case s.single.ID.Has(slowSwiftSymptoms...) && !s.Critical:
		return age >= patience
	case s.single.Recalled && s.sources != nil: // a failed reading confirms nothing
		return age >= patience
	case age < witnessTime && lacksWitness(r.Moment, *s.single, o.first):
		return false
	}
	return o.isConfirmed(r.Moment)
}

// lacksWitness reports whether a silence may yet turn out to be that of its whole host, or of this
// machine's network, because the hosts that could tell have not been read since.
func lacksWitness(m Moment, p problem.Problem, since time.Time) bool {
	if !p.IsSilence() && !p.IsUnreachableSite() {
		return false
	}
	if p.IsUnreachableSite() && m.Now.Sub(since) >= siteWitnessTime {
		return false
	}

	if _, own := survey.Latest(m.State, findOwnHost(m, p)); own.Heard {
		if own.Err == nil {
			return own.At.Before(since)
		}
		since = own.Since
	}

	isAwaited := false
	for e := range watch.Latest[*survey.Facts](m.State) {
		if e.Err == nil && !e.At.Before(since) {
			return false
		}
		isAwaited = isAwaited || e.Err == nil
	}
	return isAwaited
}

// findOwnHost returns the host of an engine, or the one at a site's first address, or "".
func findOwnHost(m Moment, p problem.Problem) string {
	if p.Subject.Kind != fleet.KindEndpoint {
		return m.Fleet.HostOf(p.Subject)
	}

	site := endpoint.Target{Endpoint: fleet.Endpoint{Name: p.Subject.Name}}
	return cmp.Or(endpointrules.HostsByAddress(m.Fleet.Addresses()).Serving(site, m.State)...)
}

// Overdue returns the sources that must be read now to confirm a fault, each once. Those that fail
// have their own schedule, which spares a refused login.
func (t *Tracker) Overdue(m Moment) (sources []string) {
	const ownTurn = 10 * time.Second // most sources read again by themselves

	for _, o := range t.observed {
		if !o.isRequested && m.Now.Sub(o.first) >= poll.ConfirmAfter+ownTurn {
			o.isRequested = true
			sources = append(sources, o.listAwaited(m)...)
		}
	}
	return slices.DeleteFunc(union(sources, nil), func(source string) bool { e, _ := m.State.Entry(source); return e.Err != nil })
}
