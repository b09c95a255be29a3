package guards

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/identity"
	"ringside/backends/fleet"
)

type holdsKey struct{}

// readHolds returns the holds that have not expired, except on hosts that are handed over.
func readHolds(ctx context.Context, env *actions.Env) ([]actions.Hold, error) {
	type reading struct {
		holds []actions.Hold
		err   error
	}
	if env.Ledger == nil { // nothing starts without a ledger
		return nil, nil
	}

	r := actions.ReadOnce(ctx, holdsKey{}, func() reading {
		holds, err := env.Ledger.Holds(ctx)
		return reading{holds, err}
	})
	return slices.DeleteFunc(slices.Clone(r.holds), func(h actions.Hold) bool { return !h.Stands(env.Now()) || isHandedOver(ctx, env, h) }), r.err
}

func unreadHolds(err error) actions.Finding {
	return actions.Finding{Guard: "hold", Key: "unread", Unchecked: true, Level: actions.Block, Text: fmt.Sprintf("cannot read holds: %v", err)}
}

// checkHolds blocks a plan whose remaining work touches something on hold.
func checkHolds(ctx context.Context, env *actions.Env, p *actions.Plan) actions.Answer {
	if env.Ledger == nil {
		return actions.DoesNotApply
	}

	var unreadEngine error
	if env.Declarations != nil && !p.Underway() {
		unreadEngine = env.Declarations.FetchHolds(ctx, env, p.TargetsAhead())
		ctx = actions.OneReading(ctx) // an earlier one lacks those holds
	}

	holds, err := readHolds(ctx, env)
	if p.TakesTurns() { // it passes over what is on hold, and waits while it cannot tell
		return actions.Found(warnOfHeldUnits(env, holds, p.TargetsAhead())...).Or("hold/turns", "holds are checked before each wave", env.Now())
	}
	if err != nil {
		f := unreadHolds(err)
		if p.Hurries() { // an unreadable ledger must not block a rollback
			f.Level = actions.Warn
		}
		return answerUnreadLedger(p, f, err)
	}

	isLiveAgain := actions.Hold{Purpose: p.HoldPurpose}.KeepsColour() // a restart names the hold that a rollback has outdated
	if isLiveAgain || (p.Continues() && p.HoldPurpose != "") {
		holds = slices.DeleteFunc(holds, func(h actions.Hold) bool { return h.Purpose == p.HoldPurpose })
	}
	if actions.IsReplacing(p.HoldPurpose) { // the check of copies counts the other disks
		holds = slices.DeleteFunc(holds, func(h actions.Hold) bool { return actions.IsReplacing(h.Purpose) && h.Purpose != p.HoldPurpose })
	}
	effects := slices.Concat(actions.Changes.On(p.TargetsAhead()...), p.EffectsAhead())
	touched := actions.TargetsOf(effects, func(e actions.Effect) bool { return e.IsForbiddenBy(actions.Hold{}) })

	// A hold that blocks the plan needs no warning as well.
	var blocks []actions.Finding
	var rest []actions.Hold
	if len(holds) > 0 {
		identity.Resolve(ctx, env, touched...)
	}
	for _, h := range holds {
		forbidden := touched
		if h.KeepsColour() {
			forbidden = actions.TargetsOf(effects, func(e actions.Effect) bool { return e.IsForbiddenBy(h) })
		}
		found := describeHold(env, h, forbidden)
		if found == nil && !isWayBack(p) {
			found = describeHeldParts(env, h, forbidden)
		}
		if found != nil {
			blocks = append(blocks, found...)
		} else {
			rest = append(rest, h)
		}
	}

	found := slices.Concat(blocks, warnOfHeldUnits(env, rest, p.TargetsAhead()), nameHeldStores(env, rest, effects))
	if unreadEngine != nil || mayMissHolds(ctx, env, p) {
		return actions.FoundIfAny(found)
	}
	return actions.Found(found...).Or("hold/none", "no target is on hold", env.Now())
}

