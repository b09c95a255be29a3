// Package workers moves the work between the workers and singletons of two releases, and recreates
// the containers that a release has lost.
package workers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/present"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/exits"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// roleLimit is the timeout for one request about a worker or singleton.
const roleLimit = 30 * time.Second

// Workers are the workers and singletons of one release. Its methods go by what the engines show
// when they are called, so they can be repeated from any state.
type Workers struct {
	world  services.World
	s      fleet.Service
	colour fleet.Colour
	run    string

	Unrecorded map[string][]record.Part // see the function of that name
}

// Of returns the workers and singletons of a colour. run names its release, for engines
// on which no web container shows it; it may be "".
func Of(w services.World, s fleet.Service, c fleet.Colour, run string) Workers {
	return Workers{world: w, s: s, colour: c, run: run}
}

// member is a worker or singleton of any release.
type member struct {
	deployed.Role
	engine   *docker.Engine
	ours     bool
	stopping bool // it still runs, but was asked to stop
	standsIn bool // it is not ours, but the release has no container for its role
}

func (m member) String() string { return m.engine.Spec().Name + "/" + m.Name }

// off reports whether it is stopped, and stays so when its engine restarts.
func (m member) off() bool { return !m.Active() && m.Known && m.Policy == docker.NoRestart }

// livePolicy returns its restart policy while its colour is live.
func (m member) livePolicy() string {
	return cmp.Or(m.Labels[fleet.LabelRoleRestart], docker.NoRestart)
}

// read returns the service's workers and singletons, and the parts that the release has lost. unread
// is about the engines that did not answer.
func (t Workers) read(ctx context.Context, limit time.Duration) (all []member, lost []lostPart, unread error) {
	st := services.LookWithin(ctx, services.WithoutProxies(t.world), t.s, limit)
	for _, name := range t.s.Engines {
		e, ok := t.world.Engine(name)
		if err := st.EngineErr(name); err != nil || !ok {
			unread = errors.Join(unread, err)
			continue
		}

		own, _ := st.Colour(t.colour).On(name)
		other, _ := st.Colour(t.colour.Other()).On(name)
		run, containers := t.runOn(own), slices.Concat(own.Web(), own.Others, other.Web())
		for _, r := range slices.Concat(own.Roles, other.Roles) {
			if containers = append(containers, r.Container); !r.Kind().Lasts() {
				continue
			}
			m := member{Role: r, engine: e, ours: r.Run() == run && r.Colour() == t.colour && !own.Behind}
			disarmed := m.Policy == docker.NoRestart && m.livePolicy() != docker.NoRestart
			m.stopping = m.Active() && m.Known && (disarmed || own.History.Stopping[m.ID].Equal(m.Started))
			all = append(all, m)
		}

		release := t.recordOn(own, run)
		for _, part := range release.Lacking(containers) {
			lost = append(lost, lostPart{part, release, e, containers, own.History})
		}
	}

	vacant := slices.Clone(st.Colour(t.colour).Record().LeftOut)
	for _, part := range lost {
		vacant = append(vacant, part.Role)
	}
	for i, m := range all {
		staffed := slices.ContainsFunc(all, func(o member) bool { return o.ours && o.Called() == m.Called() })
		all[i].standsIn = !staffed && slices.Contains(vacant, m.Called())
	}
	return all, lost, unread
}

// runOn returns the run that deployed the release to an engine.
func (t Workers) runOn(own deployed.EngineColour) string {
	lead, adoption := own.Lead(), own.History.Adoption
	switch {
	case lead != nil && (t.run == "" || !own.Headless && lead.State == docker.Running):
		return lead.Labels[fleet.LabelRun]
	case t.run == "" && adoption != nil: // a project whose web container was not adopted
		return adoption.Run
	}
	return t.run
}

// recordOn returns what the release should have on an engine.
func (t Workers) recordOn(own deployed.EngineColour, run string) (release record.Release) {
	recorded, lead := own.History.Release(run), own.Lead()
	switch {
	case own.Behind:
		return release
	case recorded != nil && recorded.Colour == t.colour && (recorded.Kept || lead != nil):
		release = *recorded
	case lead != nil:
		release = services.RecordOf(deployed.ReleaseOf(lead), t.colour)
	}

	for _, part := range t.Unrecorded[own.Engine] {
		if !release.Has(part.Name) {
			release.Parts = append(slices.Clip(release.Parts), part)
		}
	}
	return release
}

