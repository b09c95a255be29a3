package swap

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// undoes reports whether a rollback returns to where users were before the rival. If not, that is a
// deploy which has yet to replace the previous release, and users go back to it as usual.
func undoes(rival lock.Rival, st services.Present) bool {
	if rival.Run == "" {
		return false
	}
	if !rival.Deploys || st.Live != rival.To.Other() {
		return true
	}

	previous := st.Colour(rival.To)
	up, _ := staysUp(previous)
	mayStart := st.StopOld && isAsleep(st.Service.Service, previous)
	return (!up && !mayStart) || newest(previous) > liveOrder(st)
}

// staysUp is like Up, but does not count a container that was asked to stop.
func staysUp(c *deployed.ColourState) (bool, string) {
	for _, place := range c.Engines {
		for _, web := range place.Web() {
			if wasAskedToStop(place, web) {
				return false, place.Engine + "/" + web.Name + " was asked to stop"
			}
		}
	}
	return c.Up()
}

// sayUsersStay corrects the findings of a rollback that stops a run before it has moved anybody.
func sayUsersStay(t *services.Findings, p Params) {
	*t = slices.DeleteFunc(*t, func(f actions.Finding) bool { return f.Guard == "digest" || f.Guard == "health" })
	t.Add("digest/release", actions.Note, p.Service, "%s stays live: run %s stops before it moves on to %s", services.DescribeColour(p.To, p.Will), p.Rival, p.From)
}

// awaitRival returns the step that lets the run that was taken over come to rest. If that was about to
// replace the colour, the step fails unless it came in time.
func (p Params) awaitRival(w services.World, s fleet.Service) actions.Step {
	step := actions.Step{Target: s.Target(), Key: services.StepAwaitRival, Name: "wait for run " + p.Rival + " to stop"}
	return services.Check(step, func(ctx context.Context, _ actions.Progress) error {
		if err := retry.Sleep(ctx, lock.YieldTime); err != nil || !p.Replaces {
			return err
		}

		st := services.Look(ctx, services.Without{World: w, Silent: p.Proxies, Deaf: p.Deaf}, s)
		up, why := staysUp(st.Colour(p.To))
		if p.Wakes { // the next step starts it
			up = p.replaced(st.Colour(p.To)) == nil
			why = "has started its own release there"
		}
		if !up {
			if p.KnowsRival {
				return advice.Errorf("users stay on %s: the interrupted run had begun to replace %s, and %s; to restore it, run: %s", p.From, p.To, why, advice.Command("runs rollback", p.Rival))
			}
			return fmt.Errorf("users stay on %s: the interrupted run had begun to replace %s, and %s; deploy %s again", p.From, p.To, why, cmp.Or(p.Will.Version, p.Will.Name()))
		}
		return nil
	})
}

// afterRival returns the steps that follow a takeover's switches. Users do not wait for the other
// run, so its last switch may arrive after ours.
func (m *moving) afterRival() []actions.Step {
	if m.p.Rival == "" || m.p.Replaces {
		return nil
	}

	steps := []actions.Step{m.p.awaitRival(m.World, m.s)}
	for _, x := range m.proxies {
		if name := x.Spec().Name; !slices.Contains(m.p.Silent, name) {
			again := m.switchStep(x)
			again.Key, again.Name, again.Together = services.StepSwitchAgain, fmt.Sprintf("keep %s on %s", name, m.p.To), ""
			steps = append(steps, again)
		}
	}
	return steps
}
