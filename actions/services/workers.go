package services

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// GraceLimit is the timeout of a step that stops workers. The engine applies their own grace
// periods, and a stop ends early if the engine hangs.
const GraceLimit = 24 * time.Hour

// roleLimit is the timeout for one request about a worker or singleton.
const roleLimit = 30 * time.Second

// Workers are the workers and singletons of one release. Its methods go by what the engines show
// when they are called, so they can be repeated from any state.
type Workers struct {
	world  World
	s      fleet.Service
	colour fleet.Colour
	run    string
}

// WorkersOf returns the workers and singletons of a colour. run names its release, for engines
// on which no web container shows it; it may be "".
func WorkersOf(w World, s fleet.Service, c fleet.Colour, run string) Workers {
	return Workers{w, s, c, run}
}

// member is a worker or singleton of any release.
type member struct {
	impact.Role
	engine *docker.Engine
	ours   bool
}

func (m member) String() string { return m.engine.Spec().Name + "/" + m.Name }

// off reports whether it is stopped, and stays so when its engine restarts.
func (m member) off() bool { return !m.Active() && m.Known && m.Policy == docker.NoRestart }

// read returns the service's workers and singletons. unread is about the engines that did not
// answer.
func (t Workers) read(ctx context.Context, limit time.Duration) (all []member, unread error) {
	st := look(ctx, proxyless{t.world}, t.s, limit)
	for _, name := range t.s.Engines {
		e, ok := t.world.Engine(name)
		if err := st.EngineErr(name); err != nil || !ok {
			unread = errors.Join(unread, err)
			continue
		}
		own, _ := st.Colour(t.colour).On(name)
		other, _ := st.Colour(t.colour.Other()).On(name)
		run := t.run
		if lead := own.Lead(); lead != nil && (run == "" || !own.Headless && lead.State == docker.Running) {
			run = lead.Labels[fleet.LabelRun]
		}
		for _, r := range slices.Concat(own.Roles, other.Roles) {
			if r.Kind().Lasts() {
				all = append(all, member{r, e, r.Run() == run && r.Colour() == t.colour})
			}
		}
	}
	return all, unread
}

// proxyless is a World in which no proxy is asked.
type proxyless struct{ World }

// Proxies implements World.
func (proxyless) Proxies(string) []*traffic.Proxy { return nil }

