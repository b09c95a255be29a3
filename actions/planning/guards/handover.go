package guards

import (
	"context"
	"slices"

	"ringside/actions"
)

// NoteHandedOver is the note of a step that has handed its target over for work by hand.
const NoteHandedOver = "handed_over"

// isHandedOver reports whether a run keeps the hold only as a sign that the work is not done yet.
func isHandedOver(ctx context.Context, env *actions.Env, h actions.Hold) bool {
	id := h.TurnIn()
	if id == "" {
		return false
	}

	run, err := env.Ledger.Run(ctx, id)
	return err == nil && slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool {
		return s.Target.Key() == h.Target.Key() && s.Status != actions.Succeeded && s.Notes[NoteHandedOver] != nil
	})
}
