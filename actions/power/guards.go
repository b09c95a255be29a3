package power

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/backends/fleet"
)

// Guards returns the checks for power plans.
func Guards() []actions.Guard {
	return []actions.Guard{
		{Name: "runs there", Check: runsThere, Strict: []string{"partitions", "services"}},
		{Name: "together", Check: together, Strict: []string{"together"}, Races: true},
		{Name: "hold", Check: carried},
		{Name: "address", Check: readdressed},
	}
}

// runsThere reports what goes down with the hosts. A table in package impact lists the
// systems to check.
func runsThere(_ context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if !TakesAway(p) {
		return actions.DoesNotApply
	}
	state, hosts := env.State(), names(p.Targets)
	losses := impact.HostLoss(env.Fleet, state, hosts, env.Now())
	a := impact.GuardAnswer(losses, impact.HostSpared(env.Fleet, state, hosts, losses, env.Now()))
	advice := fmt.Sprintf("to reboot them without an outage: ringside hosts maintain '%s'", fleet.Fold(hosts))
	if i := slices.IndexFunc(losses, impact.Loss.HarmsPartitions); i >= 0 && restartsInWaves(p) {
		a.Findings = append(a.Findings, actions.NewFinding("partitions/waves", actions.Note, losses[i].Subject,
			"waves do not help: the next wave waits for the BMCs, not for Swift, so all hosts may be down at once; "+advice))
	} else if p.Kind == "power.restart" && len(hosts) > 1 && slices.ContainsFunc(losses, harms) {
		a.Findings = append(a.Findings, actions.NewFinding("maintenance/offered", actions.Note, "", advice))
	}
	return a
}

func harms(l impact.Loss) bool { return l.HarmsPartitions() || l.ID == "services/outage" }

// together warns if the plan is harmless only as long as the hosts of other runs stay up. Two
// people who each switch off one storage node both see a healthy cluster.
func together(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if !TakesAway(p) || env.Ledger == nil || env.Fleet == nil {
		return actions.DoesNotApply
	}
	locks, _ := env.Ledger.Locks(ctx) // the lock guard reports an error
	holds, _ := env.Ledger.Holds(ctx)
	for _, h := range holds { // a maintenance run has holds in place of locks
		if run, ok := strings.CutPrefix(h.Purpose, actions.InWave("")); ok {
			locks = append(locks, actions.Lock{Target: h.Target.Key(), Run: run, Title: h.Why, Account: h.Account, Keys: h.Keys})
		}
	}
	own, others, by := names(p.Targets), []string(nil), actions.Lock{}
	for _, h := range env.Fleet.Hosts {
		if len(locks) == 0 || slices.Contains(own, h.Name) {
			continue
		}
		t := impact.HostTarget(h)
		keys := actions.KeysOf(env, t)
		if i := slices.IndexFunc(locks, func(l actions.Lock) bool { return l.Account == "" && l.Target == t.Key() || l.Keys.Meet(keys) }); i >= 0 {
			others, by = append(others, h.Name), locks[i]
		}
	}
	if others == nil {
		return actions.DoesNotApply
	}
	harm := func(hosts []string) []impact.Loss {
		return slices.DeleteFunc(impact.HostLoss(env.Fleet, env.State(), hosts, env.Now()), func(l impact.Loss) bool {
			return !harms(l)
		})
	}
	apart := slices.Concat(harm(own), harm(others))
	var out []actions.Finding
	for _, l := range harm(slices.Concat(own, others)) {
		if !slices.ContainsFunc(apart, func(o impact.Loss) bool { return o.ID == l.ID && o.Subject == l.Subject }) {
			out = append(out, actions.NewFinding("together/harm", actions.Warn, l.Subject,
				fmt.Sprintf("if %s goes down too: %s; wait for run %s (%s)", fleet.Fold(others), l.Text, by.Run, by.Title)))
		}
	}
	return actions.Found(out...).Or("together/harmless", "the hosts of other runs may go down too", env.Now())
}

func restartsInWaves(p *actions.Plan) bool {
	return !p.Undo && slices.ContainsFunc(p.Steps, func(s actions.Step) bool { return s.Once && s.Stage > 0 })
}

// address returns what selects a host's BMC, whatever the protocol.
func address(h fleet.Host) string {
	if h.BMC == nil {
		return ""
	}
	return strings.TrimSpace(h.BMC.Address + " " + h.BMC.System)
}

// readdressed blocks a recorded run if a host's BMC has had another address configured since. The
// run would otherwise resume, or roll back, on a machine that it never looked at.
func readdressed(_ context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	var recorded params
	if !strings.HasPrefix(p.Kind, "power.") || len(p.Recorded) == 0 || env.Fleet == nil || json.Unmarshal(p.Params, &recorded) != nil {
		return actions.DoesNotApply
	}
	var out []actions.Finding
	for _, s := range recorded.Targets {
		if h, _ := env.Fleet.Host(s.Name); s.At != "" && address(h) != s.At {
			out = append(out, actions.NewFinding("address/changed", actions.Block, s.Name,
				fmt.Sprintf("may be another machine now: its BMC was %s in this run, and is %s; start a new run", s.At, address(h))))
		}
	}
	if out == nil {
		return actions.DoesNotApply
	}
	return actions.Found(out...)
}

// carried blocks a plan that takes down a host if something running on that host is on
// hold. The hold is not on the host itself, but the action would violate it.
func carried(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	var out []actions.Finding
	if !TakesAway(p) || env.Ledger == nil || env.Fleet == nil {
		return actions.DoesNotApply
	}
	holds, err := env.Ledger.Holds(ctx)
	if err != nil {
		return actions.DoesNotApply // the hold guard already blocks the plan on this error
	}
	for _, h := range holds {
		if h.Target.Kind != fleet.KindEngine && h.Target.Kind != fleet.KindContainer {
			continue
		}
		name := h.Target.Scope
		if h.Target.Kind == fleet.KindEngine {
			name = h.Target.Name
		}
		e, _ := env.Fleet.Engine(name)
		for _, t := range p.Targets {
			if h.Account == "" && e.Host == t.Name || h.On.Meet(actions.KeysOf(env, t)) {
				out = append(out, actions.Finding{Guard: "hold", Key: "held", Level: actions.Block, Subject: t.Name,
					Text: fmt.Sprintf("runs %s, put on hold by %s: %s; skip the host or release the hold", h.Target, h.By, h.Why)})
			}
		}
	}
	return actions.Found(out...).Or("hold/carried", "nothing that runs there is on hold", env.Now())
}

// Switches reports whether a plan changes the power or the boot device of its hosts, other than to
// undo a run.
func Switches(plan *actions.Plan) bool {
	return !plan.Undo && slices.Contains([]string{"power.on", "power.off", "power.force", "power.cycle", "power.reset", "power.restart", "power.boot"}, plan.Kind)
}
