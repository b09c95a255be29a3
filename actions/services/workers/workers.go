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
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/crashloop"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// roleLimit is the timeout for one request about a worker or singleton.
const roleLimit = 30 * time.Second

// Workers are the workers and singletons of one release. Its methods go by what the engines show
// when they are called, so they can be repeated from any state.
type Workers struct {
	world   services.World
	service fleet.Service
	colour  fleet.Colour
	run     string

	Unrecorded map[string][]record.Part // see FindUnrecorded
}

// Of returns the workers and singletons of a colour. run names its release, for engines
// on which no web container shows it; it may be "".
func Of(w services.World, s fleet.Service, c fleet.Colour, run string) Workers {
	return Workers{world: w, service: s, colour: c, run: run}
}

// member is a worker or singleton of any release.
type member struct {
	deployed.Role
	engine      *docker.Engine
	isOfRelease bool
	stopping    bool // it still runs, but was asked to stop
	standsIn    bool // it is not ours, but the release has no container for its role
}

func (m member) String() string { return m.engine.Spec().Name + "/" + m.Name }

// staysStopped reports whether it is stopped, and stays so when its engine restarts.
func (m member) staysStopped() bool { return !m.Active() && m.Known && m.Policy == docker.NoRestart }

// livePolicy returns its restart policy while its colour is live.
func (m member) livePolicy() string {
	return cmp.Or(m.Labels[fleet.LabelRoleRestart], docker.NoRestart)
}

// read returns the service's workers and singletons, and the parts that the release has lost. unread
// is about the engines that did not answer.
func (w Workers) read(ctx context.Context, limit time.Duration) (all []member, lost []lostPart, unread error) {
	st := services.LookWithin(ctx, services.WithoutProxies(w.world), w.service, limit)
	for _, name := range w.service.Engines {
		e, ok := w.world.Engine(name)
		if err := st.EngineErr(name); err != nil || !ok {
			unread = errors.Join(unread, err)
			continue
		}

		own, _ := st.Colour(w.colour).On(name)
		other, _ := st.Colour(w.colour.Other()).On(name)
		run := w.runOn(own)
		containers := slices.Concat(own.Web(), own.Others, other.Web())
		for _, r := range slices.Concat(own.Roles, other.Roles) {
			containers = append(containers, r.Container)
			if !r.Kind().Lasts() {
				continue
			}
			m := member{Role: r, engine: e, isOfRelease: r.Run() == run && r.Colour() == w.colour && !own.Behind}
			disarmed := m.Policy == docker.NoRestart && m.livePolicy() != docker.NoRestart
			wasAskedToStop := disarmed || own.History.Stopping[m.ID].Equal(m.Started)
			m.stopping = m.Active() && m.Known && wasAskedToStop
			all = append(all, m)
		}

		release := w.recordOn(own, run)
		for _, part := range release.Lacking(containers) {
			lost = append(lost, lostPart{part, release, e, containers, own.History})
		}
	}

	markStandIns(all, lost, st.Colour(w.colour).Record().LeftOut)
	return all, lost, unread
}

// markStandIns finds the members that do the work of a role which the release has lost, or was deployed without.
func markStandIns(all []member, lost []lostPart, leftOut []string) {
	vacant := slices.Clone(leftOut)
	for _, part := range lost {
		vacant = append(vacant, part.Role)
	}
	for i, m := range all {
		staffed := slices.ContainsFunc(all, func(o member) bool { return o.isOfRelease && o.Called() == m.Called() })
		all[i].standsIn = !staffed && slices.Contains(vacant, m.Called())
	}
}

// runOn returns the run that deployed the release to an engine.
func (w Workers) runOn(own deployed.EngineColour) string {
	lead := own.Lead()
	adoption := own.History.Adoption
	hasRunningWeb := lead != nil && !own.Headless && lead.State == docker.Running
	switch {
	case hasRunningWeb, lead != nil && w.run == "":
		return lead.Labels[fleet.LabelRun]
	case w.run == "" && adoption != nil: // a project whose web container was not adopted
		return adoption.Run
	}
	return w.run
}

