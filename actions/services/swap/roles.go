package swap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/workers"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// lasting returns the kinds of workers that a service has, in its configuration or on its engines.
func lasting(st deployed.Service) (out []fleet.RoleKind) {
	for _, kind := range []fleet.RoleKind{fleet.Worker, fleet.Singleton} {
		if st.Has(kind) || has(&st.Blue, kind) || has(&st.Green, kind) {
			out = append(out, kind)
		}
	}
	return out
}

// has reports whether a colour's release has a role of the given kind.
func has(c *deployed.ColourState, kind fleet.RoleKind) bool {
	return slices.ContainsFunc(c.Engines, func(p deployed.EngineColour) bool {
		recorded := p.Record != nil && slices.ContainsFunc(p.Record.Parts, func(part record.Part) bool { return part.Kind == kind })
		return recorded || slices.ContainsFunc(p.Current(), func(r deployed.Role) bool { return r.Kind() == kind })
	})
}

// judgeRoles adds the findings about the roles of both colours.
func judgeRoles(t *services.Findings, st services.Present, plan Params) {
	to, back := st.Colour(st.Live.Other()), plan.Back
	var lost []string
	expected := slices.Clone(to.Record().LeftOut)
	for _, p := range to.Engines {
		for _, part := range slices.Concat(p.Missing(), plan.Unrecorded[p.Engine]) {
			lost, expected = append(lost, part.Called()+" on "+p.Engine), append(expected, part.Role)
		}
	}
	if lost != nil {
		t.Add("role/recreated", actions.Note, st.Name, "recreates the containers that %s has lost: %s", to.Colour, human.Few(slices.Compact(lost), 4))
	}

	judgeUnlistedEngines(t, st, plan)
	if back && (st.Has(fleet.Job) || has(st.Colour(st.Live), fleet.Job)) {
		t.Add("job/stays", actions.Note, st.Name, "jobs are not undone: %s runs on the data that the jobs changed", to.Colour)
	}
	if len(st.Deaf) > 0 && slices.Contains(lasting(st.Service), fleet.Singleton) {
		t.Add("role/unread", actions.Warn, st.Name, "a singleton starts only after Ringside confirms that the old one has stopped, and %s does not answer", st.Deaf[0])
	}
	for _, role := range st.Roles {
		on := func(p deployed.EngineColour) bool {
			return p.Err != nil || slices.ContainsFunc(p.Current(), func(r deployed.Role) bool { return r.Called() == role.Name })
		}
		accounted := slices.Contains(expected, role.Name) || slices.ContainsFunc(to.Engines, on)
		if role.Kind.Lasts() && !to.Empty() && !accounted {
			level := actions.Warn
			if back { // a warning would make --yes ask for a reason
				level = actions.Note
			}
			t.Add("role/missing", level, st.Name, "no %s runs afterwards: the release in %s has no such container", role.Name, to.Colour)
		}
	}
	for _, p := range to.Engines {
		for _, r := range p.Current() {
			if !back && r.Kind() == fleet.Job && (r.State != docker.Exited || r.ExitCode != 0) {
				t.Add("job/unfinished", actions.Block, p.Engine+"/"+r.Name, "has not succeeded: it %s; deploy again", r.Trouble())
			}
		}
	}
}

// judgeUnlistedEngines names where the live release has workers that this configuration does not know.
// It is no warning, which would hold up a rollback.
func judgeUnlistedEngines(t *services.Findings, st services.Present, plan Params) {
	live := st.Colour(st.Live)
	for _, engine := range live.Record().Engines {
		if has(live, fleet.Worker) && !slices.Contains(st.Engines, engine) && !slices.Contains(plan.Without, engine) {
			f := actions.NewFinding("role/unlisted-engine", actions.Note, engine,
				fmt.Sprintf("keeps running the workers of %s, since this ringside.yaml does not list it for %s; stop them there", st.Live, st.Name))
			f.Leads = true
			*t = append(*t, f)
		}
	}
}

// shift makes the steps that move the work from one colour's workers and singletons to the
// other's. They follow the users: forward and back, users move first.
type shift struct {
	*moving
	missed error // why some of the work has not moved; used by one stage at a time
}

func (s *shift) from() workers.Workers {
	return workers.Of(s.World, s.s, s.p.From, s.p.Was.Run)
}

func (s *shift) to() workers.Workers {
	next := workers.Of(s.World, s.s, s.p.To, s.p.Will.Run)
	next.Unrecorded = s.p.Unrecorded
	return next
}

// free reports whether a failure must not stop the plan, or undo it.
func (s *shift) free() bool { return s.p.Back || len(s.p.Deaf) > 0 }

// anchor returns the step before the first switch. Steps are undone in reverse order, so its
// undo gives the work back once the users are back, and no slow worker is in their way.
func (s *shift) anchor() []actions.Step {
	if len(s.p.Roles) == 0 {
		return nil
	}
	var passed, undone bool // used by a single lane, so no race
	return []actions.Step{{
		Target: s.s.Target(), Key: services.StepRoles, Name: fmt.Sprintf("prepare to stop the workers of %s", s.p.From), Together: together, Timeout: services.GraceLimit,
		Done:   func(context.Context) (bool, error) { return passed, nil },
		Undone: func(context.Context) (bool, error) { return undone, nil },
		Do: func(ctx context.Context, pr actions.Progress) (err error) {
			if s.p.Headless && !s.p.Back { // it has had no gate
				s.p.recordSwap(ctx, pr, s.World, s.s)
			}
			if !s.free() {
				err = s.to().Recreate(ctx, pr)
			}
			passed = err == nil
			return actions.NothingDone(err)
		},
		Undo: func(ctx context.Context, pr actions.Progress) error {
			err := s.giveBack(ctx, pr)
			undone, s.missed = err == nil, err
			return err
		},
	}}
}

