package swap

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/running/runner"
	"ringside/actions/running/verdict"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// oldContainer is a web container that stops once its users have left.
type oldContainer struct {
	fleet.Target
	Policy string `json:"policy"`
}

// NoteOverlap says what becomes of the colour that users leave, unless the plan stops it.
func (p Params) NoteOverlap(t *services.Findings, s deployed.Service) {
	isUnread := slices.ContainsFunc(s.Colour(p.From).Engines, func(at deployed.EngineColour) bool { return at.Err != nil })
	mayRun := len(p.Keep) > 0 || isUnread
	if mayRun && s.Machines != nil {
		t.Lead("hold/both-run", s.Name, "the machines of %s keep running until it is retired, so their timers run too", p.From)
	} else if mayRun && !s.StopOld {
		t.Add("hold/both-run", actions.Note, s.Name, "two releases run until %s is retired, so their timers run twice; set stop_old: true to stop it after the watch", p.From)
	}
}

// stopSteps come after the drain. The undo of each starts its container again, before users return to it.
func (p Params) stopSteps(w services.World, s fleet.Service) (steps []actions.Step) {
	for _, old := range p.Stop {
		e, ok := w.Engine(old.Scope)
		if !ok {
			continue
		}

		drained := s
		drained.Drain = 0
		step := services.Stop(w, e, drained, p.From, old.Target, old.Policy, "stop "+old.String()+" (stop_old)")
		step.Requires = append(step.Requires, p.requireNoRoute(w, s))

		start := step.Undo
		wait := answerWait{world: services.Without{World: w, Silent: p.Silent}, service: s, colour: p.From}
		wait.isPartial = len(steps) > 0 // the containers of the earlier steps start later
		step.Undo = func(ctx context.Context, pr actions.Progress) error {
			if err := start(ctx, pr); err != nil {
				return err
			}
			return wait.run(ctx, pr)
		}
		steps = append(steps, step)
	}
	return steps
}

// requireNoRoute leaves the old colour running while any proxy may lead to it, now or after a reload.
func (p Params) requireNoRoute(w services.World, s fleet.Service) actions.Precondition {
	return actions.Precondition{Text: "no proxy leads to " + string(p.From), Holds: func(ctx context.Context) error {
		if name := p.findProxyToOldColour(ctx, w, s); name != "" {
			return actions.LeftOut(fmt.Errorf("%s may still send users to it", name))
		}
		return ctx.Err()
	}}
}

// findProxyToOldColour returns the name of a proxy that may lead to the old colour, or "".
func (p Params) findProxyToOldColour(ctx context.Context, w services.World, s fleet.Service) string {
	if len(p.Silent) > 0 {
		return p.Silent[0]
	}

	proxies := w.Proxies(s.Name)
	for i, v := range livestate.ReadRoutes(ctx, proxies) {
		if ctx.Err() == nil && (v == nil || !v.Only(p.From.Other())) {
			return proxies[i].Spec().Name
		}
	}
	return ""
}

// AddEnding gives a plan that moves users its last test. With stop_old, the plan then ends with one running
// colour, also if its users never move or go back. Without, see StopFailedRelease.
func (p Params) AddEnding(plan *actions.Plan, env *actions.Env, w services.World, s fleet.Service) {
	p.addLastTest(plan, w, s)
	switch {
	case s.StopOld:
		p.stopNewColourIf(plan, env, w, s, func(context.Context) bool { return true })
	case p.Back:
		p.reportUsersAfterFailure(plan, w, s)
	default:
		p.StopFailedRelease(plan, env, w, s)
	}
}

// StopFailedRelease makes a plan stop the new colour if its release fails the gate, a canary or the watch.
func (p Params) StopFailedRelease(plan *actions.Plan, env *actions.Env, w services.World, s fleet.Service) {
	p.stopNewColourIf(plan, env, w, s, func(ctx context.Context) bool {
		failure := services.HistoryIn(services.Runs(ctx, env, s), s).Failure(p.Will.Run, "")
		return failure != nil && failure.Trial != record.Rollback
	})
}

