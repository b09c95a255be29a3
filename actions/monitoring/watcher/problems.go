package watcher

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/problem"
	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

const problemPrefix = "problem/"

const (
	// disagreeFor is how long a watcher waits before it contradicts another. Their readings differ in age.
	disagreeFor = 90 * time.Second
	// A problem that has improved flapLimit times, each within an hour of the last, must then stay
	// better for calmFor. The end of an outage waits only for timeline.OutagesApart.
	flapLimit = 3
	calmFor   = 10 * time.Minute
)

func problemKey(p problem.Problem) string { return keyOf(problemPrefix, string(p.ID), p.Subject) }

func isOpenProblem(e timeline.Event) bool {
	return e.Kind == timeline.Problem && e.Value != "" && len(e.Targets) > 0
}

// owns reports whether a problem is about this very process.
func (w *Watcher) owns(e timeline.Event) bool {
	return e.Detail == problem.ServeSystem && w.role == Serve && e.Targets[0].Name == w.host
}

// isHistory reports whether a problem belongs in the timeline. The others have events of their own,
// or are only about this machine.
func isHistory(p problem.Problem) bool {
	ofTeam := p.System == "team" && !p.ID.Has(problem.TeamUnreachable)
	return !ofTeam && !p.ID.Has(problem.UnexpectedlyOn, problem.OwnClock, problem.ServeSilent)
}

// measure returns a problem's value, which sorts by how bad it is. That of no problem is "".
func measure(p problem.Problem) string {
	furtherFaults := max(0, len(p.Parts)-1)
	return fmt.Sprintf("%d/%06d", p.Severity, len(p.Affects)+furtherFaults)
}

// sighting is what this process has seen of one problem.
type sighting struct {
	value    string
	changed  time.Time // when value did
	differs  time.Time // since when the store has another value; zero if it agrees
	improved int       // how often lately
	skipped  int       // returns that were not recorded
	suspect  string    // the first that it has had, in the words of Problem.Before
}

// see notes a problem's present value, and reports whether it is time to record it. An improvement of
// a problem that flaps must last for calm.
func (w *Watcher) see(key, value string, calm time.Duration, now time.Time) (s *sighting, due bool) {
	if w.problems[key] == nil {
		w.problems[key] = &sighting{}
	}
	s, stored := w.problems[key], w.stored[key].Value

	if now.Sub(s.changed) > time.Hour {
		s.improved = 0
	}
	if value != s.value {
		wasHeldBack := s.improved > flapLimit && !s.differs.IsZero()
		if value < s.value {
			s.improved++
		} else if value == stored && wasHeldBack {
			s.skipped++
		}
		s.value, s.changed, s.differs = value, now, now
	}
	if value == stored {
		s.differs = time.Time{}
		return s, false
	}

	s.differs = cmp.Or(s.differs, now)
	sawItHappen := s.differs.Equal(s.changed)
	catchingUp := w.alone && now.Sub(w.began) < disagreeFor
	switch {
	case value < stored && s.improved > flapLimit:
		return s, now.Sub(s.differs) >= calm
	case sawItHappen, catchingUp:
		return s, true
	case now.Sub(s.differs) < disagreeFor:
		return s, false
	}

	s.improved, s.changed = s.improved+1, now // two watchers that keep disagreeing flap too
	return s, true
}

// compareProblems returns the events for the problems that have opened, changed or closed. changes
// are those of the same look.
func (w *Watcher) compareProblems(m alerts.Moment, changes []timeline.Event) (events []timeline.Event) {
	listed, justSeen := map[string]bool{}, indexChanges(changes)
	held := hostrules.HeldOutages(m.Fleet, m.State, alerts.SilencedByHolds(m.Fleet, m.Holds, m.Now), m.Now)
	for _, group := range slices.Concat(m.Problems, held) {
		wasOpen := slices.ContainsFunc(group.Singles(), func(p problem.Problem) bool { return w.stored[problemKey(p)].Value != "" })
		for _, p := range group.Singles() {
			key := problemKey(p)
			twice := listed[key]
			if listed[key] = true; twice || p.Recalled || !isHistory(p) {
				continue
			}

			wasClearedSince := w.stored[key].Value == "" && isOutdated(m, p.Scope, w.stored[key])
			s, due := w.see(key, measure(p), calmFor, m.Now)
			if p.Suspect != nil {
				s.suspect = cmp.Or(s.suspect, p.Before)
			}
			if !due || wasClearedSince {
				continue
			}

			e := w.describeProblem(m, p)
			if e.Verb == timeline.Opened && wasOpen {
				e.Verb = timeline.Grew
			}
			e.Before = w.memory.describeBefore(m, p, e.Since, w.memory.changes, justSeen)
			if p.Suspect != nil {
				e.Before = p.Before
				e.HasSuspect = true
			}
			events = append(events, e)
		}
	}

	for _, p := range m.Hidden { // they have not ended
		listed[problemKey(p)] = true
	}

	events = append(w.closeProblems(m, listed), events...)
	w.dateAfterClearings(events)
	for key, s := range w.problems {
		if !listed[key] && w.stored[key].Value == "" {
			if w.see(key, "", calmFor, m.Now); s.improved == 0 {
				delete(w.problems, key)
			}
		}
	}
	return events
}

