package swap

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/running/runner"
	"ringside/actions/services"
	"ringside/actions/services/workers"
	"ringside/backends/base/network"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// ender carries out an Ending. After a lost connection, its run is called again.
type ender struct {
	Ending
	env     *actions.Env
	world   services.World
	service fleet.Service

	hookBefore, hookAfter []actions.Step // each knows whether it has run
	hasPassed             bool           // the unproven release has passed its watch
	watched               []string       // what that watch adds to the verdict
	wayBack               *ender         // set once it has failed, and users go back
}

func newEnder(e Ending, env *actions.Env, w services.World, s fleet.Service) *ender {
	x := &ender{Ending: e, env: env, world: w, service: s}
	if e.Move.Back {
		x.hookBefore = e.Move.hook(s, "", fleet.BeforeRollback)
	}
	if e.IsAll || e.Move.Back {
		x.hookAfter = e.Move.hook(s, fleet.AfterSwap, fleet.AfterRollback)
	}
	return x
}

// Step returns the ending as one step. A rollback of the deploy does not undo it.
func (e Ending) Step(env *actions.Env, w services.World, s fleet.Service) actions.Step {
	name := "end the unfinished swap, with " + labelled(e.Move.To, e.Move.Will) + " live"
	step := services.Repeatable(s, services.StepEndUnfinished, name, newEnder(e, env, w, s).run)
	if e.MovesUsers() || (e.Kind == Accepts && e.MayGoBack) {
		step.Effects = []actions.Effect{{Verb: actions.SendsUsers, Target: s.Target()}}
	}
	declareStartOrStop(&step, e.Move.Web)
	for _, old := range e.Move.Stop {
		declareStartOrStop(&step, []fleet.Target{old.Target})
	}
	for _, t := range e.Move.Adopted {
		step.Effects = append(step.Effects, actions.Effect{Verb: actions.TakesDown, Target: t, Manner: actions.WhileIdle})
	}
	return step
}

func (e *ender) run(ctx context.Context, pr actions.Progress) error {
	if e.wayBack != nil {
		return e.goBack(ctx, pr)
	}

	st := e.look(ctx)
	if st.History.Release(e.Move.Run) != nil { // a resumed deploy has got further, and may have moved the users itself
		return nil
	}
	if err := e.checkAsPlanned(ctx, st); err != nil {
		return actions.NothingDone(err)
	}

	if err := e.moveUsersAndWork(ctx, pr); err != nil {
		return err
	}
	if e.Kind == Accepts && !e.hasPassed {
		if fault := e.watch(ctx, pr, st); fault != nil {
			return e.handleFault(ctx, pr, fault)
		}
		e.hasPassed = true
	}
	e.endMissedSwitches(ctx, pr)
	if err := e.runLastSteps(ctx, pr); err != nil {
		return err
	}
	e.recordResult(ctx, pr)
	return nil
}

func (e *ender) look(ctx context.Context) deployed.Service {
	return services.Look(ctx, services.Without{World: e.world, Silent: e.Move.Silent}, e.service)
}

// watch is the ordinary watch of a swap. That knows the home page only from before the switch, so the colours'
// pages are compared first.
func (e *ender) watch(ctx context.Context, pr actions.Progress, st deployed.Service) error {
	if fault, _ := newColourTest(ctx, e.env, e.world, st).testUnproven(ctx, e.Move.To); fault != "" {
		return errors.New(fault)
	}

	reachable := services.Without{World: e.world, Silent: e.Move.Silent}
	v := &verifying{World: e.world, s: e.service, p: e.Move, there: func() []*traffic.Proxy { return reachable.Proxies(e.service.Name) }}
	v.hasRecordedUsers = true // by the run that moved them
	if err := v.watch(ctx, pr); err != nil {
		return err
	}
	e.watched = v.verdictLines
	return nil
}

