package guards

import (
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/actions/reading/identity"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// checkJointLosses reports the harm that a plan does only together with other runs. Two people who
// each stop one of two copies both see a service that can spare one.
func checkJointLosses(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if env.Fleet == nil || p.AtRisk() == nil {
		return actions.DoesNotApply
	}
	others := actions.OtherRuns(ctx, env, p)
	found := findLostDestinations(env, p, others)

	// What other runs are known to take down counts in full. What they have only locked is a warning.
	var known, possible []takedown
	own := map[string]bool{}
	for _, t := range slices.Concat(p.Targets, p.AtRisk()) {
		own[t.Key()] = true
	}
	for _, run := range others {
		takedowns := takedownsOf(env, run)
		if slices.ContainsFunc(takedowns, func(down takedown) bool { return own[down.target.Key()] }) {
			continue // the locks let only one of the two continue
		}
		for _, down := range takedowns {
			possible = append(possible, down)
			if !down.guessed {
				known = append(known, down)
			}
		}
	}
	if possible == nil {
		return actions.FoundIfAny(found)
	}

	for _, effects := range simultaneousEffects(p) {
		for _, f := range findJointHarms(env, effects, known) {
			found = keepWorst(found, f)
		}
		if len(possible) == len(known) {
			continue
		}
		for _, f := range findJointHarms(env, effects, possible) {
			f.Level = actions.Warn
			found = keepWorst(found, f)
		}
	}
	return actions.Found(found...).Or("together/harmless", "it is safe to run together with the other runs", env.Now())
}

// takedown is something that another run takes down.
type takedown struct {
	target  fleet.Target
	run     *actions.OtherRun
	guessed bool // the run has locked it, and its effects are unknown
}

func takedownsOf(env *actions.Env, run actions.OtherRun) (list []takedown) {
	for _, t := range actions.TargetsOf(run.Effects, actions.Effect.Interrupts) {
		list = append(list, takedown{target: t, run: &run})
	}
	if run.Locks == nil {
		return list
	}

	var candidates []fleet.Target
	for _, h := range env.Fleet.Hosts {
		candidates = append(candidates, h.Target())
	}
	for _, facts := range watch.Latest[*docker.Facts](env.State()) {
		for _, c := range facts.Containers {
			candidates = append(candidates, c.Target())
		}
	}

	for _, t := range candidates {
		keys := identity.KeysOf(env, t)
		declared := slices.ContainsFunc(run.Locks, func(l actions.Lock) bool { return l.Down.Meet(keys) })
		locked := slices.ContainsFunc(run.Locks, func(l actions.Lock) bool { return l.Target == t.Key() || l.Keys.Meet(keys) })
		if declared || (locked && t.Kind == fleet.KindHost) {
			list = append(list, takedown{target: t, run: &run, guessed: !declared})
		}
	}
	return list
}

// findJointHarms returns the harms that are greater than the two sides would do apart.
func findJointHarms(env *actions.Env, own []actions.Effect, others []takedown) (found []actions.Finding) {
	if others == nil {
		return nil
	}
	harms := func(effects []actions.Effect) []impact.Loss {
		return impact.OutageOf(effects).Harms(env.Fleet, env.State(), env.Now())
	}

	var theirs []actions.Effect
	var names []string
	for _, down := range others {
		theirs = append(theirs, actions.TakesDown.On(down.target)...)
		names = append(names, down.target.String())
	}
	apart, run := slices.Concat(harms(own), harms(theirs)), others[0].run

	for _, joint := range harms(slices.Concat(own, theirs)) {
		harm := joint.Finding()
		happensApart, extentApart := false, 0
		for _, l := range apart {
			if l.ID == joint.ID && l.Subject == joint.Subject {
				happensApart = true
				extentApart += l.Finding().Extent
			}
		}
		if happensApart && harm.Extent <= extentApart {
			continue
		}

		f := actions.NewFinding("together/harm", harm.Level, joint.Subject,
			fmt.Sprintf("if %s goes down too: %s; wait for run %s (%s)", fleet.Fold(names), joint.Text, run.ID, run.Title))
		f.Run, f.Affects, f.Extent = run.ID, []string{joint.ID}, harm.Extent
		found = append(found, f)
	}
	return found
}

// findLostDestinations reports the idle colours that the plan takes down while another run is about
// to send users there.
func findLostDestinations(env *actions.Env, p *actions.Plan, others []actions.OtherRun) (found []actions.Finding) {
	for _, run := range others {
		for _, service := range actions.TargetsOf(run.Effects, func(e actions.Effect) bool { return e.Verb == actions.SendsUsers }) {
			losses := impact.OutageOf(p.EffectsAhead()).ServiceLoss(env.Fleet, env.State(), "goes down")
			if slices.ContainsFunc(losses, func(l impact.Loss) bool { return l.ID == "services/idle" && l.Subject == service.Name }) {
				f := actions.NewFinding("together/users", actions.Warn, service.Name,
					fmt.Sprintf("users may get errors: they are about to move to the colour that this plan takes down; wait for run %s (%s)", run.ID, run.Title))
				f.Run = run.ID
				found = append(found, f)
			}
		}
	}
	return found
}