// recordOn returns what the release should have on an engine.
func (w Workers) recordOn(own deployed.EngineColour, run string) (release record.Release) {
	recorded := own.History.Release(run)
	lead := own.Lead()
	isRecorded := recorded != nil && recorded.Colour == w.colour
	switch {
	case own.Behind:
		return release
	case isRecorded && (recorded.Kept || lead != nil):
		release = *recorded
	case lead != nil:
		release = services.RecordOf(deployed.ReleaseOf(lead), w.colour)
	}

	for _, part := range w.Unrecorded[own.Engine] {
		if !release.Has(part.Name) {
			release.Parts = append(slices.Clip(release.Parts), part)
		}
	}
	return release
}

// recreateAndRead is like read, but first recreates the lost parts of some kinds. failed names those that it could not.
func (w Workers) recreateAndRead(ctx context.Context, pr actions.Progress, kinds ...fleet.RoleKind) (all []member, failed, unread error) {
	all, lost, unread := w.read(ctx, services.ReadLimit)
	lost = slices.DeleteFunc(lost, func(l lostPart) bool { return !slices.Contains(kinds, l.Kind) })
	for _, part := range lost {
		if err := part.recreate(ctx, pr, w.service); err != nil {
			failed = errors.Join(failed, fmt.Errorf("cannot recreate %s: %w", part, err))
		} else {
			pr.Log("recreated %s", part)
		}
	}

	if len(lost) > 0 {
		all, _, unread = w.read(ctx, services.ReadLimit)
	}
	return all, failed, unread
}

// Recreate recreates the release's lost workers and singletons, without starting them.
func (w Workers) Recreate(ctx context.Context, pr actions.Progress) error {
	_, failed, unread := w.recreateAndRead(ctx, pr, fleet.Worker, fleet.Singleton)
	return errors.Join(unread, failed)
}

