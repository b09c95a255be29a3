package watcher

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/store/timeline"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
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
			if t.Kind == fleet.KindUnit {
				t = fleet.Target{Kind: fleet.KindHost, Name: t.Scope}
			}
			subject := timeline.Subject(t)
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
		now.Problems[i].Before = cmp.Or(m.describeBefore(now, p, began, m.changes), stored.Before)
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
				isTheProblem := e.Verb == powerVerb && p.System == "bmc"
				if !isTheProblem && e.At.After(last.At) && !e.At.After(began) {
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

		switch t.Kind {
		case problem.KindHosts:
			add(fleet.KindHost, t.Name)
		case fleet.KindEngine, fleet.KindContainer:
			addEngine(cmp.Or(t.Scope, t.Name))
			subjects = append(subjects, listProject(m, t)...)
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

// listProject returns the subjects of the containers in a container's Compose project.
func listProject(m alerts.Moment, t fleet.Target) (subjects []string) {
	facts, _ := docker.Latest(m.State, t.Engine())
	if facts == nil {
		return nil
	}

	own := slices.IndexFunc(facts.Containers, func(c *docker.Container) bool { return c.ID == t.ID && c.Project != "" })
	for _, c := range facts.Containers {
		if own >= 0 && c.Project == facts.Containers[own].Project {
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
