package why

import (
	"cmp"
	"slices"
	"time"

	"ringside/actions/monitoring/causes"
	"ringside/actions/problem"
	"ringside/actions/store/timeline"
	"ringside/backends/fleet"
	"ringside/backends/logs"
)

// The times that are compared.
const (
	timeBefore = time.Hour
	maxSince   = time.Hour        // a cause shows at the start
	untroubled = 15 * time.Minute // without a problem
	lead       = time.Minute      // before a problem is noticed
	nearby     = 30 * time.Minute // of the time that the user has named
)

// Trouble is a problem of the subject, or of something that it needs.
type Trouble struct {
	Subject    string
	Text       string
	Detail     string // its evidence, or the cause that the rules of problems name
	IsCritical bool
	Since      time.Time // zero if unknown
	Until      time.Time // zero while it lasts
	IsOwn      bool      // the subject's

	start time.Time // the earliest at which a line may belong to it
}

// isOwn reports whether a target is a subject, a part of one, or one's site.
func (q Question) isOwn(t fleet.Target, service string) bool {
	names := append(timeline.SubjectsOf(timeline.Unfold(t)), fleet.KindService+":"+service)
	return slices.ContainsFunc(q.Subjects, func(s fleet.Target) bool { return slices.Contains(names, timeline.Subject(s)) })
}

// isNeeded is isOwn for any part. A host's containers are no part of it, unless its engine is one.
func (q Question) isNeeded(t fleet.Target) bool {
	if t.Kind == problem.KindHosts || t.Kind == problem.KindMember {
		t.Kind = fleet.KindHost
	}
	names := timeline.SubjectsOf(timeline.Unfold(t))
	if t.Kind == fleet.KindEngine {
		names = append(names, fleet.KindHost+":"+q.Fleet.HostOf(t))
	}
	return slices.ContainsFunc(q.Parts, func(part fleet.Target) bool { return slices.Contains(names, timeline.Subject(part)) })
}

func (q Question) listPresentTroubles() (all []Trouble) {
	for _, p := range q.Problems {
		singles := append(p.Singles(), p)
		isOwn := slices.ContainsFunc(singles, func(x problem.Problem) bool { return q.isOwn(x.Subject, x.Service) })
		if !isOwn && !slices.ContainsFunc(singles, func(x problem.Problem) bool { return q.isNeeded(x.Subject) }) {
			continue
		}

		t := Trouble{Subject: p.Subject.String(), Text: p.Line(), Detail: p.Why, IsCritical: p.Severity == problem.Critical, Since: p.Since, IsOwn: isOwn}
		if p.Suspect != nil {
			t.Detail = p.Before
		} else if p.Recalled {
			t.Detail = "as serve or a console last recorded it"
		}
		if !p.Since.IsZero() {
			t.start = causes.FindOutageStart(q.Picture, p, q.Now)
		}
		if p.Probe != nil && !p.Since.IsZero() { // what users get comes first
			all = slices.Insert(all, 0, t)
		} else {
			all = append(all, t)
		}
	}
	for _, site := range q.ListSilentSites() {
		all = append(all, Trouble{Subject: site, Text: "has not answered yet", IsOwn: true})
	}
	return q.sortByHarm(all)
}

