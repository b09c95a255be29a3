package actions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// Guards returns the checks that apply to every plan.
func Guards() []Guard {
	return []Guard{
		{Name: "environment", Check: environments},
		{Name: "count", Check: count},
		{Name: "hold", Check: holds},
		{Name: "lock", Check: locks},
		{Name: "team", Check: teamAnswers},
	}
}

// environments warns when a plan spans environments, which usually means that a filter
// matched more than intended.
func environments(_ context.Context, _ *Env, p *Plan) Answer {
	names := map[string][]string{}
	for _, t := range p.Targets {
		env := fleet.EnvironmentNames(t.Environment)[0]
		names[env] = append(names[env], t.String())
	}
	if len(names) < 2 {
		return DoesNotApply
	}
	var parts []string
	for env, targets := range names {
		if env == "" {
			env = "an unknown environment"
		}
		parts = append(parts, fmt.Sprintf("%d in %s (%s)", len(targets), env, human.Few(targets, 3)))
	}
	slices.Sort(parts)
	return Found(Finding{Guard: "environment", Level: Warn, Text: fmt.Sprintf("the targets span %d environments: %s", len(names), strings.Join(parts, ", "))})
}

func count(_ context.Context, _ *Env, p *Plan) Answer {
	if len(p.Targets) <= ManyTargets {
		return DoesNotApply
	}
	return Found(Finding{Guard: "count", Level: Note, Text: fmt.Sprintf("%d targets: check that all of them are intended", len(p.Targets))})
}

// holds blocks plans whose targets are on hold.
func holds(ctx context.Context, env *Env, p *Plan) Answer {
	if env.Ledger == nil {
		return DoesNotApply // nothing starts without a ledger
	}
	if p.TakesTurns() { // it passes over what is on hold
		return Found(heldUnits(ctx, env, p)...).Or("hold/turns", "holds are checked before each wave", env.Now())
	}
	out := Held(ctx, env, p.Targets)
	if p.Hurries() && len(out) == 1 && out[0].Subject == "" {
		out[0].Level = Warn // an unreadable ledger must not block a rollback
	}
	return Found(append(out, heldUnits(ctx, env, p)...)...).Or("hold/none", "no target is on hold", env.Now())
}

// heldUnits warns of the holds on the units of a plan's hosts. A command or a reboot can start
// any daemon, and Ringside cannot tell beforehand.
func heldUnits(ctx context.Context, env *Env, p *Plan) (out []Finding) {
	all, _ := env.Ledger.Holds(ctx) // Held reports a failure
	for _, h := range all {
		if h.Target.Kind != fleet.KindUnit || !h.Until.IsZero() && !h.Until.After(env.Now()) {
			continue
		}
		for _, t := range p.Targets {
			unit := fleet.Target{Kind: fleet.KindUnit, Scope: t.Name, Name: h.Target.Name, Site: t.Site, Environment: t.Environment}
			shown := func(f Finding) bool { return f.Guard == "hold" && f.Subject == unit.String() }
			if t.Kind == fleet.KindHost && h.Concerns(env, unit) && !slices.ContainsFunc(p.Findings, shown) {
				out = append(out, Finding{Guard: "hold", Key: "unit", Level: Warn, Subject: t.Name,
					Text: fmt.Sprintf("its unit %s was put on hold by %s %s: %s", unit.Name, h.By, h.until(env.Now()), h.Why)})
			}
		}
	}
	return Fold(out)
}

// Held returns findings for the holds on targets. It is for plans that affect more than
// their declared targets. A failure to read the holds also blocks the plan.
func Held(ctx context.Context, env *Env, targets []fleet.Target) []Finding {
	return held(ctx, env, targets, time.Time{}, "; skip it or release the hold")
}

// HeldSince is like Held, but ignores holds from before the given time. It lets a step that
// has waited for long notice a hold that its plan did not show.
func HeldSince(ctx context.Context, env *Env, targets []fleet.Target, since time.Time) []Finding {
	return held(ctx, env, targets, since, "")
}

func held(ctx context.Context, env *Env, targets []fleet.Target, since time.Time, advice string) (out []Finding) {
	if env.Ledger == nil {
		return nil // nothing starts without a ledger
	}
	all, err := env.Ledger.Holds(ctx)
	if err != nil {
		return []Finding{{Guard: "hold", Key: "unread", Unchecked: true, Level: Block, Text: fmt.Sprintf("cannot read holds: %v", err)}}
	}
	if len(all) > 0 {
		Resolve(ctx, env, targets...)
	}
	now := env.Now()
	for _, h := range all {
		if !h.Until.IsZero() && !h.Until.After(now) || h.Since.Before(since) {
			continue
		}
		for _, t := range targets {
			if !h.Concerns(env, t) {
				continue
			}
			f := Finding{Guard: "hold", Key: "held", Level: Block, Subject: h.Target.String(),
				Text: fmt.Sprintf("put on hold by %s %s: %s%s", h.By, h.until(now), h.Why, advice)}
			if h.Account == "" {
				out = append(out, f)
				break
			}
			f.Subject = t.String() // the other account may use a different name
			out = append(out, f)
		}
	}
	return out
}