// complete is like read, but first recreates the lost parts of some kinds. failed names those that it could not.
func (t Workers) complete(ctx context.Context, pr actions.Progress, kinds ...fleet.RoleKind) (all []member, failed, unread error) {
	all, lost, unread := t.read(ctx, services.ReadLimit)
	lost = slices.DeleteFunc(lost, func(l lostPart) bool { return !slices.Contains(kinds, l.Kind) })
	for _, part := range lost {
		if err := part.recreate(ctx, pr, t.s); err != nil {
			failed = errors.Join(failed, fmt.Errorf("cannot recreate %s: %w", part, err))
		} else {
			pr.Log("recreated %s", part)
		}
	}

	if len(lost) > 0 {
		all, _, unread = t.read(ctx, services.ReadLimit)
	}
	return all, failed, unread
}

// Recreate recreates the release's lost workers and singletons, without starting them.
func (t Workers) Recreate(ctx context.Context, pr actions.Progress) error {
	_, failed, unread := t.complete(ctx, pr, fleet.Worker, fleet.Singleton)
	return errors.Join(unread, failed)
}

// RecreateWeb recreates and starts the release's lost web containers.
func (t Workers) RecreateWeb(ctx context.Context, pr actions.Progress) error {
	_, failed, _ := t.complete(ctx, pr, "")

	st := services.LookWithin(ctx, services.WithoutProxies(t.world), t.s, services.ReadLimit)
	for _, place := range st.Colour(t.colour).Engines {
		for _, c := range place.Web() {
			if e, ok := t.world.Engine(place.Engine); ok && c.State == docker.Created && c.Labels[fleet.LabelRun] == t.run {
				err := e.Start(ctx, c.ID)
				if err == nil {
					err = services.AwaitHealthy(ctx, e, c.Name, t.s.Gate.Within)
				}
				failed = errors.Join(failed, err)
			}
		}
	}
	return failed
}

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

// Count returns how many workers and singletons the release has, or can get back.
func (t Workers) Count(ctx context.Context) (n int, unread error) {
	all, lost, unread := t.read(ctx, services.ReadLimit)
	return len(lost) + len(slices.DeleteFunc(all, func(m member) bool { return !m.ours })), unread
}

// Start starts the release's containers of one kind. left is the run that deployed the release
// that is being left.
func (t Workers) Start(ctx context.Context, pr actions.Progress, kind fleet.RoleKind, left string) error {
	all, failed, unread := t.complete(ctx, pr, kind)
	return errors.Join(unread, failed, onEach(all, func(m member) error {
		policy := m.livePolicy()
		works := m.State == docker.Running && m.Policy == policy && !m.stopping
		if !m.ours || m.Kind() != kind || works {
			return nil
		}

		if m.stopping {
			pr.Log("%s was asked to stop; it starts again once it has finished", m)
			if err := Halt(ctx, m.engine, m.ID); err != nil {
				return err
			}
		}
		if err := alone(m, all, left, unread != nil); kind == fleet.Singleton && (!m.Active() || m.stopping) && err != nil {
			return fmt.Errorf("%s was not started: %w", m, err)
		}
		ctx, cancel := context.WithTimeout(ctx, roleLimit)
		defer cancel()
		err := changePolicy(ctx, m.engine, m.ID, policy)
		if err == nil {
			err = m.engine.Start(ctx, m.ID)
		}
		if err == nil {
			pr.Detail("started %s", m)
		}
		return err
	}))
}