// hasTwoReleases is false for a first release, and for a service without users.
func (p Params) hasTwoReleases() bool { return !p.Headless && p.Was != (deployed.Release{}) }

func (p Params) reportUsersAfterFailure(plan *actions.Plan, w services.World, s fleet.Service) {
	if p.hasTwoReleases() {
		plan.AddAfterFailure(func(ctx context.Context, pr actions.Progress) string { return p.reportUsers(ctx, pr, w, s) })
	}
}

// describeUnwantedMachines returns "" unless a retire would delete this very group. A later run may have replaced it,
// or given it users.
func (p Params) describeUnwantedMachines(ctx context.Context, w services.World, s fleet.Service) string {
	st := services.Look(ctx, w, s)
	if group := st.Colour(p.To).Group(); group == nil || group.Run != p.Will.Run || st.Live != p.From {
		return ""
	}
	return fmt.Sprintf("The machines of %s keep running, with their timers. To delete them, run: %s", p.To, advice.Action("service.retire", s.Target()))
}

// stopNewColourIf asks isUnwanted once the plan has ended early. The users' colour is tested after that.
func (p Params) stopNewColourIf(plan *actions.Plan, env *actions.Env, w services.World, s fleet.Service, isUnwanted func(context.Context) bool) {
	if !p.hasTwoReleases() {
		return
	}
	plan.AddAfterFailure(func(ctx context.Context, pr actions.Progress) string {
		if !isUnwanted(ctx) {
			return ""
		}
		if s.Machines != nil {
			return p.describeUnwantedMachines(ctx, w, s)
		}
		if p.doubtsOldColour(ctx, env, s) {
			return fmt.Sprintf("Ringside left %s running, since %s may not serve users.", p.To, p.From)
		}
		return p.stopNewColour(ctx, pr, w, s)
	})
	p.reportUsersAfterFailure(plan, w, s)

	gateAt := slices.IndexFunc(plan.Steps, func(st actions.Step) bool { return st.Key == services.StepGate || st.Key == services.StepUp })
	if gateAt < 0 || p.Wakes {
		return
	}
	test := plan.Steps[gateAt].Do
	plan.Steps[gateAt].Timeout += wakeLimit(s) + services.LongestStartPeriod
	plan.Steps[gateAt].Do = func(ctx context.Context, pr actions.Progress) error {
		if plan.Continues() { // an earlier execution may have stopped it
			if err := p.wakeIfAsleep(ctx, pr, w, s); err != nil {
				pr.Log("cannot start %s again: %v", p.To, err)
			}
		}
		return test(ctx, pr)
	}
}

// doubtsOldColour reports whether this run has taken users back to a release whose pages may hang.
func (p Params) doubtsOldColour(ctx context.Context, env *actions.Env, s fleet.Service) bool {
	return slices.ContainsFunc(services.Runs(ctx, env, s), func(r actions.RunRecord) bool {
		return r.ID == p.Run && verdict.DoubtsRelease(&r, p.Was.Name())
	})
}

// stopCanaryStep ends an abort with stop_old. It is for a canary whose run has died: a live one stops its own.
func stopCanaryStep(env *actions.Env, w services.World, s fleet.Service, canary fleet.Colour) actions.Step {
	stop := func(ctx context.Context, pr actions.Progress) error {
		if holder, err := lock.FindHolder(ctx, env, w, s); err != nil || holder != "" {
			pr.Log("left to the run that has the service")
			return nil
		}

		st := services.Look(ctx, services.WithoutProxies(w), s)
		p := Params{From: canary.Other(), To: canary, Drain: s.Drain}
		p.Will, _ = st.Colour(canary).Release()
		p.Run = p.Will.Run
		if line := p.stopNewColour(ctx, pr, w, s); line != "" {
			pr.Note(actions.Notes{actions.NoteVerdict: {line}})
		}
		return nil
	}

	step := services.Repeatable(s, "stop-canary", "stop "+string(canary)+" (stop_old)", stop)
	step.Stage = 2
	return step
}