// handleFault records a failed watch, and takes users back if the old release can have them. It returns nil if
// the deploy can go on as planned.
func (e *ender) handleFault(ctx context.Context, pr actions.Progress, fault error) error {
	if ctx.Err() != nil || errors.As(fault, new(services.InconclusiveError)) || network.WasLost(ctx) {
		return fault
	}
	e.recordOutcome(ctx, pr, record.Outcome{Release: e.Move.Will.Run, Failed: true})

	st := services.Present{Service: e.look(ctx), Silent: e.Move.Silent}
	st.Live = e.Move.To
	hasWayBack := mayRollBack(ctx, e.world, st) && newColourTest(ctx, e.env, e.world, st.Service).canTakeUsers(ctx, e.Move.From)
	switch {
	case hasWayBack && e.MayGoBack:
		back := Ending{Kind: GoesBack, Fault: fault.Error()}
		back.planMove(e.env, st, e.Move.Run)
		e.wayBack = newEnder(back, e.env, e.world, e.service)
		return e.goBack(ctx, pr)
	case hasWayBack, network.WasLost(ctx):
		return e.describeFailure(fault)
	}

	e.endMissedSwitches(ctx, pr)
	if e.IsAll {
		return actions.Stale(fmt.Errorf("NOT ROLLED BACK: %s is failing and stays live, because %s cannot take over; deploy a fix: %w", e.Move.To, labelled(e.Move.From, e.Move.Was), fault))
	}

	line := fmt.Sprintf("The unfinished release %s failed its watch, and stayed live because %s could not take over: %v.", labelled(e.Move.To, e.Move.Will), e.Move.From, fault)
	pr.Note(actions.Notes{actions.NoteVerdict: {line}})
	return e.carryFiles(ctx, pr)
}

// goBack always fails: the rest of the plan was made for the other colour.
func (e *ender) goBack(ctx context.Context, pr actions.Progress) error {
	back := e.wayBack
	if err := back.moveUsersAndWork(ctx, pr); err != nil {
		return err
	}
	back.endMissedSwitches(ctx, pr)
	if err := back.runLastSteps(ctx, pr); err != nil {
		return err
	}

	what := back.Fault
	if fault := back.Move.testAsUser(ctx, e.world, e.service, back.Move.To, e.world.Proxies(e.service.Name)).Fault(); fault != "" {
		what += fmt.Sprintf(". The site does not work on %s either: %s", labelled(back.Move.To, back.Move.Will), fault)
	}
	return services.EndAfterGoingBack(pr, what, labelled(back.Move.To, back.Move.Will), e.IsAll)
}

// vouches reports whether the deploy succeeds only if the release that stays works.
func (e *ender) vouches(ctx context.Context) bool {
	return (e.Kind == Accepts || e.IsAll) && !actions.IsOverridden(ctx)
}