// RecreateWeb recreates and starts the release's lost web containers.
func (w Workers) RecreateWeb(ctx context.Context, pr actions.Progress) error {
	_, failed, _ := w.recreateAndRead(ctx, pr, "")

	st := services.LookWithin(ctx, services.WithoutProxies(w.world), w.service, services.ReadLimit)
	for _, place := range st.Colour(w.colour).Engines {
		for _, c := range place.Web() {
			if e, ok := w.world.Engine(place.Engine); ok && c.State == docker.Created && c.Labels[fleet.LabelRun] == w.run {
				err := e.Start(ctx, c.ID)
				if err == nil {
					err = services.AwaitHealthy(ctx, e, c.Name, w.service.Gate.Within)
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
func (w Workers) Count(ctx context.Context) (n int, unread error) {
	all, lost, unread := w.read(ctx, services.ReadLimit)
	return len(lost) + len(slices.DeleteFunc(all, func(m member) bool { return !m.isOfRelease })), unread
}

// Start starts the release's containers of one kind. left is the run that deployed the release
// that is being left.
func (w Workers) Start(ctx context.Context, pr actions.Progress, kind fleet.RoleKind, left string) error {
	all, failed, unread := w.recreateAndRead(ctx, pr, kind)
	return errors.Join(unread, failed, onEach(all, func(m member) error {
		policy := m.livePolicy()
		works := m.State == docker.Running && m.Policy == policy && !m.stopping
		if !m.isOfRelease || m.Kind() != kind || works {
			return nil
		}

		if m.stopping {
			pr.Log("%s was asked to stop; it starts again once it has finished", m)
			if err := Halt(ctx, m.engine, m.ID); err != nil {
				return err
			}
		}

		startsSingleton := kind == fleet.Singleton && (!m.Active() || m.stopping)
		if err := checkOnlySingleton(m, all, left, unread != nil); startsSingleton && err != nil {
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

// checkOnlySingleton returns nil if it is proven that no singleton of another release runs. If an engine is
// silent, the proof is the stopped singleton of the release that is being left: it started only
// when it was alone itself.
func checkOnlySingleton(m member, all []member, left string, silent bool) error {
	for _, o := range all {
		if o.Kind() != fleet.Singleton || o.isOfRelease || o.standsIn {
			continue
		}
		if !o.staysStopped() {
			return fmt.Errorf("%s has not stopped", o)
		}

		isPredecessor := o.Called() == m.Called() && o.Run() == left
		ranLast := !o.Started.IsZero() && !o.Started.Before(m.Started)
		if isPredecessor && ranLast {
			silent = false
		}
	}
	if silent {
		return errors.New("the old one may still run on an engine that does not answer")
	}
	return nil
}

// StopOthers stops the containers of one kind that belong to any other release. It leaves those
// whose work nothing could take over.
func (w Workers) StopOthers(ctx context.Context, pr actions.Progress, kind fleet.RoleKind) error {
	all, _, unread := w.recreateAndRead(ctx, pr, kind) // Start reports what cannot be recreated
	all = slices.DeleteFunc(all, func(m member) bool { return m.isOfRelease || m.Kind() != kind || m.staysStopped() })
	for _, m := range all {
		if m.standsIn {
			pr.Log("%s keeps running: %s has no %s", m, w.colour, m.Called())
		}
	}

	all = slices.DeleteFunc(all, func(m member) bool { return m.standsIn })
	for _, engine := range w.service.Engines {
		if err := w.recordBeforeStop(ctx, engine, all); err != nil {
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
func (w Workers) recordBeforeStop(ctx context.Context, engine string, members []member) error {
	var e *docker.Engine
	stopping := map[string]time.Time{}
	for _, m := range members {
		needsRecord := m.livePolicy() == docker.NoRestart || m.Labels[docker.LabelRecord] == ""
		if m.engine.Spec().Name == engine && needsRecord {
			e = m.engine
			stopping[m.ID] = m.Started
		}
	}
	if e == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, roleLimit)
	defer cancel()
	has, err := services.Holdings(ctx, w.world, engine, w.service.Name)
	if err != nil {
		return err
	}

	for _, c := range has.Containers {
		if services.IsActive(c) && has.History.Stopping[c.ID].Equal(c.Started) {
			stopping[c.ID] = c.Started
		}
	}

	captured, err := services.Capture(ctx, e, w.service, has)
	return errors.Join(err, services.Amend(ctx, e, w.service.Name, func(h *record.History) {
		addCaptured(h, captured)
		h.Stopping = stopping
	}))
}

// addCaptured also corrects a release's image, if Compose has replaced its web container since the adoption.
func addCaptured(h *record.History, captured record.History) {
	*h = record.Merge(*h, captured)
	for _, r := range captured.Releases {
		if slices.ContainsFunc(r.Parts, func(p record.Part) bool { return p.Role == "" }) {
			known := h.Release(r.Run)
			known.Image = r.Image
			known.Version = r.Version
			known.Digest = r.Digest
		}
	}
}

// Failing returns an error if one of the release's containers is gone, has crashed or is unhealthy.
// first holds each container as the first call saw it. An engine that does not answer is no failure,
// and with partial, neither is a singleton that it kept from starting.
func (w Workers) Failing(ctx context.Context, first map[string]*docker.Container, partial bool) error {
	all, lost, _ := w.read(ctx, livestate.AnswerLimit)
	if i := slices.IndexFunc(lost, func(l lostPart) bool { return l.Kind.Lasts() }); i >= 0 {
		return fmt.Errorf("%s has no container", lost[i])
	}

	for _, m := range all {
		couldNotStart := partial && m.Kind() == fleet.Singleton && m.staysStopped()
		if !m.isOfRelease || !m.Known || couldNotStart {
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
	case m.Started.Sub(was.Started) < time.Duration(restarts)*crashloop.ShortestLife:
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
			isWorking := r.Kind().Lasts() && r.Active()
			if isWorking && (excused == nil || !excused(p.Engine, r)) {
				found.Add("role/working", actions.Block, p.Engine+"/"+r.Name, "is still running, although %s is live: if that release works, run: %s; otherwise run: %s",
					st.Live, deployed.SettleRoles(st.Service), advice.Action("service.rollback", st.Target()))
			}
		}
	}
	return found
}
