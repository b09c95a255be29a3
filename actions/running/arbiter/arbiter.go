// Package arbiter makes runs take turns on the data of services. An engine is all that two machines
// share, so a run leaves a claim there. Jobs and dumps count too, since they outlive their runs.
package arbiter

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/record"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// Arbiter implements actions.Arbiter.
type Arbiter struct{ Engines *docker.Set }

const (
	lookPace    = time.Second
	answerLimit = 10 * time.Second // how long an engine may be silent
)

// Rivals implements actions.Arbiter.
func (a Arbiter) Rivals(ctx context.Context, env *actions.Env, run string, accesses []actions.Access) ([]actions.Rival, error) {
	return a.newSearch(env, run, accesses).findRivals(ctx)
}

// Acquire implements actions.Arbiter. It claims first and looks second, so that of two runs that start
// together, at least one sees the other. A run that waits holds no claim.
func (a Arbiter) Acquire(ctx context.Context, env *actions.Env, q actions.AccessRequest) (release func(), _ error) {
	search := a.newSearch(env, q.Run.ID, q.Accesses)
	for hasWaited := false; ; hasWaited = true {
		release := search.claim(ctx, q.Run)
		if q.NoWait {
			return release, nil
		}

		rivals, err := search.findRivals(ctx)
		if err != nil && rivals == nil && !hasWaited {
			if err = cmp.Or(ctx.Err(), q.Unread(err)); err != nil {
				release()
				return nil, err
			}
		}
		if err == nil && rivals == nil {
			search.removeVoidClaims(ctx)
			return release, nil
		}

		release()
		if err := search.awaitEnd(ctx, rivals, q.Waiting); err != nil {
			return nil, err
		}
	}
}

// awaitEnd returns once no rival is seen. An engine that falls silent does not end the wait.
func (s *search) awaitEnd(ctx context.Context, rivals []actions.Rival, waiting func(actions.Rival)) (err error) {
	for {
		if rivals != nil {
			waiting(rivals[0])
		}
		if retry.Sleep(ctx, lookPace/2+rand.N(lookPace)) != nil { // two that have met must not meet again
			return context.Cause(ctx)
		}
		if rivals, err = s.findRivals(ctx); rivals == nil && err == nil {
			return nil
		}
	}
}

// newSearch keeps the accesses that can concern a service's data. All others cost no request.
func (a Arbiter) newSearch(env *actions.Env, run string, accesses []actions.Access) *search {
	s := &search{engines: a.Engines, env: env, run: run, wanted: map[string][]actions.Access{}, firstSeen: map[string]time.Time{}}
	for _, access := range accesses {
		switch t := access.Target; {
		case t.Kind == fleet.KindHost:
			s.wantEnginesOn(t.Name)
		case t.Kind == fleet.KindUnit && survey.IsEngineUnit(t.Name):
			s.wantEnginesOn(t.Scope)
		case t.Kind != fleet.KindContainer && t.Kind != fleet.KindVolume:
		case access.Mode == actions.Commanding && !slices.ContainsFunc(servicesOn(env.Fleet, t.Scope), isInPlace): // nobody would wait for it
		case access.Mode != actions.Stopping || mayHoldData(env, t):
			s.wanted[t.Scope] = append(s.wanted[t.Scope], access)
		}
	}
	return s
}

// wantEnginesOn leaves out an engine that is known not to answer: its host is switched for that reason.
func (s *search) wantEnginesOn(host string) {
	if len(s.env.Fleet.Services) == 0 {
		return
	}
	for _, e := range s.env.Fleet.WithEnginesPlaced().Engines {
		if e.Host != host || servicesOn(s.env.Fleet, e.Name) == nil {
			continue
		}
		if _, entry := docker.Latest(s.env.State(), e.Name); entry.Err == nil {
			s.wanted[e.Name] = append(s.wanted[e.Name], actions.Access{Mode: actions.Stopping, Target: e.Target()})
		}
	}
}

// mayHoldData reports whether a backup or a job could use a container or a volume.
func mayHoldData(env *actions.Env, t fleet.Target) bool {
	hasServices := servicesOn(env.Fleet, t.Scope) != nil
	facts := livestate.Engine(env.Fleet, env.State(), t.Scope).Facts
	if facts == nil {
		return hasServices
	}

	c := sharing.Of(facts).Named(t.Name)
	isStateless := t.Kind == fleet.KindContainer && c != nil && !isStore(c, c.Project)
	return (hasServices || len(facts.Records) > 0) && !isStateless
}

// isStore reports whether a container is a long-lived part of a project, and keeps data.
func isStore(c *docker.Container, project string) bool {
	return record.OfProject(c, project) && sharing.KeepsData(c)
}

func isInPlace(s fleet.Service) bool { return s.InPlace }

func servicesOn(f *fleet.Fleet, engine string) (found []fleet.Service) {
	for _, s := range f.Services {
		if slices.Contains(s.Engines, engine) {
			found = append(found, s)
		}
	}
	return found
}
