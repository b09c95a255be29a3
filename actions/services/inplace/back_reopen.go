package inplace

import (
	"context"
	"errors"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/fleet"
)

// reopenOldRelease gives users what they had. A first release stays stopped, with its logs.
func (b *wayBack) reopenOldRelease(ctx context.Context, pr actions.Progress, old *record.Layout) error {
	switch {
	case old != nil:
		return b.bringUp(ctx, pr, b.launchOfOld())
	case len(b.plan.Colours) > 0:
		return b.restartColour(ctx, pr)
	}
	return nil
}

func (b *wayBack) bringUp(ctx context.Context, pr actions.Progress, l launch) error {
	l.visitor.needsOnlyPages = true
	now, release, err := b.store.loadRelease(ctx, l.release)
	if err != nil {
		return err
	}
	if err := b.stopFor(ctx, release.Layout); err != nil {
		return err
	}

	now.colours = nil // their copies have moved already
	if err := b.shipper.placeFiles(ctx, pr, now, release); err != nil {
		return err
	}

	if err := l.start(ctx, pr); err != nil {
		return err
	}
	if err := l.test(ctx, pr); err != nil {
		return err
	}
	return l.open(ctx, pr)
}

// restartColour goes back to blue-green's containers. The long-lived parts stay as Compose has made them.
func (b *wayBack) restartColour(ctx context.Context, pr actions.Progress) error {
	now, release, err := b.store.loadRelease(ctx, b.plan.Will.Run)
	if err == nil {
		err = b.journal.admitUsers(ctx, "")
	}
	if err != nil {
		return err
	}

	for _, c := range now.members {
		isLongLived := now.predecessorOf(b.service, c.Service, b.plan.Was.Run).Service == c.Service
		if !isLongLived {
			err = errors.Join(err, carryover.Remove(ctx, pr, b.engine, c.ID, false, false))
		} else if m := release.Layout.Member(c.Service); m.Name != "" && !m.Job {
			err = errors.Join(err, b.engine.Start(ctx, c.ID))
		}
	}
	for id, policy := range b.plan.Colours {
		err = errors.Join(err, b.engine.Start(ctx, id), services.SetPolicy(ctx, b.engine, fleet.Target{ID: id}, policy))
	}

	old := b.launchOfOld()
	old.visitor.needsOnlyPages = true
	if err = errors.Join(err, old.restorePolicies(ctx, release.doc)); err == nil {
		err = old.test(ctx, pr)
	}
	return errors.Join(err, b.switchProxies(ctx, b.plan.From, nil)) // also after a failed test: the other port has nothing
}