// giveBack moves the work to the old colour, unless the users could not return there.
func (s *shift) giveBack(ctx context.Context, pr actions.Progress) error {
	var stay, back bool
	for _, v := range livestate.ReadProxies(ctx, s.proxies) {
		stay, back = stay || v != nil && v.Live == s.p.To, back || v != nil && v.Live == s.p.From
	}
	if stay && !back {
		return errors.Join(fmt.Errorf("the workers stay on %s, where the users are", s.p.To), handOver(ctx, pr, s.to(), s.p.Was.Run))
	}
	old := s.from()
	if s.p.Headless && s.p.Was.Run != "" {
		if n, unread := old.Count(ctx); n == 0 && unread == nil {
			return fmt.Errorf("the workers stay on %s, because the containers of %s are gone", s.p.To, labelled(s.p.From, s.p.Was))
		}
	}
	return handOver(ctx, pr, old, s.p.Will.Run)
}

// handOver leaves all the work with one release.
func handOver(ctx context.Context, pr actions.Progress, to workers.Workers, fromRun string) error {
	return errors.Join(to.Start(ctx, pr, fleet.Worker, fromRun), to.StopOthers(ctx, pr, fleet.Singleton),
		to.Start(ctx, pr, fleet.Singleton, fromRun), to.StopOthers(ctx, pr, fleet.Worker))
}

// begin returns the steps between the last switch and the watch.
func (s *shift) begin() []actions.Step {
	start := func(kind fleet.RoleKind) func(context.Context, actions.Progress) error {
		return func(ctx context.Context, pr actions.Progress) error { return s.to().Start(ctx, pr, kind, s.p.Was.Run) }
	}
	steps := slices.Concat(
		s.step(fleet.Worker, services.StepStartWorkers, "start the workers of "+string(s.p.To), start(fleet.Worker)),
		s.stop(fleet.Singleton, services.StepStopSingletons),
		s.step(fleet.Singleton, services.StepStartSingletons, "start the singletons of "+string(s.p.To), start(fleet.Singleton)))
	if s.p.recreatesLate() {
		steps = slices.Insert(steps, 0, s.attempt(services.StepRecreateWeb, "recreate the web containers of "+string(s.p.To), s.to().RecreateWeb))
	}
	if s.hurries() {
		steps = append(steps, s.stop(fleet.Worker, services.StepStopWorkers)...)
	}
	for i := range steps {
		if !s.p.Back {
			steps[i].Together = together
		}
	}
	return steps
}

// hurries reports whether the old workers can do harm, and so stop before the watch. Otherwise
// their grace period would leave the new colour's users unwatched.
func (s *shift) hurries() bool { return s.p.Back || s.p.Contract }

// end returns the steps after the watch.
func (s *shift) end() []actions.Step {
	if s.hurries() {
		return nil
	}
	return s.stop(fleet.Worker, services.StepStopWorkers)
}

func (s *shift) stop(kind fleet.RoleKind, key string) []actions.Step {
	steps := s.step(kind, key, fmt.Sprintf("stop the %ss of %s", kind, s.p.From), func(ctx context.Context, pr actions.Progress) error {
		return s.to().StopOthers(ctx, pr, kind)
	})
	for i := range steps {
		for _, t := range s.p.Adopted {
			steps[i].Effects = append(steps[i].Effects, actions.Effect{Verb: actions.TakesDown, Target: t, Manner: actions.WhileIdle})
		}
	}
	return steps
}

// step returns a step that anchor undoes, or none if the service has no role of that kind.
func (s *shift) step(kind fleet.RoleKind, key, name string, do func(context.Context, actions.Progress) error) []actions.Step {
	if !slices.Contains(s.p.Roles, kind) {
		return nil
	}
	return []actions.Step{s.attempt(key, name, do)}
}

// attempt returns a step whose failure is left to verdict, if it must not stop the plan.
func (s *shift) attempt(key, name string, do func(context.Context, actions.Progress) error) actions.Step {
	var wasTried bool
	var missedBefore error
	return services.Repeatable(s.s, key, name, func(ctx context.Context, pr actions.Progress) error {
		if wasTried { // a lost connection has cut that attempt short
			s.missed = missedBefore
		}
		wasTried = true
		missedBefore = s.missed

		err := do(ctx, pr)
		if err == nil || !s.free() {
			return err
		}

		if s.missed == nil {
			s.missed = err
		} else if !strings.Contains(s.missed.Error(), err.Error()) {
			s.missed = fmt.Errorf("%w; %w", s.missed, err)
		}
		return actions.LeftOut(err)
	})
}

// verdict returns the step that fails a plan which had to leave work behind, so that it can be
// resumed.
func (s *shift) verdict() []actions.Step {
	if len(s.p.Roles) == 0 && !s.p.recreatesLate() || !s.free() {
		return nil
	}
	return []actions.Step{services.Check(actions.Step{Target: s.s.Target(), Key: services.StepRolesVerdict, Name: fmt.Sprintf("check that the work has moved to %s", s.p.To)},
		func(ctx context.Context, _ actions.Progress) error {
			if s.missed == nil {
				s.missed = s.to().Failing(ctx, map[string]*docker.Container{}, false)
			}
			if s.missed != nil {
				return fmt.Errorf("%s is live, but some workers were not switched; resume the run once this is fixed: %w", s.p.To, s.missed)
			}
			return nil
		})}
}
