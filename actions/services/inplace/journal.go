package inplace

import (
	"context"
	"errors"

	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/lock"
)

// journal writes a run's progress into the Change on the server, where any machine can read it.
type journal struct {
	*server
	run string
}

// amend changes the run's Change on the server. Once another run has begun its own, this one may do nothing more.
func (j journal) amend(ctx context.Context, change func(*record.Change)) error {
	return j.amendHistory(ctx, func(h *record.History) { change(&h.Change) })
}

func (j journal) amendHistory(ctx context.Context, change func(*record.History)) error {
	var overtaken error
	err := services.Amend(ctx, j.engine, j.service.Name, func(h *record.History) {
		if other := h.Change.Run; other != j.run && other != "" {
			overtaken = lock.ChangedSincePlan(j.service, other)
			return
		}
		serial := h.Change.Serial
		change(h)
		h.Change.Serial = serial + 1
	})
	return errors.Join(err, overtaken)
}

func (j journal) recordPhase(ctx context.Context, phase record.Phase) error {
	return j.amend(ctx, func(c *record.Change) { c.Phase = phase })
}

// admitUsers records that the saved data may lack what users write from now on.
// opener is the ID of the only job that can let them in, or "".
func (j journal) admitUsers(ctx context.Context, opener string) error {
	return j.amend(ctx, func(c *record.Change) {
		c.Opener = ""
		if c.Private {
			c.Opener = opener
		}
		c.Private = false
	})
}