// stopNewColour leaves the colour running unless the users' colour works, and no proxy can lead to the new one.
func (p Params) stopNewColour(ctx context.Context, pr actions.Progress, w services.World, s fleet.Service) (line string) {
	looking, cancel := context.WithTimeout(ctx, pageLimit)
	defer cancel()
	leadsElsewhere := func(v *traffic.View) bool { return v == nil || !v.Only(p.From) }
	if slices.ContainsFunc(livestate.ReadRoutes(looking, w.Proxies(s.Name)), leadsElsewhere) {
		return ""
	}

	st := services.Look(ctx, services.Without{World: w, Silent: p.Proxies, Deaf: p.Deaf}, s)
	back := Params{From: p.To}
	for _, place := range st.Colour(p.To).Engines {
		for _, c := range place.Web() {
			isOfRun := c.Labels[fleet.LabelRun] == p.Will.Run || c.Labels[fleet.LabelRun] == p.Run
			if isOfRun && services.IsActive(c) {
				back.Stop = append(back.Stop, oldContainer{services.ContainerTarget(s, place.Engine, c.ID, c.Name), c.Policy})
			}
		}
	}
	if back.Stop == nil {
		return ""
	}
	if !p.servesAgain(ctx, w, s, p.From) {
		return fmt.Sprintf("Ringside left %s running, since %s does not serve users.", p.To, p.From)
	}

	err := services.Drain(ctx, pr, w.Proxies(s.Name), p.To, p.Drain)
	if err == nil {
		err = runner.RunNested(ctx, pr, back.stopSteps(w, s))
	}
	if err != nil {
		return fmt.Sprintf("Ringside could not stop %s: %v.", p.To, err)
	}
	return fmt.Sprintf("Ringside stopped %s.", p.To)
}

// hasCopies reports whether a web container writes to a copy of a relative directory.
func hasCopies(st deployed.Service) bool {
	return slices.ContainsFunc(slices.Concat(st.Blue.Engines, st.Green.Engines), func(p deployed.EngineColour) bool {
		return p.Container != nil && p.Container.Labels[services.LabelCopies] != ""
	})
}

// CarryStep gives one release's web containers the files that another's have added to their copies.
func CarryStep(w services.World, s fleet.Service, key, from, to string) actions.Step {
	step := services.Repeatable(s, key, "carry over what was written to copied directories", func(ctx context.Context, _ actions.Progress) error {
		return carry(ctx, w, s, from, to)
	})
	step.Timeout = time.Hour
	return step
}

func carry(ctx context.Context, w services.World, s fleet.Service, from, to string) error {
	for _, engine := range s.Engines {
		has, err := services.Holdings(ctx, w, engine, s.Name)
		if err != nil {
			return err
		}
		webOf := func(run string) []*docker.Container {
			return slices.DeleteFunc(slices.Clone(has.Containers), func(c *docker.Container) bool {
				return c.Labels[fleet.LabelRun] != run || c.Labels[fleet.LabelColour] == ""
			})
		}

		e, _ := w.Engine(engine)
		for _, source := range webOf(from) {
			for _, target := range webOf(to) {
				if err := services.CarryWritten(ctx, e, source, target); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// carryBack returns a step before the switch, whose undo keeps what users wrote while they had the new colour.
func (p Params) carryBack(w services.World, s fleet.Service) []actions.Step {
	if !p.Carries {
		return nil
	}

	back := CarryStep(w, s, "", p.Will.Run, p.Was.Run)
	step := services.Repeatable(s, services.StepCarry+"-back", "prepare to carry written files back", func(context.Context, actions.Progress) error { return nil })
	step.Together = together
	step.Undo = back.Do
	step.Undone = back.Done
	return []actions.Step{step}
}
