package swap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/running/runner"
	"ringside/actions/services"
	"ringside/actions/services/workers"
	"ringside/backends/base/retry"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// workerTrial is how long the workers of an unproven release must stay up.
const workerTrial = 2 * time.Second

// ender carries out an Ending.
type ender struct {
	Ending
	env     *actions.Env
	world   services.World
	service fleet.Service
}

// Step returns the ending as one step. A rollback of the deploy does not undo it.
func (e Ending) Step(env *actions.Env, w services.World, s fleet.Service) actions.Step {
	name := "end the unfinished swap, with " + labelled(e.Move.To, e.Move.Will) + " live"
	step := services.Repeatable(s, services.StepEndUnfinished, name, ender{e, env, w, s}.run)
	if e.MovesUsers() {
		step.Effects = []actions.Effect{{Verb: actions.SendsUsers, Target: s.Target()}}
	}
	for _, t := range e.Move.Adopted {
		step.Effects = append(step.Effects, actions.Effect{Verb: actions.TakesDown, Target: t, Manner: actions.WhileIdle})
	}
	return step
}

func (e ender) run(ctx context.Context, pr actions.Progress) error {
	st := services.Look(ctx, services.Without{World: e.world, Silent: e.Move.Silent}, e.service)
	if st.History.Release(e.Move.Run) != nil { // a resumed deploy has got further, and may have moved the users itself
		return nil
	}
	if err := e.checkAsPlanned(ctx, st); err != nil {
		return actions.NothingDone(err)
	}

	if err := e.moveUsers(ctx, pr); err != nil {
		return err
	}
	if err := e.moveWork(ctx, pr); err != nil {
		return err
	}
	if err := runner.RunNested(ctx, pr, e.listLastSteps()); err != nil {
		return err
	}
	e.recordResult(ctx, pr)
	return nil
}

// vouches reports whether the run relies on its own test of the release that stays.
func (e ender) vouches(ctx context.Context) bool {
	return (e.Kind == Accepts || e.IsAll) && !actions.IsOverridden(ctx)
}

// checkAsPlanned repeats the plan's tests, since it may have waited for a confirmation or a build.
func (e ender) checkAsPlanned(ctx context.Context, st deployed.Service) error {
	for _, engine := range st.Engines {
		if err := st.EngineErr(engine); err != nil {
			return err
		}
	}

	stays, _ := st.Colour(e.Move.To).Release()
	left, _ := st.Colour(e.Move.From).Release()
	usersHaveLeft := !e.MovesUsers() && st.LiveWhereRead() == e.Move.From
	if stays.Run != e.Move.Will.Run || left.Run > e.Move.Was.Run || usersHaveLeft {
		return actions.Stale(fmt.Errorf("another run has changed %s since this plan was made; deploy again", st.Name))
	}

	test := newColourTest(ctx, e.env, e.world, st)
	if e.Kind == GoesBack && (!mayRollBack(ctx, e.world, e.withUnprovenLive(st)) || !test.canTakeUsers(ctx, e.Move.To)) {
		return actions.Stale(fmt.Errorf("%s can no longer serve the users; deploy again", e.Move.To))
	}
	if e.vouches(ctx) {
		if fault, _ := test.testUnproven(ctx, e.Move.To); fault != "" {
			return e.describeFailure(errors.New(fault))
		}
	}
	return ctx.Err()
}

func (e ender) withUnprovenLive(st deployed.Service) services.Present {
	st.Live = e.Move.From
	return services.Present{Service: st}
}

func (e ender) describeFailure(fault error) error {
	return actions.Stale(advice.Errorf("live %s fails, so %s was not replaced: %w. Deploy again, or run: %s",
		labelled(e.Move.To, e.Move.Will), e.Move.From, fault, advice.Action("service.rollback", e.service.Target())))
}