// checkAsPlanned repeats the plan's tests, since it may have waited for a confirmation or a build.
func (e *ender) checkAsPlanned(ctx context.Context, st deployed.Service) error {
	for _, engine := range st.Locations() {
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
	if e.Kind == Finishes && e.vouches(ctx) {
		if fault, _ := test.testUnproven(ctx, e.Move.To); fault != "" {
			return e.describeFailure(errors.New(fault))
		}
	}
	return ctx.Err()
}

func (e *ender) withUnprovenLive(st deployed.Service) services.Present {
	st.Live = e.Move.From
	return services.Present{Service: st}
}

func (e *ender) describeFailure(fault error) error {
	return actions.Stale(advice.Errorf("live %s fails, so %s was not replaced: %w. Deploy again, or run: %s",
		labelled(e.Move.To, e.Move.Will), e.Move.From, fault, advice.Action("service.rollback", e.service.Target())))
}

func (e *ender) moveUsersAndWork(ctx context.Context, pr actions.Progress) error {
	switches, err := Follow(e.env, e.world, e.service, e.Move.Proxies, e.Move.To)
	if err != nil {
		return err
	}
	if err := runner.RunNested(ctx, pr, slices.Concat(e.hookBefore, switches)); err != nil {
		return err
	}
	return e.moveWork(ctx, pr)
}

// endMissedSwitches is called once the live colour is decided. A switch that the unfinished run has missed,
// such as its undo, must not be carried out later. A proxy that is still behind follows to the new decision.
func (e *ender) endMissedSwitches(ctx context.Context, pr actions.Progress) {
	if e.env.Ledger == nil {
		return
	}

	limited, cancel := context.WithTimeout(ctx, livestate.AnswerLimit)
	defer cancel()
	missed, err := e.env.Ledger.MissedSwitches(limited)
	for _, x := range e.world.Proxies(e.service.Name) {
		at := slices.IndexFunc(missed, func(m actions.MissedSwitch) bool {
			return m.Proxy.Scope == e.service.Name && m.Proxy.Name == x.Spec().Name
		})
		if at < 0 {
			continue
		}

		whyBehind := errors.New(missed[at].Why)
		if !slices.Contains(e.Move.Silent, x.Spec().Name) {
			if v := livestate.ReadRoutes(ctx, []*traffic.Proxy{x})[0]; v != nil && v.Only(e.Move.To) {
				whyBehind = nil
			}
		}
		err = errors.Join(err, services.RecordSwitch(e.env, e.service, x, e.Move.To, whyBehind))
	}
	if err != nil {
		pr.Log("warning: cannot update the list of proxies that missed a switch: %v", err)
	}
}

// moveWork fails only for a release that the run vouches for. Broken workers must not hold up their own fix.
func (e *ender) moveWork(ctx context.Context, pr actions.Progress) error {
	if len(e.Move.Roles) == 0 {
		return nil
	}

	live := workers.Of(e.world, e.service, e.Move.To, e.Move.Will.Run)
	err := handOver(ctx, pr, live, e.Move.Was.Run)
	switch {
	case err == nil:
		return nil
	case e.vouches(ctx), network.WasLost(ctx):
		return fmt.Errorf("the workers were not switched; to deploy anyway, add --override: %w", err)
	}
	pr.Log("warning: some workers were not switched: %v", err)
	return ctx.Err()
}

// runLastSteps runs what follows a swap's watch, as far as the deploy's own swap will not do it.
func (e *ender) runLastSteps(ctx context.Context, pr actions.Progress) error {
	if err := e.stopOtherColour(ctx, pr); err != nil {
		return err
	}
	if err := e.carryFiles(ctx, pr); err != nil {
		return err
	}

	var hold []actions.Step
	if e.IsAll && e.Move.Hold > 0 {
		hold = []actions.Step{holdStep(e.env, e.service, e.Move)}
	}
	return runner.RunNested(ctx, pr, slices.Concat(hold, e.hookAfter))
}

// stopOtherColour is called once the users' colour is known to work. If it is left out, the rest goes on.
func (e *ender) stopOtherColour(ctx context.Context, pr actions.Progress) error {
	p := e.Move
	if p.Stop == nil || !slices.Contains([]EndingKind{Finishes, Accepts, GoesBack}, e.Kind) {
		return nil
	}

	reachable := services.Without{World: e.world, Silent: p.Silent}
	if e.Kind == GoesBack && !p.Headless && !p.servesAgain(ctx, reachable, e.service, p.To) {
		pr.Log("%s keeps running, since %s does not serve users", p.From, p.To)
		return nil
	}
	m := &moving{World: e.world, s: e.service, p: p, proxies: reachable.Proxies(p.Service)}
	err := runner.RunNested(ctx, pr, append([]actions.Step{m.drainStep()}, p.stopSteps(e.world, e.service)...))
	if errors.Is(err, actions.ErrLeftOut) {
		pr.Log("skipped: %v", err)
		return nil
	}
	return err
}

func (e *ender) carryFiles(ctx context.Context, pr actions.Progress) error {
	p := e.Move
	if !p.Carries {
		return nil
	}
	return runner.RunNested(ctx, pr, []actions.Step{CarryStep(e.world, e.service, services.StepCarryRest, p.Was.Run, p.Will.Run)})
}

// recordResult tells the engines and the verdict.
func (e *ender) recordResult(ctx context.Context, pr actions.Progress) {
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
	pr.Note(actions.Notes{actions.NoteVerdict: append([]string{line}, e.watched...)})
}

// recordOutcome stores the result of the watch that the release had missed.
func (e *ender) recordOutcome(ctx context.Context, pr actions.Progress, outcome record.Outcome) {
	outcome.Trial = record.Watch
	outcome.At = e.env.Now().UnixMilli()

	e.Move.amendRelease(ctx, pr, e.world, e.service, outcome.Release, func(h *record.History, r *record.Release) {
		own := outcome
		own.Run = max(e.Move.Run, r.SwappedBy) // this machine's clock may be behind
		h.Outcomes = slices.Insert(h.Outcomes, 0, own)
	})
}