// mayMissHolds reports whether a plan cannot claim that nothing is on hold, because other accounts'
// holds are unreadable. checkLocks says so in a note.
func mayMissHolds(ctx context.Context, env *actions.Env, p *actions.Plan) bool {
	if p.Underway() { // only findings count from here on
		return false
	}
	_, err := env.Ledger.Locks(ctx)
	var alone *actions.AloneError
	return errors.As(err, &alone) && alone.Unread
}

// Held returns a block for each hold on the targets, or for a failure to read the holds. It is for
// objects that a plan's effects cannot name in advance.
func Held(ctx context.Context, env *actions.Env, targets []fleet.Target) (found []actions.Finding) {
	holds, err := readHolds(ctx, env)
	if err != nil {
		return []actions.Finding{unreadHolds(err)}
	}

	if len(holds) > 0 {
		identity.Resolve(ctx, env, targets...)
	}
	for _, h := range holds {
		found = append(found, describeHold(env, h, targets)...)
	}
	return found
}

// describeHold returns the blocks that a hold puts on the targets.
func describeHold(env *actions.Env, h actions.Hold, targets []fleet.Target) (found []actions.Finding) {
	text := fmt.Sprintf("put on hold by %s %s: %s", h.By, describeEnd(h, env.Now()), h.Why)
	block := actions.NewFinding("hold/held", actions.Block, h.Target.String(), text).Affecting(h.Identity())

	for _, t := range targets {
		if !identity.HoldApplies(env, h, t) {
			continue
		}

		block.Text = text
		if why := identity.ExplainHold(env, h, t); why != "" {
			block.Text += "; " + why
		}
		if h.Account == "" {
			block.Text += "; skip it or remove the hold"
			return []actions.Finding{block}
		}
		block.Text += "; skip it, or ask that account to remove the hold"
		block.Subject = t.String() // the other account may use a different name
		found = append(found, block)
	}
	return found
}

// nameHeldStores says that a deploy may migrate data that is on hold. No hold forbids that use.
func nameHeldStores(env *actions.Env, holds []actions.Hold, effects []actions.Effect) (found []actions.Finding) {
	for _, t := range actions.TargetsOf(effects, func(e actions.Effect) bool { return e.Manner == actions.ToMigrate }) {
		for _, h := range holds {
			if !identity.HoldApplies(env, h, t) && findHeldParts(env, h, []fleet.Target{t}) == nil {
				continue
			}

			text := fmt.Sprintf("the deploy may migrate its data, though %s put it on hold: %s; to block deploys, put the service itself on hold", h.By, h.Why)
			note := actions.NewFinding("hold/used", actions.Note, t.String(), text)
			note.Leads = true
			found = append(found, note)
		}
	}
	return found
}

// warnOfHeldUnits reports the holds on the units of hosts. A command or a reboot can start any
// daemon, and Ringside cannot tell beforehand.
func warnOfHeldUnits(env *actions.Env, holds []actions.Hold, targets []fleet.Target) (found []actions.Finding) {
	for _, h := range holds {
		if h.Target.Kind != fleet.KindUnit {
			continue
		}
		for _, t := range targets {
			unit := fleet.Target{Kind: fleet.KindUnit, Scope: t.Name, Name: h.Target.Name, Site: t.Site, Environment: t.Environment}
			if t.Kind == fleet.KindHost && identity.HoldApplies(env, h, unit) {
				text := fmt.Sprintf("its unit %s was put on hold by %s %s: %s", unit.Name, h.By, describeEnd(h, env.Now()), h.Why)
				found = append(found, actions.NewFinding("hold/unit", actions.Warn, t.Name, text).Affecting(h.Identity()))
			}
		}
	}
	return found
}

func describeEnd(h actions.Hold, now time.Time) string {
	if h.Until.IsZero() {
		return "until removed"
	}
	layout := time.TimeOnly
	if h.Until.Sub(now) > 12*time.Hour {
		layout = time.DateTime
	}
	return "until " + h.Until.Local().Format(layout)
}
