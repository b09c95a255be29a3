package lock

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/actions/reading/present"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// takeoverWatch stops a run whose lock container a rollback has taken. Without a team, that is all that
// a run on another machine can see of it.
type takeoverWatch struct {
	lock  Lock
	run   string
	since string // when this execution was planned, as a run ID
	taken atomic.Pointer[actions.TakenOver]
	held  sync.Map // the run's actions.Lock, by the engine on which it was seen

	lastLook atomic.Int64 // Unix time, which also passes while a laptop sleeps
}

// Yield makes a run's steps stop, and undo nothing, once a rollback has taken over.
func (l Lock) Yield(run string, steps []actions.Step) {
	y := &takeoverWatch{lock: l, run: run, since: actions.NewID(time.Now())}
	y.lastLook.Store(time.Now().Unix())

	// A rollback may have come and gone while a deploy with a job waited for its turn.
	var mayHaveWaited atomic.Bool
	mayHaveWaited.Store(slices.ContainsFunc(steps, func(s actions.Step) bool {
		return slices.ContainsFunc(s.Effects, func(e actions.Effect) bool { return e.Verb == actions.Uses })
	}))

	for i := range steps {
		s := &steps[i]
		racesWithRollback := !s.Looks && (s.Unbroken != "" || s.Key == services.StepStop || s.Key == services.StepStart)
		do := y.untilTaken(s.Do)
		s.Do = func(ctx context.Context, pr actions.Progress) error {
			if mayHaveWaited.Load() {
				y.checkTaken(ctx, present.AnswerLimit)
				mayHaveWaited.Store(false)
			} else if racesWithRollback {
				y.checkTaken(ctx, yieldPace)
			}
			return do(ctx, pr)
		}
		if s.Undo != nil {
			s.Undo = y.untilTaken(s.Undo)
		}
	}
}

// checkTaken reports whether the run has been taken over.
func (y *takeoverWatch) checkTaken(ctx context.Context, limit time.Duration) bool {
	for _, m := range y.lock.read(ctx, limit) {
		switch {
		case m.err != nil:
		case m.is == nil:
			y.explainLoss(ctx, m.engine)
		case m.is.Labels[fleet.LabelRun] == y.run:
			y.held.Store(m.engine, record.LockOf(y.lock.Service, m.is))
			y.lastLook.Store(time.Now().Unix())
		case m.is.Labels[record.LabelLockTookOver] == y.run:
			by := record.LockOf(y.lock.Service, m.is)
			y.taken.Store(new(actions.TakenOverBy(actions.RunRecord{ID: by.Run, Title: by.Title, Actor: by.Actor})))
		default: // whoever took over may have been followed by others
			y.readTakeover(ctx, m.engine)
		}
	}
	return y.taken.Load() != nil
}

// readTakeover looks in the service's record for a run that has taken over, and has ended since.
func (y *takeoverWatch) readTakeover(ctx context.Context, e *docker.Engine) (isRead bool) {
	records, err := e.Records(ctx)
	if last := record.Gather(y.lock.Service.Name, nil, records).History.Takeover; last.From == y.run && last.By > y.since {
		y.taken.Store(new(actions.TakenOver("run " + last.By + " took over")))
	}
	return err == nil
}

// explainLoss finds out why an engine has no lock container. If no other run has come and gone, it was
// pruned, and is put back.
func (y *takeoverWatch) explainLoss(ctx context.Context, e *docker.Engine) {
	isRead := y.readTakeover(ctx, e)
	if seen, ok := y.held.Load(e); ok && isRead && y.taken.Load() == nil {
		was := seen.(actions.Lock)
		_ = y.lock.take(context.WithoutCancel(ctx), e, actions.RunRecord{ID: y.run, Title: was.Title, Actor: was.Actor}) // it must not appear after the run's end
	}
}

func (y *takeoverWatch) untilTaken(act func(context.Context, actions.Progress) error) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, pr actions.Progress) error {
		gaveWay := actions.Notes{services.NoteInconclusive: {"true"}, actions.NoteGaveWay: {"true"}}
		if mayHaveSlept := time.Since(time.Unix(y.lastLook.Load(), 0)) > record.ClaimLife; mayHaveSlept {
			y.checkTaken(ctx, claimLimit)
			y.lastLook.Store(time.Now().Unix())
		}
		if why := y.taken.Load(); why != nil {
			pr.Note(gaveWay)
			return actions.NothingDone(*why)
		}

		acting, stop := context.WithCancel(ctx)
		var watching safe.Group
		watching.Go("watch the lock of "+y.lock.Service.Name, func() {
			for retry.Sleep(acting, yieldPace) == nil {
				if y.checkTaken(acting, YieldTime) {
					stop()
				}
			}
		})
		err := act(acting, pr)
		stop()
		watching.Wait()

		if err != nil && y.checkTaken(ctx, yieldPace) { // the rollback may be what made it fail
			pr.Note(gaveWay)
			return *y.taken.Load()
		}
		if err != nil && errors.As(context.Cause(ctx), new(actions.TakenOver)) { // the ledger showed it first
			pr.Note(gaveWay)
		}
		return err
	}
}
