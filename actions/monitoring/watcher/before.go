package watcher

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/store/timeline"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

const (
	// justBefore is how long before a problem a change is worth a mention.
	justBefore = time.Hour
	// The changes of this period are kept in memory. An older problem has its own in its event.
	changesFor = 3 * time.Hour
	maxChanges = 1000
)

// readChanges reads the recent runs and changes, if there is news or they are getting old.
func (m *Memory) readChanges(ctx context.Context, store timeline.Store, now time.Time, news bool) error {
	if !news && now.Sub(m.changesRead) < 10*time.Second {
		return nil
	}

	var all []timeline.Event
	for _, kind := range []timeline.Kind{timeline.Run, timeline.Change} {
		events, err := store.Events(ctx, timeline.Query{Since: now.Add(-changesFor), Kind: kind, Limit: maxChanges})
		if err != nil && !errors.Is(err, actions.ErrNoTeam) {
			return err
		}
		all = append(all, events...)
	}
	m.changes, m.changesRead = indexChanges(all), now
	return nil
}

// changesNothing lists the actions that only look.
var changesNothing = []string{"changes.preview", "swift.probe", "power.identify", "power.pin"}

func indexChanges(events []timeline.Event) map[string][]*timeline.Event {
	index := map[string][]*timeline.Event{}
	for i, e := range events {
		if e.Kind == "" || e.Verb == timeline.Ended || slices.Contains(changesNothing, e.Detail) {
			continue
		}
		for _, t := range e.Targets {
			subject := subjectOf(t)
			index[subject] = append(index[subject], &events[i])
		}
	}
	return index
}

// SetBefore says on each problem what changed just before it. That is an order, and not a cause.
func (m *Memory) SetBefore(now alerts.Moment) {
	if m == nil {
		return
	}
	for i, p := range now.Problems {
		if p.Suspect != nil {
			continue
		}

		stored, isOpen := m.open[problemKey(p.Singles()[0])]
		began := p.Since
		if isOpen && stored.Since.IsZero() && began.Equal(stored.At) { // that is only when it was noticed
			began = time.Time{}
		}
		if stored.HasSuspect && !p.Recalled { // that one is healthy again
			stored.Before = ""
		}
		now.Problems[i].Before = cmp.Or(m.describeBefore(now, p, began, m.changes), stored.Before, p.Before)
	}
}

// describeBefore names the last change before a problem began, on its target or on what that depends on.
// If it began at an unknown time since the previous look, the time of this look stands in.
func (m *Memory) describeBefore(now alerts.Moment, p problem.Problem, began time.Time, indexes ...map[string][]*timeline.Event) string {
	relation := " earlier: "
	if began.IsZero() && !m.looked.IsZero() && m.open[problemKey(p.Singles()[0])].Value == "" {
		began, relation = m.firstLook, " before it was noticed: "
	}

	hasChanges := slices.ContainsFunc(indexes, func(index map[string][]*timeline.Event) bool { return len(index) > 0 })
	if now.Now.Sub(began) > changesFor || !hasChanges {
		return ""
	}

	last := &timeline.Event{At: began.Add(-justBefore)}
	for _, subject := range listDependencies(now, p) {
		for _, index := range indexes {
			for _, e := range index[subject] {
				if e.At.After(last.At) && !e.At.After(began) && mayHaveCaused(now, *e, subject, p) {
					last = e
				}
			}
		}
	}
	if last.Kind == "" {
		return ""
	}

	what := last.Text
	if names := timeline.Names(last.Targets); last.Kind == timeline.Change && names != p.Subject.String() {
		what += " on " + names
	}
	return sanitize.Line(timeline.Length(began.Sub(last.At)) + relation + what)
}

// leavesWorkAlone lists the actions that write something, but change nothing that runs.
var leavesWorkAlone = []string{"hosts.stamp", "service.backup"}

// mayHaveCaused reports whether an event has changed a subject in a way that can bear on a problem.
func mayHaveCaused(m alerts.Moment, e timeline.Event, subject string, p problem.Problem) bool {
	if e.Kind != timeline.Run {
		isOwnPower := e.Verb == powerVerb && p.System == "bmc"
		isOwnExit := e.Verb == exitVerb && subject == timeline.Subject(p.Subject)
		return !isOwnPower && !isOwnExit && e.Verb != stateVerb // a stop is named as a suspect, and a start is mostly a cure
	}
	if p.ID.Has(problem.HardwareFault) { // no run breaks a part
		return false
	}
	if e.Verb == timeline.Dismissed || slices.Contains(leavesWorkAlone, e.Detail) {
		return false
	}

	// For what runs in containers, a run on their host counts only if it has interrupted them.
	isInContainers := p.Service != "" || p.Subject.Kind == fleet.KindContainer || p.Subject.Kind == fleet.KindService
	isOnlyTheirHost := isInContainers && strings.HasPrefix(subject, fleet.KindHost+":")

	i := slices.IndexFunc(m.Runs, func(r actions.RunRecord) bool { return r.ID == e.Run })
	if i < 0 || m.Runs[i].Steps == nil { // those of other accounts are private
		return !isOnlyTheirHost
	}

	return slices.ContainsFunc(m.Runs[i].Steps, func(step actions.StepRecord) bool {
		hasActed := step.Acted || step.Status == actions.Succeeded
		if isOnlyTheirHost && !slices.ContainsFunc(step.Effects, interruptsContainers) {
			return false
		}
		return hasActed && !isForAnother(step, subject)
	})
}

