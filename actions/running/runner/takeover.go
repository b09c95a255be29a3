package runner

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/identity"
	"ringside/actions/running/verdict"
	"ringside/backends/base/network"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// takeoverPace is how often a run that may be taken over looks whether it has been.
const takeoverPace = 500 * time.Millisecond

// clockSkew is how far another bastion's clock may be behind for its takeover to be noticed at once.
// Beyond that, the ledger still refuses this run's next step.
const clockSkew = time.Minute

// ownership is a run's right to one target. Its context ends with an actions.TakenOver.
type ownership struct {
	ctx  context.Context
	lose context.CancelCauseFunc
}

// ownerships holds the right to each of a plan's targets. That to the zero target is for the steps
// on their parts, and ends with any of them.
type ownerships map[fleet.Target]ownership

func newOwnerships(targets []fleet.Target) ownerships {
	all := ownerships{}
	for _, t := range append([]fleet.Target{{}}, targets...) {
		ctx, lose := context.WithCancelCause(context.Background())
		all[t] = ownership{ctx, lose}
	}
	return all
}

func (x *run) ownershipOf(step int) ownership {
	if own, isTarget := x.owns[x.plan.Steps[step].Target]; isTarget {
		return own
	}
	return x.owns[fleet.Target{}]
}

// takenOver returns why the run has given way, or nil.
func (x *run) takenOver() error { return context.Cause(x.owns[fleet.Target{}].ctx) }

func (x *run) gaveWay() bool { return x.takenOver() != nil }

// stepContext returns the context for step i, which also ends if its target is taken over.
func (x *run) stepContext(parent context.Context, i int) (context.Context, context.CancelFunc) {
	limit := x.plan.Steps[i].Timeout
	if limit <= 0 {
		limit = actions.DefaultStepTimeout
	}
	limited, cancel := context.WithTimeout(actions.WithConductor(x.collecting(network.BeginAttempt(parent), i), conductor{x, i}), limit)

	ctx, end := context.WithCancelCause(limited)
	owned := x.ownershipOf(i).ctx
	stop := context.AfterFunc(owned, func() { end(context.Cause(owned)) })
	return ctx, func() {
		stop()
		cancel()
	}
}

func takesOver(p *actions.Plan) bool {
	return actions.Terms{Findings: p.Findings}.Takes().TakenOver != nil
}

func (x *run) mayBeTakenOver() bool {
	return slices.ContainsFunc(x.r.reg.All(""), func(a actions.Action) bool { return slices.Contains(a.TakesOver, x.plan.Kind) })
}

// watchForTakeovers looks for takeovers until the returned function is called.
func (x *run) watchForTakeovers() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var watching safe.Group
	if x.mayBeTakenOver() {
		watching.Go("watch for takeovers of run "+x.id, func() {
			for retry.Sleep(ctx, takeoverPace) == nil {
				x.noticeTakeovers()
			}
		})
	}
	return func() {
		cancel()
		watching.Wait()
	}
}

// findTakers returns the recent runs that have taken over from the given one. A ledger that cannot
// be read now will refuse the run's next step.
func (r *Runner) findTakers(id string, since time.Time) []actions.RunRecord {
	ctx, cancel := context.WithTimeout(context.Background(), ledgerTimeout)
	defer cancel()
	recent, _ := r.env.Ledger.Runs(ctx, actions.RunQuery{Since: since.Add(-clockSkew)})

	return slices.DeleteFunc(recent, func(other actions.RunRecord) bool {
		return !slices.Contains(other.FirstTerms().Takes().TakenOver, id)
	})
}

// noticeTakeovers stops the run if another has taken over, and gives up the targets of that one.
func (x *run) noticeTakeovers() {
	if !x.mayBeTakenOver() {
		return
	}

	for _, taker := range x.r.findTakers(x.id, x.began) {
		if slices.ContainsFunc(x.earlierTakers, func(r actions.RunRecord) bool { return r.ID == taker.ID }) {
			continue
		}
		why := actions.TakenOverBy(taker)
		x.halt(actions.Interrupted)
		x.owns[fleet.Target{}].lose(why)

		taken := taker.Keys
		if taken == nil {
			taken = identity.KeysOf(x.r.env, taker.Targets...)
		}
		for _, t := range x.plan.Targets {
			if taken.Meet(identity.KeysOf(x.r.env, t)) {
				x.owns[t].lose(why)
			}
		}
	}
}

// ownsGroup reports whether no target of an all-or-nothing group has been taken over.
func (x *run) ownsGroup(group string) bool {
	for i, s := range x.plan.Steps {
		if s.Together == group && x.ownershipOf(i).ctx.Err() != nil {
			return false
		}
	}
	return true
}

// cedeTakenSteps marks the steps whose targets were taken over, so that neither a resume nor a
// rollback returns to them. Only where targets are independent can the rest do without them. The
// caller must hold mu.
func (x *run) cedeTakenSteps() (ceded []actions.StepRecord) {
	if !x.plan.Waves {
		return nil
	}
	for i := range x.rec.Steps {
		if why := context.Cause(x.ownershipOf(i).ctx); why != nil {
			s := &x.rec.Steps[i]
			s.Status, s.Saw, s.Error = actions.Skipped, "", sanitize.Line(why.Error())
			s.Notes = verdict.KeepOutages(actions.Notes{actions.NoteTakenOver: {s.Error}}, s.Notes)
			ceded = append(ceded, *s)
		}
	}
	return ceded
}

// hasLostItsService is false for a run that was only building, and can still deploy. The caller must hold mu.
func (x *run) hasLostItsService() bool {
	if x.plan.Mutex == nil || x.consent.Moves == nil || x.rec.Building() {
		return false
	}
	return x.gaveWay() || errors.As(x.broken, new(actions.TakenOver))
}