// listPastTroubles returns the problem that is nearest to the time asked for, and those that were open with it.
// events are oldest first.
func (q Question) listPastTroubles(events []timeline.Event) (all []Trouble) {
	open := map[string]int{}
	for _, e := range events {
		i, isOpen := open[e.Key]
		switch {
		case e.Kind != timeline.Problem || !slices.ContainsFunc(e.Targets, q.isNeededOrSite):
		case e.Verb == timeline.Opened && !isOpen:
			open[e.Key] = len(all)
			since := cmp.Or(e.Since, e.At)
			t := Trouble{Subject: timeline.Names(e.Targets), Text: e.Text, IsCritical: e.Severity == problem.Critical.String(), Since: since, start: since.Add(-lead)}
			t.IsOwn = q.isOwn(e.Targets[0], "") || e.Targets[0].Kind == fleet.KindEndpoint
			if e.HasSuspect {
				t.Detail = e.Before
			}
			all = append(all, t)
		case e.Verb == timeline.Closed && isOpen:
			all[i].Until = e.At
			delete(open, e.Key)
		}
	}

	distance := func(t Trouble) time.Duration {
		return max(0, t.Since.Sub(q.Around), q.Around.Sub(cmp.Or(t.Until, q.Now)))
	}
	all = slices.DeleteFunc(all, func(t Trouble) bool { return distance(t) > nearby })
	slices.SortStableFunc(all, func(a, b Trouble) int {
		return cmp.Or(cmp.Compare(distance(a), distance(b)), cmp.Compare(a.Since.Sub(q.Around).Abs(), b.Since.Sub(q.Around).Abs()))
	})
	if len(all) == 0 {
		return nil
	}

	nearest := all[0]
	isApart := func(t Trouble) bool {
		return t.start.After(cmp.Or(nearest.Until, q.Now).Add(-lead)) || cmp.Or(t.Until, q.Now).Before(nearest.Since)
	}
	return q.sortByHarm(append([]Trouble{nearest}, slices.DeleteFunc(all[1:], isApart)...))
}

func (q Question) isNeededOrSite(t fleet.Target) bool {
	return q.isNeeded(t) || slices.Contains(q.listSites(), timeline.Subject(t))
}

// isTimely is false for a warning or a standing problem of something that the subject needs, which says nothing about the time.
func (q Question) isTimely(t Trouble) bool {
	isRecent := t.Since.IsZero() || cmp.Or(q.Around, q.Now).Sub(t.Since) < timeBefore
	return t.IsOwn || (t.IsCritical && isRecent)
}

// sortByHarm puts the subject's own before the others, and the critical ones before warnings.
func (q Question) sortByHarm(all []Trouble) []Trouble {
	rank := func(t Trouble) int {
		switch {
		case t.IsCritical && t.IsOwn:
			return 0
		case t.IsCritical && q.isTimely(t):
			return 1
		case t.IsOwn:
			return 2
		}
		return 3
	}
	slices.SortStableFunc(all, func(a, b Trouble) int { return rank(a) - rank(b) })
	return all
}

// choosePeriod begins with the worst trouble, or with another that began just before it.
func (q Question) choosePeriod(troubles []Trouble) (p logs.Period, isTroubled bool) {
	timely := slices.DeleteFunc(slices.Clone(troubles), func(t Trouble) bool { return !q.isTimely(t) })
	isTroubled = !q.Since.IsZero() || slices.ContainsFunc(timely, func(t Trouble) bool { return t.IsCritical || !t.Since.IsZero() })

	p = logs.Period{Start: q.Now.Add(-untroubled), Until: q.Now}
	if !q.Around.IsZero() {
		p = logs.Period{Start: q.Around.Add(-untroubled / 3), Until: q.Around.Add(untroubled)}
	}
	if first, isDated := findFirstOfOutage(timely); isDated {
		p = logs.Period{Start: first.start, Until: cmp.Or(first.Until, q.Now)}
	}
	if !q.Since.IsZero() {
		p = logs.Period{Start: q.Since, Until: q.Now}
	}

	p.From = p.Start.Add(-timeBefore)
	p.Until = slices.MinFunc([]time.Time{p.Until, q.Now, p.Start.Add(maxSince)}, time.Time.Compare)
	return p, isTroubled
}

// findFirstOfOutage takes the troubles with the worst first. A warning may linger for an hour, so of those it takes the newest.
func findFirstOfOutage(troubles []Trouble) (first Trouble, isDated bool) {
	const together = 10 * time.Minute

	isCritical := len(troubles) > 0 && troubles[0].IsCritical
	dated := slices.DeleteFunc(slices.Clone(troubles), func(t Trouble) bool { return t.start.IsZero() || (isCritical && !t.IsCritical) })
	if len(dated) == 0 {
		return Trouble{}, false
	}
	if !isCritical {
		return slices.MaxFunc(dated, func(a, b Trouble) int { return a.start.Compare(b.start) }), true
	}

	first = dated[0]
	for _, t := range dated {
		if t.start.Before(first.start) && dated[0].start.Sub(t.start) < together {
			first.start = t.start
		}
	}
	return first, true
}