// alone returns nil if it is proven that no singleton of another release runs. If an engine is
// silent, the proof is the stopped singleton of the release that is being left: it started only
// when it was alone itself.
func alone(m member, all []member, left string, silent bool) error {
	for _, o := range all {
		if o.Kind() != fleet.Singleton || o.ours || o.standsIn {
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

// StopOthers stops the containers of one kind that belong to any other release. It leaves those
// whose work nothing could take over.
func (t Workers) StopOthers(ctx context.Context, pr actions.Progress, kind fleet.RoleKind) error {
	all, _, unread := t.complete(ctx, pr, kind) // Start reports what cannot be recreated
	all = slices.DeleteFunc(all, func(m member) bool { return m.ours || m.Kind() != kind || m.off() })
	for _, m := range all {
		if m.standsIn {
			pr.Log("%s keeps running: %s has no %s", m, t.colour, m.Called())
		}
	}

	all = slices.DeleteFunc(all, func(m member) bool { return m.standsIn })
	for _, engine := range t.s.Engines {
		if err := t.recordBeforeStop(ctx, engine, all); err != nil {
			pr.Log("warning: cannot update the record on %s: %v", engine, err)
		}
	}

	return errors.Join(unread, onEach(all, func(m member) error {
		err := Halt(ctx, m.engine, m.ID)
		if err == nil {
			pr.Detail("stopped %s", m)
		}
		return err
	}))
}

// recordBeforeStop records what an engine will no longer show once the members there are asked to stop.
func (t Workers) recordBeforeStop(ctx context.Context, engine string, members []member) error {
	var e *docker.Engine
	stopping := map[string]time.Time{}
	for _, m := range members {
		needsRecord := m.livePolicy() == docker.NoRestart || m.Labels[docker.LabelRecord] == ""
		if m.engine.Spec().Name == engine && needsRecord {
			e, stopping[m.ID] = m.engine, m.Started
		}
	}
	if e == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, roleLimit)
	defer cancel()
	has, err := services.Holdings(ctx, t.world, engine, t.s.Name)
	if err != nil {
		return err
	}
	for _, c := range has.Containers {
		if services.IsActive(c) && has.History.Stopping[c.ID].Equal(c.Started) {
			stopping[c.ID] = c.Started
		}
	}

	captured, err := services.Capture(ctx, e, t.s, has)
	return errors.Join(err, services.Amend(ctx, e, t.s.Name, func(h *record.History) {
		*h = record.Merge(*h, captured)
		h.Stopping = stopping
	}))
}

// Failing returns an error if one of the release's containers is gone, has crashed or is unhealthy.
// first holds each container as the first call saw it. An engine that does not answer is no failure,
// and with partial, neither is a singleton that it kept from starting.
func (t Workers) Failing(ctx context.Context, first map[string]*docker.Container, partial bool) error {
	all, lost, _ := t.read(ctx, present.AnswerLimit)
	if i := slices.IndexFunc(lost, func(l lostPart) bool { return l.Kind.Lasts() }); i >= 0 {
		return fmt.Errorf("%s has no container", lost[i])
	}

	for _, m := range all {
		if !m.ours || !m.Known || m.Kind() == fleet.Singleton && m.off() && partial {
			continue
		}
		first[m.ID] = cmp.Or(first[m.ID], m.Container)

		why := m.Trouble()
		if m.crashedSince(ctx, first[m.ID]) {
			why = "exited, and the engine restarts it"
		}
		if m.State == docker.Running && m.Health == docker.Unhealthy {
			why += services.QuoteHealthCheck(ctx, m.engine, m.ID) + "; if the image's check is meant for the web role, give this role its own healthcheck"
		}
		if why != "" {
			return fmt.Errorf("the %s %s %s%s", m.Kind(), m, why, services.LastWords(ctx, m.engine, m.ID))
		}
	}
	return nil
}

// crashedSince reports whether it has been restarted for another reason than an occasional clean exit.
func (m member) crashedSince(ctx context.Context, was *docker.Container) bool {
	restarts := m.Restarts - was.Restarts
	switch {
	case m.State == docker.Restarting:
		return !m.Recycles()
	case restarts <= 0:
		return false
	case m.Started.Sub(was.Started) < time.Duration(restarts)*exits.ShortestLife:
		return true
	}

	codes, err := m.engine.ExitCodes(ctx, m.ID, was.Started, m.Started)
	return err != nil || slices.ContainsFunc(codes, func(code int) bool { return code != 0 })
}

// CheckIdleRoles blocks a plan that would remove an idle colour's workers or singletons while they run.
// excused may be nil.
func CheckIdleRoles(st deployed.Service, idle *deployed.ColourState, excused func(engine string, r deployed.Role) bool) (found services.Findings) {
	for _, p := range idle.Engines {
		for _, r := range p.Roles {
			if r.Kind().Lasts() && r.Active() && (excused == nil || !excused(p.Engine, r)) {
				found.Add("role/working", actions.Block, p.Engine+"/"+r.Name, "is still running, although %s is live: first resume or roll back the run that was switching it, or run: %s", st.Live, deployed.SettleRoles(st.Service))
			}
		}
	}
	return found
}
