package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringside/actions"
)

// prove checks the preconditions of Do or, if back is set, of Undo. The runner calls it just
// before either: on a first run, a retry, a resume and a rollback alike.
func prove(ctx context.Context, s actions.Step, back bool) error {
	requires := s.Requires
	if back {
		requires = s.UndoRequires
	}
	for _, c := range requires {
		switch err := c.Holds(ctx); {
		case errors.Is(err, actions.ErrLeftOut):
			return err
		case err != nil:
			return fmt.Errorf("nothing was changed: cannot confirm that %s: %w", c.Text, err)
		}
	}
	return nil
}

// checkPreconditionsExist returns an error if a step destroys something without a precondition.
func checkPreconditionsExist(p *actions.Plan) error {
	for _, s := range p.Steps {
		unprovenDo := len(s.Requires) == 0 && slices.ContainsFunc(s.Effects, actions.Effect.LosesData)
		unprovenUndo := len(s.UndoRequires) == 0 && slices.ContainsFunc(s.UndoEffects, actions.Effect.LosesData)
		if unprovenDo || unprovenUndo {
			return fmt.Errorf("action %s has a destructive step without a precondition (%s); nothing was started", p.Kind, s.Name)
		}
	}
	return nil
}