func (e ender) moveUsers(ctx context.Context, pr actions.Progress) error {
	switches, err := Follow(e.env, e.world, e.service, e.Move.Proxies, e.Move.To)
	if err != nil {
		return err
	}
	if e.Move.Back {
		switches = append(e.Move.hook(e.service, "", fleet.BeforeRollback), switches...)
	}
	return runner.RunNested(ctx, pr, switches)
}

// moveWork fails only for a release that the run vouches for. Broken workers must not hold up their own fix.
func (e ender) moveWork(ctx context.Context, pr actions.Progress) error {
	if len(e.Move.Roles) == 0 {
		return nil
	}

	live := workers.Of(e.world, e.service, e.Move.To, e.Move.Will.Run)
	err := handOver(ctx, pr, live, e.Move.Was.Run)
	if !e.vouches(ctx) {
		if err != nil {
			pr.Log("warning: some workers were not switched: %v", err)
		}
		return ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("the workers were not switched; to deploy anyway, add --override: %w", err)
	}

	firstSeen := map[string]*docker.Container{}
	for began := time.Now(); time.Since(began) < min(workerTrial, e.Move.Verify); {
		if err := retry.Sleep(ctx, verifyPace); err != nil {
			return err
		}
		if err := live.Failing(ctx, firstSeen, false); err != nil && ctx.Err() == nil {
			e.recordOutcome(ctx, pr, record.Outcome{Release: e.Move.Will.Run, Failed: true}) // so the next deploy goes back
			return e.describeFailure(err)
		}
	}
	return nil
}

// listLastSteps returns what follows a swap's watch, as far as the deploy's own swap will not do it.
func (e ender) listLastSteps() (steps []actions.Step) {
	p := e.Move
	if e.IsAll && p.Stop != nil {
		m := &moving{World: e.world, s: e.service, p: p, proxies: e.world.Proxies(p.Service)}
		steps = append([]actions.Step{m.drainStep()}, p.stopSteps(e.world, e.service)...)
	}
	if p.Carries {
		steps = append(steps, CarryStep(e.world, e.service, services.StepCarryRest, p.Was.Run, p.Will.Run))
	}
	if e.IsAll && p.Hold > 0 {
		steps = append(steps, holdStep(e.env, e.service, p))
	}
	if e.IsAll || p.Back {
		steps = append(steps, p.hook(e.service, fleet.AfterSwap, fleet.AfterRollback)...)
	}
	return steps
}

// recordResult tells the engines and the verdict.
func (e ender) recordResult(ctx context.Context, pr actions.Progress) {
	line := "Ended an unfinished swap, with " + labelled(e.Move.To, e.Move.Will) + " live."
	switch {
	case e.Kind == Settles:
		return
	case e.Kind == Accepts, e.Kind == Finishes:
		e.recordOutcome(ctx, pr, record.Outcome{Release: e.Move.Will.Run})
	case e.Kind == GoesBack && e.Fault != "":
		e.recordOutcome(ctx, pr, record.Outcome{Release: e.Move.Was.Run, Failed: true})
		line = fmt.Sprintf("Rolled an unfinished swap back to %s first, because %s failed: %s.", labelled(e.Move.To, e.Move.Will), labelled(e.Move.From, e.Move.Was), e.Fault)
	}

	if e.IsAll {
		line += " It is the requested release, so nothing new was deployed."
	}
	pr.Note(actions.Notes{actions.NoteVerdict: {line}})
}

// recordOutcome stores the result of the test in place of the watch that the release has missed.
func (e ender) recordOutcome(ctx context.Context, pr actions.Progress, outcome record.Outcome) {
	outcome.Trial = record.Watch
	outcome.At = e.env.Now().UnixMilli()

	e.Move.amendRelease(ctx, pr, e.world, e.service, outcome.Release, func(h *record.History, r *record.Release) {
		own := outcome
		own.Run = max(e.Move.Run, r.SwappedBy) // this machine's clock may be behind
		h.Outcomes = slices.Insert(h.Outcomes, 0, own)
	})
}
