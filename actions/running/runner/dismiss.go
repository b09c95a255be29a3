package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"ringside/actions"
)

// Dismiss ends a run that nobody will finish, and removes the holds of its last wave. It changes
// nothing on the run's targets, so no guard is asked. The run can still be resumed or rolled back.
func Dismiss(ctx context.Context, env *actions.Env, run actions.RunRecord, reason string) error {
	mark := func(run actions.RunRecord) ([]actions.StepRecord, error) {
		if len(run.Steps) == 0 {
			return nil, fmt.Errorf("%w: run %s belongs to another account", actions.ErrBlocked, run.ID)
		}
		steps := slices.Clone(run.Steps)
		steps[0].Notes = steps[0].Notes.With(actions.NoteDismissed, strconv.Itoa(len(run.Earlier)+1))
		actions.RunRecord{Steps: steps, Back: run.Back, Earlier: append(slices.Clip(run.Earlier), run.Actor)}.MarkIfLasting()
		return steps, nil
	}
	if _, err := env.Ledger.Adopt(ctx, run.ID, env.Actor, actions.Approval{Reason: reason, Consent: run.Consent, Match: mark}, run.Back); err != nil {
		return err
	}

	if err := releaseTurns(ctx, env, run.ID); err != nil {
		return errors.Join(err, env.Ledger.End(ctx, run.ID, actions.Interrupted, "not dismissed: "+err.Error(), env.Now()))
	}
	return env.Ledger.End(ctx, run.ID, actions.Cancelled, "dismissed by "+env.Actor.User+"; nothing was undone", env.Now())
}

func releaseTurns(ctx context.Context, env *actions.Env, run string) error {
	holds, err := env.Ledger.Holds(ctx)
	for _, h := range holds {
		if h.TurnIn() == run {
			err = errors.Join(err, env.Ledger.Release(ctx, h, env.Actor.User))
		}
	}
	return err
}