func interruptsContainers(e actions.Effect) bool {
	isDocker := e.Target.Kind == fleet.KindUnit && survey.IsEngineUnit(e.Target.Name)
	carriesThem := isDocker || e.Target.Kind == fleet.KindHost
	return carriesThem && (e.Verb == actions.TakesDown || e.Verb == actions.Starts)
}

// isForAnother reports whether a step is about a peer of the subject, as in a wave that never reached it.
func isForAnother(step actions.StepRecord, subject string) bool {
	changesIt := func(e actions.Effect) bool { return e.Verb != actions.Uses && subjectOf(e.Target) == subject }
	own := subjectOf(step.Target)
	kind, _, _ := strings.Cut(own, ":")
	return own != subject && strings.HasPrefix(subject, kind+":") && !slices.ContainsFunc(step.Effects, changesIt)
}

// subjectOf takes a change of a daemon for one of its host.
func subjectOf(t fleet.Target) string {
	if t.Kind == fleet.KindUnit {
		t = fleet.Target{Kind: fleet.KindHost, Name: t.Scope}
	}
	return timeline.Subject(t)
}

// listDependencies returns the subjects of a problem's targets, and of what they run on or consist of.
func listDependencies(m alerts.Moment, p problem.Problem) (subjects []string) {
	add := func(kind, name string) { subjects = append(subjects, kind+":"+name) }
	addEngine := func(name string) {
		engine, _ := m.Fleet.Engine(name)
		add(fleet.KindEngine, name)
		add(fleet.KindHost, engine.Host)
	}

	for _, single := range p.Singles() {
		t, service := single.Subject, findService(m, single.Subject)
		subjects = append(subjects, timeline.Subject(t))
		if service != nil {
			add(fleet.KindService, service.Name)
		}

		if single.ID.Has(problem.ContainerRestarted) { // it dates from the end of a crash loop, and so from its cure
			continue
		}

		switch t.Kind {
		case problem.KindHosts:
			add(fleet.KindHost, t.Name)
		case fleet.KindEngine, fleet.KindContainer:
			addEngine(cmp.Or(t.Scope, t.Name))
			subjects = append(subjects, listNeeded(m, t)...)
		case fleet.KindEndpoint:
			if single.IsFailingSite() {
				subjects = append(subjects, listBehindSite(m, t.Name)...)
			}
		case fleet.KindNode:
			add(fleet.KindCluster, t.Scope)
		case fleet.KindCluster:
			subjects = append(subjects, listNodes(m, t.Name)...)
		case fleet.KindService, fleet.KindProxy:
			for _, c := range listContainers(service) {
				subjects = append(subjects, timeline.Subject(c.Target()))
			}
			for i := 0; service != nil && i < len(service.Engines); i++ {
				addEngine(service.Engines[i])
			}
		}
	}
	return subjects
}

// listBehindSite returns the subjects of an endpoint's service and hosts.
func listBehindSite(m alerts.Moment, name string) (subjects []string) {
	for _, t := range endpoint.Of(m.Fleet) {
		if t.Name != name {
			continue
		}
		if service, ok := endpointrules.ServiceBehind(m.Fleet, t); ok {
			subjects = listDependencies(m, problem.Problem{Subject: service.Target()})
		}
		for _, host := range endpointrules.HostsByAddress(m.Fleet.Addresses()).Serving(t, m.State) {
			subjects = append(subjects, fleet.KindHost+":"+host)
		}
	}
	return subjects
}

func listNodes(m alerts.Moment, cluster string) (subjects []string) {
	for _, o := range m.Clusters {
		for _, n := range o.Nodes {
			if o.Cluster.Name == cluster {
				subjects = append(subjects, timeline.Subject(o.Target(n)))
			}
		}
	}
	return subjects
}

// listNeeded returns the subjects of the containers that a container depends on, and of its project's servers.
func listNeeded(m alerts.Moment, t fleet.Target) (subjects []string) {
	facts, _ := docker.Latest(m.State, t.Engine())
	if facts == nil {
		return nil
	}
	i := slices.IndexFunc(facts.Containers, func(c *docker.Container) bool { return c.ID == t.ID && c.Project != "" })
	if i < 0 {
		return nil
	}

	own := facts.Containers[i]
	for _, c := range facts.Containers {
		if c.Project != own.Project {
			continue
		}
		if _, isDeclared := sharing.Dependency(own, c); isDeclared || sharing.RunsServer(c) {
			subjects = append(subjects, timeline.Subject(c.Target()))
		}
	}
	return subjects
}

// findService returns the service that a target is or belongs to, or nil.
func findService(m alerts.Moment, t fleet.Target) *deployed.Service {
	for i := range m.Services {
		s := &m.Services[i]
		byName := (t.Kind == fleet.KindService || t.Kind == fleet.KindProxy) && s.Name == cmp.Or(t.Scope, t.Name)
		if byName || t.Kind == fleet.KindContainer && slices.ContainsFunc(listContainers(s), func(c *docker.Container) bool { return c.ID == t.ID }) {
			return s
		}
	}
	return nil
}

func listContainers(s *deployed.Service) (out []*docker.Container) {
	if s == nil {
		return nil
	}
	for _, e := range slices.Concat(s.Blue.Engines, s.Green.Engines) {
		if e.Container != nil {
			out = append(out, e.Container)
		}
	}
	return out
}

// OutsideChangesTo returns the recent changes to a target that no run has made.
func (m *Memory) OutsideChangesTo(t fleet.Target) []*timeline.Event {
	if m == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(m.changes[timeline.Subject(t)]), func(e *timeline.Event) bool { return e.Kind != timeline.Change })
}

// OnlyLooks reports whether the runs of an action change nothing.
func OnlyLooks(action string) bool { return slices.Contains(changesNothing, action) }
