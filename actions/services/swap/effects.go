package swap

import (
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/fleet"
)

// DeclareWorkOn notes in steps that they change a service and its engines or cloud, so that a hold on any of
// those, or on their locations, stops them.
func DeclareWorkOn(env *actions.Env, s fleet.Service, steps []actions.Step) {
	targets := []fleet.Target{s.Target()}
	for _, name := range s.Engines {
		if e, ok := env.Fleet.Engine(name); ok {
			targets = append(targets, e.Target())
		}
	}

	if s.Machines != nil {
		c, _ := env.Fleet.Cloud(s.Machines.Cloud)
		targets = append(targets, fleet.Target{Kind: fleet.KindCloud, Name: c.Name, Site: c.Site, Environment: c.Environment})
	}
	for i := range steps {
		steps[i].AddEffectsBothWays(actions.Changes.On(targets...)...)
	}
}

// listWeb returns a colour's web containers.
func listWeb(s fleet.Service, c *deployed.ColourState) (targets []fleet.Target) {
	for _, place := range c.Engines {
		for _, web := range place.Web() {
			targets = append(targets, services.ContainerTarget(s, place.Engine, web.ID, web.Name))
		}
	}
	return targets
}

// declareStartOrStop is for the web containers whose fate depends on how a release does. See checkIdleHolds for holds.
func declareStartOrStop(step *actions.Step, web []fleet.Target) {
	for _, t := range web {
		step.AddEffectsBothWays(actions.Effect{Verb: actions.Changes, Target: t, DespiteHold: true})
	}
}

// NeverPauseAfterJobs joins a deploy's jobs, and all that follows them, to its swap. After a contract
// migration the live release may no longer work, so users cannot wait there.
func NeverPauseAfterJobs(steps []actions.Step) {
	isJob := func(s actions.Step) bool { return strings.HasPrefix(s.Key+"/", services.StepJob+"/") }
	first := slices.IndexFunc(steps, isJob)
	if first < 0 {
		return
	}
	for i, s := range steps {
		if isJob(s) || s.Stage > steps[first].Stage {
			steps[i].Unbroken = together
		}
	}
}

// AfterDeploy returns the parameters for a swap whose plan first deploys the new colour.
func (p Params) AfterDeploy() Params {
	p.deploys = true
	return p
}

// declareMove gives a step of a swap its effects, if it moves users or work. Their Detail is p.
func (p *Params) declareMove(s fleet.Service, step *actions.Step) {
	switches := step.Key == services.StepSwitch
	if !switches && step.Key != services.StepRoles && !services.IsShare(step.Key) {
		return
	}

	there := actions.Effect{Verb: actions.SendsUsers, Target: s.Target(), Detail: p}
	back := there
	if switches {
		there.Identity, back.Identity = labelled(p.To, p.Will), labelled(p.From, p.Was)
	}
	step.Effects = append(step.Effects, there)
	step.UndoEffects = append(step.UndoEffects, back)
}
