package swap

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/services"
	"ringside/backends/fleet"
)

// hook returns the step for the hook of the plan's direction, if the plan has that hook.
func (p Params) hook(s fleet.Service, h, back fleet.Hook) []actions.Step {
	if p.Back {
		h = back
	}
	if !slices.Contains(p.Hooks, h) {
		return nil
	}
	return []actions.Step{services.Event{Hook: h, Run: p.Run, By: p.By, From: p.From, To: p.To, Was: p.Was, Will: p.Will}.Step(s)}
}

// undoHook returns the step that calls after_rollback when a swap is undone. It comes before all
// that moves users or work, so it is undone after them.
func (s *shift) undoHook() []actions.Step {
	p := s.p
	if p.Back || !slices.Contains(p.Hooks, fleet.AfterRollback) {
		return nil
	}
	st := services.Event{Hook: fleet.AfterRollback, Run: p.Run, By: p.By, From: p.To, To: p.From, Was: p.Will, Will: p.Was}.OnUndo(s.s, s.returned)
	st.Together = together
	return []actions.Step{st}
}

// returned fails if users or work are known to be left on the new colour.
func (s *shift) returned(ctx context.Context) error {
	if s.missed != nil {
		return errors.New("some workers were not switched back")
	}
	for _, v := range livestate.ReadProxies(ctx, s.there()) {
		if v != nil && v.Live == s.p.To {
			return fmt.Errorf("users are still on %s", s.p.To)
		}
	}
	return nil
}