// covers reports whether the hold applies to t. It compares names, so both must come from
// the same configuration.
func (h Hold) covers(f *fleet.Fleet, t fleet.Target) bool {
	if t.Key() == h.Target.Key() {
		return true
	}
	at := placeOf(f, t)
	switch h.Target.Kind {
	case fleet.KindEngine:
		return at.engine == h.Target.Name
	case fleet.KindHost:
		return at.host.Name == h.Target.Name
	case fleet.KindRack:
		return at.host.Rack == h.Target.Name && at.host.Site == h.Target.Scope
	case fleet.KindSite:
		return at.site == h.Target.Name
	}
	return false
}

// place is a target's location according to the fleet. Unknown fields are empty.
type place struct {
	engine, site string
	host         fleet.Host
}

func placeOf(f *fleet.Fleet, t fleet.Target) place {
	at := place{engine: t.Engine(), site: t.Site}
	host := t.Name
	switch t.Kind {
	case fleet.KindUnit:
		host = t.Scope
	case fleet.KindEngine:
		at.engine = t.Name
		fallthrough
	case fleet.KindContainer, fleet.KindImage, fleet.KindVolume:
		host = ""
		if f != nil {
			e, _ := f.Engine(at.engine)
			host = e.Host
		}
	}
	if f != nil && host != "" {
		at.host, _ = f.Host(host)
	}
	return at
}

func (h Hold) until(now time.Time) string {
	if h.Until.IsZero() {
		return "until released"
	}
	layout := time.TimeOnly
	if h.Until.Sub(now) > 12*time.Hour {
		layout = time.DateTime
	}
	return "until " + h.Until.Local().Format(layout)
}

// locks gives early warning that another run has locked a target. The authoritative check
// happens when the run starts.
func locks(ctx context.Context, env *Env, p *Plan) Answer {
	var out []Finding
	if env.Ledger == nil {
		return DoesNotApply
	}
	held, err := env.Ledger.Locks(ctx)
	var alone *AloneError
	switch {
	case errors.As(err, &alone):
		out = append(out, Finding{Guard: "lock", Key: "alone", Level: Note, Text: alone.Error()})
	case err != nil:
		return Found(NotChecked("lock/unread", "", fmt.Sprintf("cannot read locks: %v", err)))
	}
	if len(held) > 0 {
		Resolve(ctx, env, p.Targets...)
	}
	targets := p.Targets
	if p.TakesTurns() {
		targets = []fleet.Target{Turns}
	}
	for _, l := range held {
		// We can neither stop another account's run nor verify its details.
		guard, level, hint := "lock", Warn, "wait, or skip this target"
		service := func(t fleet.Target) bool { return t.Kind == fleet.KindService && l.Concerns(env, t) }
		if (p.Urgent || p.Undo) && slices.ContainsFunc(p.Targets, service) && l.Yields(ctx, env) {
			guard, hint = yieldGuard, GivesWay
		} else if l.Account != "" {
			level, hint = Block, "wait, ask its owner, or override"
		}
		for _, t := range targets {
			switch {
			case !l.Concerns(env, t):
			case l.Expired:
				out = append(out, expiredLease(env, p, l, t.String()))
			default:
				out = append(out, Finding{Guard: guard, Key: "held", Level: level, Subject: t.String(), Run: l.Run,
					Text: fmt.Sprintf("locked by %q: %s; %s", l.Title, l.Holder(), hint)})
			}
		}
	}
	return Found(out...).Or("lock/none", "no other run has locked a target", env.Now())
}

// Fold merges findings that differ only in their subject, so that a finding about 200 hosts
// appears once, with the subject "sw[001-200]".
func Fold(list []Finding) (out []Finding) {
	at := map[Finding]int{}
	subjects := map[int][]string{}
	for _, f := range list {
		key := f.WithoutAdvice()
		key.Subject = ""
		i, known := at[key]
		if !known || f.Subject == "" || out[i].Subject == "" {
			i = len(out)
			at[key] = i
			out = append(out, f)
		}
		subjects[i] = append(subjects[i], f.Subject)
	}
	for i, names := range subjects {
		if len(names) > 1 {
			out[i].Subject = fleet.Fold(names)
		}
	}
	return out
}
