package runner

import (
	"errors"
	"fmt"
	"strings"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/backends/base/redact"
)

// finish sets the status of steps that never started and records the outcome.
func (x *run) finish(todo int) {
	x.concludeFailures()

	x.mu.Lock()
	ceded := x.cedeTakenSteps()
	end := x.outcome(todo)
	end.message = redact.Free(end.message)
	rest := append(x.deferredSteps(), ceded...)
	if x.pausedFor != nil {
		rest = append(rest, x.notePause())
	}
	if end.status == actions.Succeeded {
		rest = append(rest, x.forgetReadings()...)
	}

	for i := range x.rec.Steps {
		s := &x.rec.Steps[i]
		if end.status == actions.RolledBack && (s.Status == actions.Succeeded || s.Status == actions.Running) && !s.Acted { // read-only step
			s.Status = actions.RolledBack
			rest = append(rest, *s)
			continue
		}
		if s.Status != actions.Pending || end.status == actions.Interrupted {
			continue
		}
		why := "not started: an earlier step failed"
		switch s.Status = actions.NotStarted; {
		case end.status == actions.Cancelled:
			s.Status, why = actions.Cancelled, "not started: the run was cancelled"
		case x.gaveWay():
			why = "not started: another run took over"
		case x.missedTurn != nil:
			why = "not started: the run waited too long for another run"
		case x.undo:
			why = "not started: the run was rolled back"
		}
		if s.Error == "" {
			s.Error = why
		}
		rest = append(rest, *s)
	}
	isOvertaken := x.hasLostItsService()
	if isOvertaken {
		x.rec.MarkOvertaken()
	}
	if x.rec.MarkIfLasting() || isOvertaken {
		rest = append(rest, x.rec.Steps[0])
	}
	x.mu.Unlock()

	err := x.record(rest...)
	if x.plan.Tidy != nil {
		x.plan.Tidy()
	}
	x.unlock(&end)
	if lost := x.unrecorded(); lost != nil {
		end.note(fmt.Sprintf("this run was not recorded: %v", lost))
	}
	if (err == nil || errors.As(err, new(actions.TakenOver))) && !x.absent {
		err = x.r.end(end)
	}
	if err != nil && !errors.As(err, new(actions.TakenOver)) { // the process that took over has recorded the outcome
		x.r.mu.Lock()
		x.r.unended = append(x.r.unended, end)
		x.r.mu.Unlock()
		end.note(fmt.Sprintf("could not record the result; the targets stay locked until a retry succeeds or ringside quits: %v", err))
	}
	x.mu.Lock()
	x.rec.Status, x.rec.Error, x.rec.Ended, x.rec.Alive, x.pic = end.status, end.message, end.at, false, nil
	x.mu.Unlock()
	x.r.changed()
}

// outcome returns the run's outcome and what to do next. The caller must hold mu.
func (x *run) outcome(todo int) ending {
	end := ending{run: x.id, status: actions.Succeeded, at: x.r.env.Now()}
	count := verdict.CountSteps(&x.rec)
	left := todo - x.handled
	so := count.String() + "." + describeWaysOn(&x.rec)
	switch {
	case x.undo:
		end.status = actions.RolledBack
	case verdict.HasKeptUsers(&x.rec):
		so = "NOT ROLLED BACK: the previous release cannot serve users, so they stay. Deploy a fix."
	case len(x.standing) > 0:
		so = "Could not roll back automatically: " + named(x.standing) + ". " + so
	case x.returned:
		restored := x.plan.Restored
		for i, s := range x.plan.Steps {
			if s.RestoredIfSkipped != "" && x.rec.Steps[i].Status == actions.Skipped {
				restored = s.RestoredIfSkipped
			} else if r := x.rec.Steps[i]; s.RestoredIfUnreached != "" && !r.Acted && (r.Status == actions.Pending || r.Status == actions.NotStarted) {
				restored = s.RestoredIfUnreached
			}
		}
		so = strings.TrimSpace("Rolled back automatically. " + restored)
	}
	so = strings.TrimSpace(x.describeRecoveries(so) + " " + x.afterFailure)

	switch {
	case errors.Is(x.refused, actions.ErrBlocked) && x.plan.Continues() && x.plan.Origin.Unfinished():
		end.status, end.message = actions.Interrupted, "not continued: "+x.refused.Error()
	case x.refused != nil:
		end.status, end.message = actions.Failed, "not started: "+x.refused.Error()
	case x.missedTurn != nil && x.acts == 0 && !x.plan.Continues():
		end.status, end.message = actions.Failed, "not started: "+x.missedTurn.Error()
	case x.missedTurn != nil:
		end.status, end.message = actions.Interrupted, fmt.Sprintf("Paused; %v. %s", x.missedTurn, so)
	case x.gaveWay():
		end.status, end.message = actions.Failed, "stopped: "+x.takenOver().Error()
		if count.NotStarted > 0 && x.plan.Waves {
			end.message += ". Resume the run for its other targets."
		}
	case errors.As(x.broken, new(actions.TakenOver)):
		end.status, end.message = actions.Failed, "stopped: "+x.broken.Error()
	case errors.Is(x.broken, actions.ErrNoTeam):
		end.status, end.message = actions.Interrupted, fmt.Sprintf("stopped: %v. %s", x.broken, so)
	case x.broken != nil:
		end.status, end.message = actions.Failed, fmt.Sprintf("stopped: cannot write to the ledger: %v. %s", x.broken, so)
	case x.losses != nil && x.stop != actions.Cancelled:
		end.status, end.message = actions.Interrupted, "Paused; no longer works: "+x.losses[0]+". "+so
	case x.pausedFor != nil && x.stop != actions.Cancelled:
		end.status, end.message = actions.Interrupted, "Paused; new since the plan was made: "+summarize(x.pausedFor)+". "+so
	case x.waits:
		end.status, end.message = actions.Interrupted, "Ringside was stopped. "+so
	case x.stop == actions.Cancelled && (left > 0 || x.failures > 0):
		end.status, end.message = actions.Cancelled, so
	case x.failures > 0:
		end.status, end.message = actions.Failed, so
	case x.stop == actions.Interrupted && left > 0:
		end.status, end.message = actions.Interrupted, "Ringside was stopped. "+so
	case len(x.stuck) > 0:
		end.status, end.message = actions.Failed, fmt.Sprintf("%d of %d steps cannot be undone: %s", len(x.stuck), count.All, named(x.stuck))
	case count.Sent > 0:
		end.status, end.message = actions.Sent, count.String()+". Check whether it worked."
	}
	return end
}

func describeWaysOn(r *actions.RunRecord) string {
	switch {
	case !verdict.ContinuingHelps(r) && !r.Back && r.IsIrreversible():
		return " Nothing can be rolled back."
	case !verdict.ContinuingHelps(r):
		return ""
	case r.Back && r.HasOtherVersion():
		return " Retry the rollback."
	case r.Back:
		return " Retry the rollback or resume the run."
	case verdict.UndoingHelps(r):
		return " Resume the run or roll it back."
	case r.CanUndo():
		return " You can resume the run."
	}
	return " Nothing can be rolled back; you can resume the run."
}

// named lists the first few steps for an error message and counts the rest.
func named(steps []string) string {
	const most = 3
	if n := len(steps) - most; n > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(steps[:most], ", "), n)
	}
	return strings.Join(steps, ", ")
}