// dateAfterClearings keeps a container's new problem from being dated before the clearing of its last
// one. Otherwise "cleared" would be the last word on a container that was replaced and died again.
func (w *Watcher) dateAfterClearings(events []timeline.Event) {
	if len(events) == 0 {
		return
	}

	cleared := map[string]time.Time{}
	for _, e := range slices.AppendSeq(slices.Clone(events), maps.Values(w.stored)) {
		if e.Verb != timeline.Closed || len(e.Targets) == 0 || e.Targets[0].Kind != fleet.KindContainer {
			continue
		}
		if subject := timeline.Subject(e.Targets[0]); e.At.After(cleared[subject]) {
			cleared[subject] = e.At
		}
	}

	for i, e := range events {
		if !isOpenProblem(e) {
			continue
		}
		if at := cleared[timeline.Subject(e.Targets[0])]; at.After(e.At) {
			events[i].At = at
		}
	}
}

func (w *Watcher) describeProblem(m alerts.Moment, p problem.Problem) timeline.Event {
	e := timeline.Event{Kind: timeline.Problem, Verb: timeline.Opened, At: m.Now, Since: p.Since, Targets: timeline.Unfold(p.Subject), Text: p.Text,
		Severity: p.Severity.String(), Problem: string(p.ID), Key: problemKey(p), Value: measure(p), Detail: p.System, Sources: alerts.SourcesOf(m, p)}
	if p.Subject.Kind == fleet.KindRun {
		e.Run = p.Subject.ID
	}
	if w.role != Serve && p.IsSilence() { // this machine may be the one that is cut off
		e.Reason = "seen from " + w.host
	}
	e.Targets = append(e.Targets, findRelatives(m, p.Subject)...)

	switch was := w.stored[e.Key]; {
	case was.Value == "":
		e.At = timeBetween(p.Since, was.At, m.Now)
		if e.Since.IsZero() && m.Now.Sub(w.began) > disagreeFor { // it was not there at the first look
			e.Since = m.Now
		}
	case e.Value > was.Value:
		e.Verb, e.Since = timeline.Grew, knownSince(was)
	default:
		e.Verb, e.Since = timeline.Eased, knownSince(was)
	}
	return e
}

// findRelatives returns the other targets whose history has a subject's problems: a container's
// service, or the targets of a run.
func findRelatives(m alerts.Moment, subject fleet.Target) []fleet.Target {
	if i := slices.IndexFunc(m.Runs, func(r actions.RunRecord) bool { return subject.Kind == fleet.KindRun && r.ID == subject.ID }); i >= 0 {
		return m.Runs[i].Targets
	}
	if s := findService(m, subject); s != nil && subject.Kind == fleet.KindContainer {
		return []fleet.Target{s.Target()}
	}
	return nil
}

func (w *Watcher) closeProblems(m alerts.Moment, listed map[string]bool) (events []timeline.Event) {
	for key, e := range w.stored {
		if !isOpenProblem(e) || listed[key] || !w.canTell(m, e) {
			continue
		}

		successor := findSuccessor(m, e)
		calm := calmFor
		if e.Severity == problem.Critical.String() && successor == "" {
			calm = timeline.OutagesApart
		}
		s, due := w.see(key, "", calm, m.Now)
		if !due {
			continue
		}

		e.ID, e.Verb, e.At = "", timeline.Closed, timeBetween(s.differs, e.At, m.Now)
		e.Value, e.Before, e.Sources = "", "", nil
		e.Reason = ""
		if !e.HasSuspect { // a site is often read before its cause
			e.Before = s.suspect
		}
		s.suspect = ""
		e.HasSuspect = false
		e.HasSuccessor = successor != ""
		if s.skipped > 0 {
			e.Reason = "flapping: it came back " + human.Count(s.skipped, "more time")
		} else if successor != "" {
			e.Reason = "but now: " + successor
		}
		s.skipped = 0
		events = append(events, e)
	}

	slices.SortStableFunc(events, func(a, b timeline.Event) int { return cmp.Compare(a.Key, b.Key) })
	return events
}

// canTell reports whether this process would see a stored problem if it were still there.
func (w *Watcher) canTell(m alerts.Moment, e timeline.Event) bool {
	if e.Detail == problem.ServeSystem {
		return w.owns(e)
	}
	if len(e.Sources) == 0 {
		return !m.Unread
	}
	return !slices.ContainsFunc(e.Sources, func(source string) bool {
		entry, read := m.State.Entry(source)
		return !read || endpointrules.IsUnread(entry) || isOutdated(m, source, e)
	})
}

// isOutdated reports whether this process last probed an endpoint before another recorded an event
// about it. Probes can be further apart than disagreeFor.
func isOutdated(m alerts.Moment, source string, stored timeline.Event) bool {
	entry, _ := m.State.Entry(source)
	return strings.HasPrefix(source, fleet.KindEndpoint+"/") && entry.Polled.Add(entry.Took).Before(stored.At)
}

// findSuccessor returns the text of the problem that has taken the place of a stored one, or "".
func findSuccessor(m alerts.Moment, e timeline.Event) string {
	was := problem.ID(e.Problem).Component()
	for _, p := range m.Problems {
		for _, single := range p.Singles() {
			if single.Component() == was && string(single.ID) != e.Problem {
				return single.Text
			}
		}
	}
	return ""
}
