package swap

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// Guards returns the checks for plans that move users, or take an idle colour away.
func Guards(w services.World) []actions.Guard {
	forEachMove := func(name string, check func(move, context.Context) actions.Answer) actions.Guard {
		return actions.Guard{Name: name, Check: func(ctx context.Context, env *actions.Env, plan *actions.Plan) actions.Answer {
			var answers []actions.Answer
			for _, p := range actions.DetailsOf[*Params](plan) {
				service, _ := env.Fleet.Service(p.Service) // the plan has found it
				answers = append(answers, check(move{p, w, env, plan, services.Narrowed(service, p.Without)}, ctx))
			}
			return actions.Join(name, answers...)
		}}
	}

	return []actions.Guard{
		forEachMove("back", move.checkWayBack),
		forEachMove("resume", move.checkDestination),
		forEachMove("marker", move.checkMarkers),
		{Name: "engine", Check: checkRetiredEngines},
		{Name: "whole service", Check: checkStopForRollback, Asked: actions.AtPlanning},
		{Name: "idle holds", Check: checkIdleHolds, Asked: actions.EveryStep},
	}
}

// move is a move of users that a guard judges.
type move struct {
	*Params
	world   services.World
	env     *actions.Env
	plan    *actions.Plan
	service fleet.Service
}

// checkWayBack judges the old colour like the target of any other rollback. By the time a run is
// rolled back, it may have died, been retired or received a new release.
func (m move) checkWayBack(ctx context.Context) actions.Answer {
	if !m.plan.Undo {
		return actions.DoesNotApply
	}
	movedUsers := func(s actions.StepRecord) bool {
		moves := s.Key == services.StepSwitch || s.Key == services.StepSwitchAgain || services.IsShare(s.Key)
		return moves && (s.Acted || s.Status == actions.Succeeded)
	}
	if m.service.Machines != nil && !slices.ContainsFunc(m.plan.Recorded, movedUsers) {
		return actions.DoesNotApply // a later run may have moved them, and the undo keeps machines that have had users
	}

	st := services.Now(ctx, m.env, m.world, m.service)
	if !m.mayHaveMoved(st, m.plan.Recorded) {
		return actions.DoesNotApply // no users would be moved
	}

	st.Live = m.To
	var t services.Findings
	if now, _ := st.Colour(m.From).Release(); now.Digest != "" && now.Digest != m.Was.Digest {
		replaced := fmt.Sprintf("users would not return to their old release: %s now has %s, not %s", m.From, now.Name(), cmp.Or(m.Was.Name(), "nothing"))
		if services.IsAtHand(services.Runs(ctx, m.env, m.service), now.Run) {
			t.Add("back/replaced", actions.Block, m.Service, "%s. Roll back the later deploy first: %s", replaced, advice.Command("runs rollback", now.Run))
		} else {
			t.Add("back/replaced", actions.Block, m.Service, "%s. Deploy the old release again instead", replaced)
		}
	}
	judge(ctx, m.world, &t, st, Params{Back: true, Wakes: m.Stop != nil && isAsleep(m.service, st.Colour(m.From))})
	t.Include(services.CheckSwitchCosts(st.Service, false))
	contractOnRecord(ctx, m.env, &t, st, m.Contract)
	t.Include(services.CheckEarlierRollback(st.Service, m.Was, actions.Warn))
	if !m.plan.Underway() {
		m.judgeReturn(ctx, &t, st)
	}
	return actions.Found(unblocked(t)...)
}

// checkDestination blocks a run that would go on to move users to a colour that is stopped, or away
// from a contract migration that its plan did not know of, be it by its switch or by undoing it.
func (m move) checkDestination(ctx context.Context) actions.Answer {
	if m.plan.Undo || !m.plan.Continues() { // a new plan has just chosen the colour
		return actions.DoesNotApply
	}

	if m.plan.Underway() { // the markers are asked for next, and share this round trip
		var markers safe.Group
		markers.Go("read the markers of "+m.Service, func() { m.checkMarkers(ctx) })
		defer markers.Wait()
	}

	var t services.Findings
	st := services.Now(traffic.WithoutCounts(ctx), m.env, m.reachable(), m.service)
	checkLeaving := func(c fleet.Colour, planned deployed.Release) {
		if now, _ := st.Colour(c).Release(); now.Run == planned.Run {
			return
		}
		st := st
		st.Live = c
		Migrations(&t, st.Service, false, false)
		if c == m.To || !m.deploys { // a deploy's migration job brings the data forward
			contractOnRecord(ctx, m.env, &t, st, false)
		}
	}

	if !m.Contract && m.mayHaveMoved(st, m.plan.Recorded) { // a failure would undo the switch
		checkLeaving(m.To, m.Will)
	}
	if from, to := st.Colour(m.From), st.Colour(m.To); st.Live != m.To {
		checkLeaving(m.From, m.Was)
		m.warnOfOwnFailure(&t, st.Service)

		mustBeRunning := !m.deploys && !m.Headless && m.LostWeb == "" && !m.Wakes // a deploy starts its colour
		if _, why := to.Up(); mustBeRunning && stopped(to) && !stopped(from) {
			t.Add("health/not-ready", actions.Block, m.Service, "%s is not ready for users: %s", m.To, why)
		} else if m.passedGate() {
			t = append(t, m.findChangesSinceGate(to)...)
		}
	}
	return actions.FoundIfAny(t)
}

