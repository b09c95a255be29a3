package watcher

import (
	"context"
	"errors"

	"ringside/actions/monitoring/alerts"
	"ringside/actions/problem"
)

// endRecoveredAcks removes the acknowledgements whose problems are over, so that the next outage is news.
func (w *Watcher) endRecoveredAcks(ctx context.Context, m alerts.Moment) (err error) {
	isOnlyWitness := w.role == Serve || w.alone
	isTooBrief := w.role == Command && !w.alone
	if len(m.Acks) == 0 || isTooBrief {
		return nil
	}

	var unseen []problem.Problem
	for _, e := range w.stored {
		if isOpenProblem(e) && (!isOnlyWitness || !w.canTell(m, e)) {
			unseen = append(unseen, recallProblem(e))
		}
	}

	w.recoveries.TrustsOneReading = w.role == Command
	for _, a := range w.recoveries.Update(m, unseen) {
		a.Text += " (recovered)"
		err = errors.Join(err, w.ledger.Unacknowledge(ctx, a, ""))
	}
	return err
}
