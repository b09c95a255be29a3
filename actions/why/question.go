// Package why shows what is different since a subject's trouble began: changes, patterns in logs, and graphs. It
// only reads, and claims no cause of its own.
package why

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions/monitoring/causes"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
)

// Request is a question as the user has typed it.
type Request struct {
	Name   string    // "" for the worst problem
	Around time.Time // zero for the present
	Since  time.Time // if the user knows when it began
}

// Present is the latest reading of a fleet.
type Present struct {
	deployed.Picture
	Problems []problem.Problem // worst first
	Now      time.Time
}

// Question is a Request whose subject is known.
type Question struct {
	Request
	Present
	Subjects []fleet.Target
	Parts    []fleet.Target // those, and what they need
}

// ErrUnknownTarget is wrapped by the error for a name that nothing has.
var ErrUnknownTarget = errors.New("nothing has that name")

// ErrNoProblem is the error for a request without a name, on a healthy fleet.
var ErrNoProblem = errors.New("there is no problem; name a service, a host, a container or a Swift cluster")

// maxSubjects bounds a selection, since each has logs and graphs to read.
const maxSubjects = 20

// Ask finds a request's subject.
func (p Present) Ask(r Request) (Question, error) {
	subjects, err := p.find(r.Name)
	if err != nil {
		return Question{}, err
	}
	q := p.AskAbout(subjects)
	q.Request = r
	return q, nil
}

// AskAbout is Ask for a page's selection. Without Parts, that has no logs or graphs.
func (p Present) AskAbout(selection []fleet.Target) Question {
	q := Question{Present: p}
	for _, t := range selection {
		for _, single := range timeline.Unfold(t) {
			if single.Kind == problem.KindHosts || single.Kind == problem.KindMember {
				single.Kind = fleet.KindHost
			}
			q.Subjects = append(q.Subjects, single)
		}
	}

	for _, t := range q.Subjects[:min(len(q.Subjects), maxSubjects)] {
		for _, part := range append([]fleet.Target{t}, causes.ListNeeds(p.Picture, t)...) {
			if !q.includes(part) {
				q.Parts = append(q.Parts, part)
			}
		}
	}
	return q
}

func (q Question) includes(t fleet.Target) bool {
	subject := timeline.Subject(t)
	return slices.ContainsFunc(q.Parts, func(part fleet.Target) bool { return timeline.Subject(part) == subject })
}

// Title names the subjects.
func (q Question) Title() string { return q.Fleet.NameParts(timeline.Names(q.Subjects)) }

// Service returns the one that the subject is or belongs to.
func (q Question) Service() (fleet.Target, bool) {
	if i := slices.IndexFunc(q.Parts, func(t fleet.Target) bool { return t.Kind == fleet.KindService }); i >= 0 {
		return q.Parts[i], true
	}
	return fleet.Target{}, false
}

func (p Present) find(name string) ([]fleet.Target, error) {
	if name == "" {
		if i := slices.IndexFunc(p.Problems, problem.Problem.IsListed); i >= 0 {
			return []fleet.Target{p.Problems[i].Subject}, nil
		}
		return nil, ErrNoProblem
	}

	kind, bare, hasKind := strings.Cut(name, ":")
	for _, found := range [][]fleet.Target{p.findConfigured(name), p.findContainers(name)} {
		if found != nil {
			return found, nil
		}
	}
	if hasKind {
		isOtherKind := func(t fleet.Target) bool { return t.Kind != kind }
		if found := slices.DeleteFunc(append(p.listConfigured(bare), p.findContainers(bare)...), isOtherKind); len(found) > 0 {
			return found, nil
		}
	}
	if found := p.findOnHost(name); found != nil {
		return found, nil
	}

	if unread := p.listUnreadEngines(); unread != nil {
		return nil, fmt.Errorf("%s was not found, and the containers of %s cannot be listed", name, human.Few(unread, 3))
	}
	return nil, fmt.Errorf("%s: %w; a target is a service, an endpoint, a container, a project, a host, a range, HOST/UNIT, an engine or a Swift cluster", name, ErrUnknownTarget)
}

// findConfigured takes the first kind that has a name.
func (p Present) findConfigured(name string) []fleet.Target {
	all := p.listConfigured(name)
	if all == nil {
		return nil
	}
	kind := all[0].Kind
	return slices.DeleteFunc(all, func(t fleet.Target) bool { return t.Kind != kind })
}

func (p Present) listConfigured(name string) (all []fleet.Target) {
	f := p.Fleet
	if s, isKnown := f.Service(name); isKnown {
		all = append(all, s.Target())
	}
	if c, isKnown := f.Cluster(name); isKnown {
		all = append(all, fleet.Target{Kind: fleet.KindCluster, Name: c.Name})
	}
	if slices.ContainsFunc(endpoint.Of(f), func(e endpoint.Target) bool { return e.Name == name }) {
		all = append(all, fleet.Target{Kind: fleet.KindEndpoint, Name: name})
	}
	if selection, err := f.Select(name); err == nil {
		for _, h := range f.Hosts {
			if selection.Has(h) {
				all = append(all, h.Target())
			}
		}
	}
	if e, isKnown := f.Engine(name); isKnown {
		all = append(all, e.Target())
	}
	if s, isKnown := f.Sync(name); isKnown {
		all = append(all, f.SyncTarget(s))
	}
	return all
}

// findContainers takes the name of a container or a project, also after ENGINE/.
func (p Present) findContainers(text string) (all []fleet.Target) {
	for _, e := range p.Fleet.Engines {
		name := strings.TrimPrefix(text, e.Name+"/")
		for _, c := range p.listContainers(e.Name) {
			if c.Is(name) || c.Project == name || c.Service == name || deployed.IsCalled(p.Fleet, c, name) {
				all = append(all, c.Target())
			}
		}
	}
	return all
}

func (p Present) listContainers(engine string) []*docker.Container {
	facts, _ := docker.Latest(p.State, engine)
	return cmp.Or(facts, &docker.Facts{}).Containers
}

// findOnHost takes HOST/UNIT, and the name of any problem's subject.
func (p Present) findOnHost(name string) []fleet.Target {
	if i := slices.IndexFunc(p.Problems, func(x problem.Problem) bool { return x.Subject.String() == name }); i >= 0 {
		return []fleet.Target{p.Problems[i].Subject}
	}
	host, unit, _ := strings.Cut(name, "/")
	if _, isKnown := p.Fleet.Host(host); isKnown && unit != "" {
		return []fleet.Target{{Kind: fleet.KindUnit, Scope: host, Name: unit}}
	}
	return nil
}

func (p Present) listUnreadEngines() (names []string) {
	for _, e := range p.Fleet.Engines {
		if facts, _ := docker.Latest(p.State, e.Name); facts == nil {
			names = append(names, e.Name)
		}
	}
	return names
}