// warnOfOwnFailure warns of a resume that sends users to a release that has failed them in this run.
// A failed gate needs no warning, since it is repeated before users move.
func (m move) warnOfOwnFailure(t *services.Findings, st deployed.Service) {
	if m.Back || m.plan.Origin == nil || m.plan.Underway() {
		return
	}

	failure := st.History.Failure(m.Will.Run, m.Will.Digest)
	if failure != nil && failure.Run == m.plan.ID && (failure.Trial == record.Watch || failure.Trial == record.Canary) {
		t.Include(services.CheckEarlierFailure(st, []actions.RunRecord{*m.plan.Origin}, m.Will))
	}
}

// passedGate reports whether this execution has tested the new colour, so that no later step will.
func (m move) passedGate() bool {
	for i, s := range m.plan.Steps {
		if s.Key == services.StepGate && s.Target.Name == m.Service {
			return m.plan.Underway() && m.plan.PhaseOf(i) != actions.Ahead
		}
	}
	return false
}

// findChangesSinceGate blocks the move to a colour that is no longer what the gate tested.
func (m move) findChangesSinceGate(to *deployed.ColourState) []actions.Finding {
	planned := *m.Params
	if m.deploys {
		planned.Planned = map[string]plannedRelease{}
		for _, engine := range m.service.Locations() {
			planned.Planned[engine] = plannedRelease{Run: m.Will.Run}
		}
	}
	if err := planned.replaced(to); err != nil {
		return []actions.Finding{actions.NewFinding("digest/replaced", actions.Block, m.Service, fmt.Sprintf("users would get an untested release in %s: %v", m.To, err))}
	}

	up, why := to.Up()
	if up || m.Partial {
		return nil
	}
	f := actions.NewFinding("health/lost", actions.Block, m.Service, fmt.Sprintf("%s is no longer ready for users: %s", m.To, why))
	f.Unchecked, f.Within = !known(to), []string{"health/not-ready", "engine/unread"}
	return []actions.Finding{f}
}

// reachable returns the world to read. A run does not wait again before each stage for the proxies
// that were silent when it was planned.
func (m move) reachable() services.World {
	if m.plan.Underway() && m.plan.Origin == nil {
		return services.Without{World: m.world, Silent: m.Silent, Deaf: m.Deaf}
	}
	return m.world
}

// checkMarkers blocks a swap through a proxy if the marker on the proxy's host does not match the
// configuration. It never checks rollbacks.
func (m move) checkMarkers(ctx context.Context) actions.Answer {
	if m.plan.Undo || m.Back {
		return actions.DoesNotApply
	}
	return actions.ReadOnce(ctx, markersKey{m.Service}, func() actions.Answer { return m.compareMarkers(ctx) })
}

type markersKey struct{ service string }

func (m move) compareMarkers(ctx context.Context) actions.Answer {
	var t services.Findings
	var asked []string
	for _, x := range (services.Without{World: m.world, Silent: m.Silent}).Proxies(m.Service) {
		host := x.Spec().SSH
		if host == "" || slices.Contains(asked, host) {
			continue
		}

		asked = append(asked, host)
		if conflict, err := x.MarkerConflict(ctx); err != nil {
			t = append(t, actions.NotChecked("marker/unread", host, "cannot read its marker: "+fleet.Reason(err)))
		} else if conflict != "" {
			t.Add("marker/conflict", actions.Block, host, "this may not be the intended proxy: its %s", conflict)
		}
	}

	if asked == nil {
		return actions.DoesNotApply
	}
	return actions.Found(t...).Or("marker/agrees", "no proxy's host has a marker that contradicts the configuration", time.Now())
}

// checkStopForRollback warns of a rollback that stops a whole service, as that of a finished restore does.
func checkStopForRollback(_ context.Context, _ *actions.Env, plan *actions.Plan) actions.Answer {
	stopsService := func(e actions.Effect) bool { return e.Verb == actions.TakesDown && e.Manner == actions.WithService }
	if !plan.Undo || !slices.ContainsFunc(plan.EffectsAhead(), stopsService) {
		return actions.DoesNotApply
	}
	return actions.Found(actions.NewFinding("restore/replaces", actions.Warn, plan.Targets[0].Name, "is down while its earlier data is restored"))
}

// checkIdleHolds warns of people's holds on the idle replicas that a plan starts, stops or removes. The
// plan itself says what becomes of a colour that a swap keeps for rollback.
func checkIdleHolds(ctx context.Context, env *actions.Env, plan *actions.Plan) actions.Answer {
	effects := plan.EffectsAhead()
	idle := actions.TargetsOf(effects, func(e actions.Effect) bool {
		return e.DespiteHold && (e.Target.Kind == fleet.KindContainer || e.Target.Kind == fleet.KindInstance)
	})
	if idle == nil || env.Ledger == nil || plan.Undo {
		return actions.DoesNotApply
	}
	removed := actions.TargetsOf(effects, actions.Effect.LosesData)
	stopped := actions.TargetsOf(effects, func(e actions.Effect) bool { return e.Verb == actions.TakesDown })

	var found []actions.Finding
	holds, _ := env.Ledger.Holds(ctx) // the common guard reports an error
	for _, h := range holds {
		isHeld := func(t fleet.Target) bool { return t.Key() == h.Target.Key() }
		if h.KeepsColour() || !h.Stands(env.Now()) || !slices.ContainsFunc(idle, isHeld) {
			continue
		}

		id, fate := "hold/replaced", "stops"
		if slices.ContainsFunc(removed, isHeld) {
			id, fate = "hold/kept", "removes"
		} else if !slices.ContainsFunc(stopped, isHeld) {
			fate = "may start or stop"
		}
		f := actions.NewFinding(id, actions.Warn, h.Target.String(), fmt.Sprintf("put on hold by %s: %s; this plan %s it", h.By, h.Why, fate))
		f.Affects, f.Within = []string{h.Identity()}, []string{"hold/kept"}
		found = append(found, f)
	}
	return actions.FoundIfAny(found)
}
