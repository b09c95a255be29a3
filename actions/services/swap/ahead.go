package swap

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// ahead returns the idle colour's release if it was deployed after the live one, in which
// case a rollback would move users forward. Users have either never been on it or were just
// rolled back from it. Deploys go to the idle colour, so an older release there is the one
// that users had before.
func ahead(ctx context.Context, env *actions.Env, st services.Present) (next deployed.Release, ok bool) {
	now, _ := st.Colour(st.Live).Release()
	for _, p := range st.Colour(st.Live.Other()).Engines {
		lead := p.LeadReplica()
		if lead == nil || now.Run == "" {
			continue
		}
		if r := lead.Release; lead.Order > liveOrder(st) {
			return r, !swapped(ctx, env, st, r, now) && !removed(ctx, env, st, r)
		}
	}
	return next, false
}

// liveOrder returns the sort key of the live colour's newest container.
func liveOrder(st services.Present) string { return newest(st.Colour(st.Live)) }

// newest returns the sort key of a colour's newest container, or "" if it has none.
func newest(c *deployed.ColourState) (key string) {
	for _, p := range c.Engines {
		if lead := p.LeadReplica(); lead != nil {
			key = max(key, lead.Order)
		}
	}
	return key
}

// swapped reports whether the last run that moved users was a swap between the given
// releases, whatever its outcome. If so, from is the users' previous release, even if it is
// newer.
func swapped(ctx context.Context, env *actions.Env, st services.Present, from, to deployed.Release) bool {
	for _, r := range services.Runs(ctx, env, st.Service.Service) { // a broken ledger counts as empty; the user can still override
		if r.Kind != "service.swap" && r.Kind != "service.rollback" {
			continue
		}
		var p Params
		return r.Kind == "service.swap" && json.Unmarshal(r.Params, &p) == nil && p.Was.Run == from.Run && p.Will.Run == to.Run
	}
	return false
}

// removed reports whether the live colour has lost the release that users were last swapped
// to, away from idle. What is left there is then a replaced container, whose age says nothing
// about the way back.
func removed(ctx context.Context, env *actions.Env, st services.Present, idle deployed.Release) bool {
	if len(st.Colour(st.Live).Serving()) > 0 {
		return false
	}
	type move struct {
		To   fleet.Colour     `json:"to"`
		Was  deployed.Release `json:"was"`
		Back bool             `json:"back"`
	}
	for _, r := range services.Runs(ctx, env, st.Service.Service) {
		var p struct {
			move
			Swap *move `json:"swap"` // set for a deploy
		}
		if json.Unmarshal(r.Params, &p) != nil || !slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool {
			return s.Key == services.StepSwitch && s.Status == actions.Succeeded
		}) {
			continue
		}
		m := cmp.Or(p.Swap, &p.move)
		return !m.Back && m.To == st.Live && m.Was.Run == idle.Run
	}
	return false
}

// forward blocks a rollback that would send users to a newer release, and suggests
// alternatives.
func forward(t *services.Findings, st services.Present, runs []actions.RunRecord, next deployed.Release) {
	now, _ := st.Colour(st.Live).Release()
	to := st.Live.Other()
	text, hasFailed := explainForward(st, now, next)

	replaced, wasReplaced := findReplaced(st)
	good, deploy := offerLastGood(st, now)
	canUndo := wasReplaced && services.IsAtHand(runs, next.Run) // its release is still there, so nobody has overtaken it

	const guard = "back/newer"
	text = "not a rollback: " + text
	if deploy != nil && hasFailed {
		t.Add(guard, actions.Block, st.Name, "%s. To go further back, to %s, run: %s", text, good, deploy)
		return
	}

	switch {
	case canUndo:
		text += fmt.Sprintf(". To get %s back into %s, run: %s; then roll back again", replaced.Name(), to, advice.Command("runs rollback", next.Run))
	case deploy != nil:
		text += fmt.Sprintf(". To go back to %s, run: %s", good, deploy)
	case wasReplaced:
		text += fmt.Sprintf(". To go back to %s, deploy it again", replaced.Name())
	}
	if hasFailed {
		t.Add(guard, actions.Block, st.Name, "%s", text)
		return
	}
	t.Add(guard, actions.Block, st.Name, "%s. To move users to %s, run: %s", text, next.Name(), advice.Action("service.swap", st.Target()))
}

// explainForward says why users are not on the idle colour's newer release.
func explainForward(st services.Present, now, next deployed.Release) (text string, hasFailed bool) {
	live := fmt.Sprintf("%s %s", st.Live, now.Name())
	idle := fmt.Sprintf("%s %s", st.Live.Other(), next.Name())
	recorded := st.Colour(st.Live.Other()).Record()

	switch failure := st.History.Failure(next.Run, next.Digest); {
	case failure != nil && failure.Trial == record.Gate:
		return fmt.Sprintf("%s %s, so users are still on %s", idle, failure.Trial.Verdict(), live), true
	case failure != nil:
		return fmt.Sprintf("%s %s, and users are already back on %s", idle, failure.Trial.Verdict(), live), true
	case recorded.Run == next.Run && !recorded.Kept: // its jobs have not succeeded
		return fmt.Sprintf("the deploy of %s did not finish, so users are still on %s", idle, live), true
	}
	return fmt.Sprintf("%s was deployed after live %s", idle, live), false
}

// findReplaced returns the release from before the live one, if the idle colour still has its container.
func findReplaced(st services.Present) (_ deployed.Release, isFound bool) {
	for _, p := range st.Colour(st.Live.Other()).Engines {
		if i := slices.IndexFunc(p.Others, func(c *docker.Container) bool { return deployed.ContainerReplica(p.Engine, c).Order < liveOrder(st) }); i >= 0 {
			return deployed.ReleaseOf(p.Others[i]), true
		}
	}
	return deployed.Release{}, false
}

// offerLastGood returns the name of the last good release before the live one, and its deploy. That is nil without one.
func offerLastGood(st services.Present, live deployed.Release) (name string, deploy *advice.Advice) {
	for _, r := range st.History.Releases {
		isEarlier := r.Run < live.Run && r.Digest != live.Digest
		if !isEarlier || !st.History.IsGood(r) {
			continue
		}
		if image := deployed.ImageArgument(st.History, r); image != "" {
			return deployed.Recorded(r).Name(), advice.Action("service.deploy", st.Target()).With("image", image).WithFlag("swap")
		}
		break
	}
	return "", nil
}
