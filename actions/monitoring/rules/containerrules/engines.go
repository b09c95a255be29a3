// Package containerrules finds the problems of engines and containers.
package containerrules

import (
	"fmt"
	"sync"
	"time"

	"ringside/actions/problem"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// Problems returns the problems of all engines and containers, worst first.
func Problems(f *fleet.Fleet, s *watch.State, now time.Time) []problem.Problem {
	return new(Memo).Problems(f, s, now)
}

// Memo remembers which containers may have a problem, so that an unchanged engine costs next
// to nothing. The zero value is ready for use.
type Memo struct {
	engines sync.Map // of unsteadyContainers, by the engine's name
}

type unsteadyContainers struct {
	among *docker.Facts
	list  []*docker.Container
}

// FindUnsteady returns the containers of an engine to which a rule may apply.
func (m *Memo) FindUnsteady(facts *docker.Facts) []*docker.Container {
	if known, ok := m.engines.Load(facts.Engine); ok && known.(unsteadyContainers).among == facts {
		return known.(unsteadyContainers).list
	}

	found := unsteadyContainers{among: facts}
	for _, c := range facts.Containers {
		if !runsSteadily(c) {
			found.list = append(found.list, c)
		}
	}
	m.engines.Store(facts.Engine, found)
	return found.list
}

// runsSteadily reports whether no rule can apply to c, at any time.
func runsSteadily(c *docker.Container) bool {
	neverFailed := c.Restarts == 0 && !c.OOM
	return c.State == docker.Running && c.Health != docker.Unhealthy && neverFailed
}

// Problems is like the function Problems, with the help of the memo.
func (m *Memo) Problems(f *fleet.Fleet, s *watch.State, now time.Time) []problem.Problem {
	var out []problem.Problem
	for _, e := range f.Engines {
		facts, entry := docker.Latest(s, e.Name)
		if !entry.Heard {
			continue // not polled yet
		}
		out = appendEngineProblems(out, e, entry, facts, now)
		if facts == nil {
			continue
		}
		for _, c := range m.FindUnsteady(facts) {
			if p, bad := ProblemOf(c, now); bad && !isRolledBackJob(c, facts) {
				out = append(out, p)
			}
		}
	}
	problem.Sort(out)
	return out
}

func appendEngineProblems(out []problem.Problem, e fleet.Engine, entry watch.Entry, facts *docker.Facts, now time.Time) []problem.Problem {
	about := func(symptom problem.Symptom) problem.Problem {
		return problem.Problem{ID: symptom.Of(e.Name), System: "docker", Subject: e.Target()}
	}

	switch {
	case entry.Err != nil:
		p := about(problem.EngineSilent)
		p.Severity = problem.Critical
		p.Text = "no answer"
		p.Why = entry.Err.Error()
		p.Since = entry.Since
		p.Advise("Ringside keeps retrying; run %s to test the connection", advice.Command("check"))
		if bound.Of(entry.Err) != nil {
			p.Text = "invalid responses"
		} else if e.LacksLogin() {
			p.Text = "its host has no SSH login in the inventory"
		}
		if facts != nil {
			p.Text += fmt.Sprintf("; data for its %d containers is stale", len(facts.Containers))
		}
		out = append(out, p)
	case entry.IsStale(now):
		p := about(problem.EngineStale)
		p.Severity = problem.Warning
		p.Text = "no updates from the engine"
		p.Since = entry.At
		p.Why = "the last update is older than " + human.Span(watch.StaleAfter) + ", but there was no error"
		p.Do = "press r to refresh"
		out = append(out, p)
	}

	if facts != nil && facts.Insecure != "" {
		p := about(problem.Docker.Symptom("insecure"))
		p.Severity = problem.Warning
		p.Text = "connection is not verified"
		p.Why = facts.Insecure
		p.Do = "set tls: {ca, cert, key} for the engine, or use ssh"
		out = append(out, p)
	}
	return out
}
