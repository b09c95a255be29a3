package swap

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/workers"
	"ringside/backends/fleet"
)

// lostWeb says how many of a colour's web containers must be recreated. It is stored with runs.
type lostWeb string

const (
	someWeb lostWeb = "some" // the others can serve meanwhile
	allWeb  lostWeb = "all"
)

func findLostWeb(c *deployed.ColourState) lostWeb {
	lacksWeb := func(p deployed.EngineColour) bool {
		return slices.ContainsFunc(p.Missing(), func(part record.Part) bool { return part.Role == "" })
	}
	switch {
	case !slices.ContainsFunc(c.Engines, lacksWeb):
		return ""
	case len(c.Serving()) > 0:
		return someWeb
	}
	return allWeb
}

// recreatesLate reports whether users go back first, and the lost web containers follow.
func (p Params) recreatesLate() bool { return p.Back && p.LostWeb == someWeb }

// beforeGate returns the steps that make the new colour fit to be checked.
func (p Params) beforeGate(w services.World, s fleet.Service) (steps []actions.Step) {
	if p.Replaces {
		steps = append(steps, p.awaitRival(w, s))
	}
	for _, step := range services.TakeOut(services.Without{World: w, Silent: p.Silent}, s, p.To, p.TakenOut) { // a reload puts them back
		steps = append(steps, services.Stays(step))
	}
	if p.Wakes {
		steps = append(steps, p.wakeStep(w, s))
	}
	if p.LostWeb != "" && !p.recreatesLate() {
		recreate := func(ctx context.Context, pr actions.Progress) error {
			if err := workers.Of(w, s, p.To, p.Will.Run).RecreateWeb(ctx, pr); err != nil || !p.Back { // a swap has its gate
				return err
			}
			return p.awaitAnswers(ctx, pr, w, s)
		}
		steps = append(steps, services.Repeatable(s, services.StepRecreateWeb, "recreate the web containers of "+string(p.To), recreate))
	}
	return steps
}

// leaveOut drops the silent engines that the move does not concern, and returns them: a release was
// deployed without them.
func leaveOut(st *services.Present, back bool) (without []string) {
	to := st.Live.Other()
	skipped := st.Colour(to).Record().Without
	if back {
		skipped = slices.Concat(skipped, st.Colour(st.Live).Record().Without)
	}

	for _, engine := range st.Deaf {
		if slices.Contains(skipped, engine) {
			without = append(without, engine)
		}
	}
	st.Deaf = slices.DeleteFunc(st.Deaf, func(engine string) bool { return slices.Contains(without, engine) })
	st.Service.Service = services.Narrowed(st.Service.Service, without)
	return without
}

// adoptedRoles returns the workers and singletons of "docker compose up" that are running.
func adoptedRoles(st deployed.Service) (targets []fleet.Target) {
	for _, place := range st.Colour(st.Live).Engines {
		for _, r := range place.Roles {
			if record.Adopted(r.Container) && r.Active() {
				targets = append(targets, services.ContainerTarget(st.Service, place.Engine, r.ID, r.Name))
			}
		}
	}
	return targets
}

// roleSettling returns the steps that give all work to a release that is already live.
func roleSettling(env *actions.Env, w services.World, s fleet.Service, p Params) []actions.Step {
	work := &shift{moving: &moving{World: w, env: env, s: s, p: p}}
	steps := slices.Concat([]actions.Step{stillLive(env, w, s, retired{Live: p.To, Silent: p.Silent})}, work.begin(), work.verdict())
	for i := range steps {
		steps[i].Stage = i + 1
	}
	DeclareWorkOn(env, s, steps)
	return steps
}
