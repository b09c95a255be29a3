package swap

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/fleet"
)

// unknown reports whether a proxy answers without showing its live colour.
func unknown(x deployed.ProxyState) bool { return x.View != nil && x.View.Unknown() }

// presume picks the colour that a rollback leaves, if the proxies do not say which is live.
// The rollback puts users on the other one wherever they are now, so a wrong guess could only
// send them forward, which ahead prevents.
func presume(ctx context.Context, env *actions.Env, t *services.Findings, st *services.Present) {
	switch {
	case st.Headless():
	case len(st.Silent) == len(st.Proxies):
		if st.Live = st.Meant; st.Live == "" {
			st.Live = recorded(ctx, env, *st).live
		}
	case st.Live == "" && slices.ContainsFunc(st.Proxies, unknown):
		if others, some := told(*st); some {
			st.Live = others
		} else if kept, last := savedColour(*st), recorded(ctx, env, *st).live; kept != "" && kept == last {
			st.Live = kept
		} else {
			st.Live = cmp.Or(newer(*st), last, kept)
		}
		if st.Live != "" {
			t.Add("proxy/presumed", actions.Warn, st.Name, "all users will be on %s afterwards, but Ringside cannot tell whether they are on %s now: %s", st.Live.Other(), st.Live, st.Why)
		}
	}
}

// told returns the colour that is live on the proxies that show theirs and have not missed a
// switch, and whether there are any.
func told(st services.Present) (live fleet.Colour, some bool) {
	sure := slices.DeleteFunc(slices.Clone(st.Proxies), func(x deployed.ProxyState) bool {
		return x.View == nil || unknown(x) || slices.Contains(st.Behind, x.Name)
	})
	live, _ = deployed.Live(sure)
	return live, len(sure) > 0
}

// savedColour returns the colour that all proxies with an unknown live colour would load
// next, or "".
func savedColour(st services.Present) (kept fleet.Colour) {
	for _, x := range st.Proxies {
		if !unknown(x) {
			continue
		}
		if x.View.Kept == "" || kept != "" && kept != x.View.Kept {
			return ""
		}
		kept = x.View.Kept
	}
	return kept
}

// newer returns the colour that was deployed last, or "" unless both have a container.
func newer(st services.Present) fleet.Colour {
	switch blue, green := newest(&st.Blue), newest(&st.Green); {
	case blue == "" || green == "" || blue == green:
		return ""
	case blue > green:
		return fleet.Blue
	}
	return fleet.Green
}

// lastMove is what the ledger says about a service.
type lastMove struct {
	live  fleet.Colour // where the last run left users; "" if unknown
	ahead string       // ID of the run since which the idle colour has the newer release, or ""

	contract bool // the release in live includes a contract migration
}

// recorded reads a service's latest runs. They may be out of date, since other machines keep
// their own.
func recorded(ctx context.Context, env *actions.Env, st services.Present) (out lastMove) {
	type move struct {
		From     fleet.Colour `json:"from"`
		To       fleet.Colour `json:"to"`
		Contract bool         `json:"contract"`
	}
	for _, r := range services.Runs(ctx, env, st.Service.Service) {
		var p struct {
			move
			Swap move `json:"swap"` // set for a deploy
		}
		_ = json.Unmarshal(r.Params, &p) // ignore params written by a different version
		has := func(key string, in ...actions.Status) bool {
			return slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool { return s.Key == key && slices.Contains(in, s.Status) })
		}
		switched := has(services.StepSwitch, actions.Succeeded) || has(services.StepSwitchAgain, actions.Succeeded)
		idle := r.Kind == "service.deploy" && !switched && r.Status != actions.RolledBack && has(services.StepGate, actions.Succeeded, actions.Failed)
		if out.ahead == "" && (idle || switched && r.Kind == "service.rollback") {
			out.ahead = r.ID
		}
		if switched {
			out.live = cmp.Or(out.live, p.To, p.Swap.To)
			out.contract = out.live == cmp.Or(p.To, p.Swap.To) && (p.Contract || p.Swap.Contract)
			break
		}
		out.live = cmp.Or(out.live, p.From, p.Swap.From)
	}
	return out
}

// forwardOnRecord is like forward, for an idle colour whose engines do not answer.
func forwardOnRecord(ctx context.Context, env *actions.Env, t *services.Findings, st services.Present) {
	if r := recorded(ctx, env, st); r.ahead != "" && r.live == st.Live && len(st.Behind) == 0 {
		t.Add("back/recorded", actions.Block, st.Name, "not a rollback: run %s left the newer release in %s, and users on the older one in %s", r.ahead, st.Live.Other(), st.Live)
	}
}

// contractOnRecord is like Migrations, for a live colour whose engines do not answer. planned is
// set if the run that is being undone knew of one.
func contractOnRecord(ctx context.Context, env *actions.Env, t *services.Findings, st services.Present, planned bool) {
	if live := st.Colour(st.Live); !live.Empty() || known(live) {
		return
	}
	if r := recorded(ctx, env, st); planned || r.contract && r.live == st.Live {
		t.Add("migration/live", actions.Block, st.Name, "%s (live) included a contract migration, according to Ringside's records: the older release may no longer work", st.Live)
	} else { // another account or machine may have deployed it
		t.Unseen("migration/unknown", actions.Warn, st.Name, "%s (live) may include a contract migration that breaks the older release", st.Live)
	}
}

// reloadTo returns the colour with which settle reloads the proxies whose live colour is
// unknown: that of the other proxies, or else the saved one. The reload may move users, so
// it is blocked if anything speaks against that colour.
func reloadTo(ctx context.Context, env *actions.Env, t *services.Findings, st services.Present) fleet.Colour {
	to, some := told(st)
	if !some {
		to = cmp.Or(st.Meant, savedColour(st))
	}
	if to == "" {
		return ""
	}
	t.Add("proxy/reload", actions.Warn, st.Name, "a reload puts all users on %s; their current colour is unknown: %s", to, st.Why)
	if some {
		return to
	}
	up, why := st.Colour(to).Up()
	switch last := recorded(ctx, env, st).live; {
	case st.Meant == "" && last == to.Other():
		t.Add("proxy/reload-differs", actions.Block, st.Name, "users would probably move: the last run left them on %s, but the saved config says %s; correct the file", last, to)
	case !up && len(st.Colour(to.Other()).Serving()) > 0:
		t.Add("proxy/reload-down", actions.Block, st.Name, "users may be moved off %s, which works, and %s is not ready: %s", to.Other(), to, why)
	}
	return to
}