// onEach calls f for all members concurrently.
func onEach(all []member, f func(member) error) error {
	var wg safe.Group
	errs := make([]error, len(all))
	for i, m := range all {
		wg.Go("switch "+m.String(), func() { errs[i] = f(m) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Count returns how many workers and singletons the release has.
func (t Workers) Count(ctx context.Context) (n int, unread error) {
	all, unread := t.read(ctx, readLimit)
	return len(slices.DeleteFunc(all, func(m member) bool { return !m.ours })), unread
}

// Start starts the release's containers of one kind. left is the run that deployed the release
// that is being left.
func (t Workers) Start(ctx context.Context, pr actions.Progress, kind fleet.RoleKind, left string) error {
	all, unread := t.read(ctx, readLimit)
	return errors.Join(unread, onEach(all, func(m member) error {
		policy := cmp.Or(m.Labels[fleet.LabelRoleRestart], docker.NoRestart)
		if !m.ours || m.Kind() != kind || m.State == docker.Running && m.Policy == policy {
			return nil
		}
		if err := alone(m, all, left, unread != nil); kind == fleet.Singleton && !m.Active() && err != nil {
			return fmt.Errorf("%s was not started: %w", m, err)
		}
		ctx, cancel := context.WithTimeout(ctx, roleLimit)
		defer cancel()
		err := m.engine.SetPolicy(ctx, m.ID, policy)
		if err == nil {
			err = m.engine.Start(ctx, m.ID)
		}
		if err == nil {
			pr.Log("started %s", m)
		}
		return err
	}))
}

// alone returns nil if it is proven that no singleton of another release runs. If an engine is
// silent, the proof is the stopped singleton of the release that is being left: it started only
// when it was alone itself.
func alone(m member, all []member, left string, silent bool) error {
	for _, o := range all {
		if o.Kind() != fleet.Singleton || o.ours {
			continue
		}
		if !o.off() {
			return fmt.Errorf("%s has not stopped", o)
		}
		silent = silent && !(o.Called() == m.Called() && o.Run() == left && !o.Started.Before(m.Started) && !o.Started.IsZero())
	}
	if silent {
		return errors.New("the old one may still run on an engine that does not answer")
	}
	return nil
}

// StopOthers stops the containers of one kind that belong to any other release.
func (t Workers) StopOthers(ctx context.Context, pr actions.Progress, kind fleet.RoleKind) error {
	all, unread := t.read(ctx, readLimit)
	return errors.Join(unread, onEach(all, func(m member) error {
		if m.ours || m.Kind() != kind || m.off() {
			return nil
		}
		err := halt(ctx, m.engine, m.ID)
		if err == nil {
			pr.Log("stopped %s", m)
		}
		return err
	}))
}

// halt stops a container for good, within its own grace period.
func halt(ctx context.Context, e *docker.Engine, id string) error {
	limited, cancel := context.WithTimeout(ctx, roleLimit)
	defer cancel()
	err := e.SetPolicy(limited, id, docker.NoRestart)
	var c *docker.Container
	if err == nil {
		c, err = e.Get(limited, id)
	}
	if err == nil {
		err = stopWithin(ctx, e, c)
	}
	if docker.IsNotFound(err) {
		return nil
	}
	return err
}

// stopWithin waits for a stop no longer than the container can take. The answer may be lost while the
// engine answers other requests.
func stopWithin(ctx context.Context, e *docker.Engine, c *docker.Container) error {
	limit := GraceLimit
	if c.Grace >= 0 {
		limit = max(c.Grace, time.Minute) + roleLimit // the engine's default can be configured
	}
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := e.Stop(waiting, c.ID, nil)
	if err == nil || waiting.Err() == nil {
		return err
	}
	looking, cancel := context.WithTimeout(ctx, roleLimit)
	defer cancel()
	if now, unread := e.Get(looking, c.ID); unread == nil && !runs(now) {
		return nil
	}
	return err
}

// StopRole returns a step that stops a worker or singleton of the idle colour. A rollback leaves
// it stopped, since only a swap may start one.
func StopRole(e *docker.Engine, t fleet.Target) actions.Step {
	return Stays(actions.Step{Target: t, Key: StepStop, Name: "stop " + t.String(), Timeout: GraceLimit,
		Done: func(ctx context.Context) (bool, error) {
			c, err := get(ctx, e, t)
			return err == nil && !runs(c), err
		},
		Do: func(ctx context.Context, _ actions.Progress) error { return halt(ctx, e, t.ID) }})
}

// Failing returns an error if one of the release's containers has exited or is unhealthy.
// restarts holds the restart counts of earlier calls. An engine that does not answer is no failure,
// and with partial, neither is a singleton that it kept from starting.
func (t Workers) Failing(ctx context.Context, restarts map[string]int, partial bool) error {
	all, _ := t.read(ctx, AnswerLimit)
	for _, m := range all {
		if !m.ours || !m.Known || m.Kind() == fleet.Singleton && m.off() && partial {
			continue
		}
		why := m.Trouble()
		if before, seen := restarts[m.ID]; m.State == docker.Restarting || seen && m.Restarts > before {
			why = "exited, and the engine restarts it"
		}
		if m.State == docker.Running && m.Health == docker.Unhealthy {
			why += probeSaid(ctx, m.engine, m.ID) + "; if the image's check is meant for the web role, give this one its own healthcheck"
		}
		if restarts[m.ID] = m.Restarts; why != "" {
			return fmt.Errorf("the %s %s %s%s", m.Kind(), m, why, lastWords(ctx, m.engine, m.ID))
		}
	}
	return nil
}

// Working blocks a plan that would remove an idle colour's workers or singletons while they run.
func (t *Tell) Working(st impact.Service, idle *impact.ColourState) {
	for _, p := range idle.Engines {
		for _, r := range p.Roles {
			if r.Kind().Lasts() && r.Active() {
				t.Add("role/working", actions.Block, p.Engine+"/"+r.Name, "still works, although %s is live: first resume or roll back the run that was moving it", st.Live)
			}
		}
	}
}
