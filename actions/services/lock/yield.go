package lock

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/network"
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
	w := &takeoverWatch{lock: l, run: run, since: actions.NewID(time.Now())}
	w.lastLook.Store(time.Now().Unix())

	// A rollback may have come and gone while a deploy with a job waited for its turn.
	var mayHaveWaited atomic.Bool
	mayHaveWaited.Store(slices.ContainsFunc(steps, func(s actions.Step) bool {
		return slices.ContainsFunc(s.Effects, func(e actions.Effect) bool { return e.Verb == actions.Uses })
	}))

	for i := range steps {
		s := &steps[i]
		replacesColour := s.Key == services.StepStop || s.Key == services.StepStart
		racesWithRollback := !s.Looks && (s.Unbroken != "" || replacesColour)
		do := w.untilTaken(s.Do)
		s.Do = func(ctx context.Context, pr actions.Progress) error {
			if mayHaveWaited.Load() {
				w.checkTaken(ctx, livestate.AnswerLimit)
				mayHaveWaited.Store(false)
			} else if racesWithRollback {
				w.checkTaken(ctx, yieldPace)
			}
			return do(ctx, pr)
		}
		if s.Undo != nil {
			s.Undo = w.untilTaken(s.Undo)
		}
	}
}

// checkTaken reports whether the run has been taken over.
func (w *takeoverWatch) checkTaken(ctx context.Context, limit time.Duration) bool {
	ctx = network.Untracked(ctx) // a hook that fails meanwhile must not run again
	for _, on := range w.lock.read(ctx, limit) {
		switch {
		case on.err != nil:
			continue
		case on.container == nil:
			w.explainLoss(ctx, on.engine)
		case on.container.Labels[fleet.LabelRun] == w.run:
			w.held.Store(on.engine, record.LockOf(w.lock.Service, on.container))
			w.lastLook.Store(time.Now().Unix())
		case on.container.Labels[record.LabelLockTookOver] == w.run:
			by := record.LockOf(w.lock.Service, on.container)
			w.taken.Store(new(actions.TakenOverBy(actions.RunRecord{ID: by.Run, Title: by.Title, Actor: by.Actor})))
		default: // whoever took over may have been followed by others
			w.readTakeover(ctx, on.engine)
		}
	}
	return w.taken.Load() != nil
}

// readTakeover looks in the service's record for a run that has taken over, and has ended since.
func (w *takeoverWatch) readTakeover(ctx context.Context, e *docker.Engine) (isRead bool) {
	records, err := e.Records(ctx)
	if last := record.Gather(w.lock.Service.Name, nil, records).History.Takeover; last.From == w.run && last.By > w.since {
		w.taken.Store(new(actions.TakenOver("run " + last.By + " took over")))
	}
	return err == nil
}

// explainLoss finds out why an engine has no lock container. If no other run has come and gone, it was
// pruned, and is put back.
func (w *takeoverWatch) explainLoss(ctx context.Context, e *docker.Engine) {
	isRead := w.readTakeover(ctx, e)
	if seen, ok := w.held.Load(e); ok && isRead && w.taken.Load() == nil {
		was := seen.(actions.Lock)
		_ = w.lock.take(context.WithoutCancel(ctx), e, actions.RunRecord{ID: w.run, Title: was.Title, Actor: was.Actor}) // it must not appear after the run's end
	}
}

// untilTaken wraps a step's function, so that it does not begin after a takeover, and is cancelled by one.
func (w *takeoverWatch) untilTaken(act func(context.Context, actions.Progress) error) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, pr actions.Progress) error {
		gaveWay := actions.Notes{services.NoteInconclusive: {"true"}, actions.NoteGaveWay: {"true"}}
		if mayHaveSlept := time.Since(time.Unix(w.lastLook.Load(), 0)) > record.ClaimLife; mayHaveSlept {
			w.checkTaken(ctx, claimLimit)
			w.lastLook.Store(time.Now().Unix())
		}
		if why := w.taken.Load(); why != nil {
			pr.Note(gaveWay)
			return actions.NothingDone(*why)
		}

		acting, stop := context.WithCancel(ctx)
		var watching safe.Group
		watching.Go("watch the lock of "+w.lock.Service.Name, func() {
			for retry.Sleep(acting, yieldPace) == nil {
				if w.checkTaken(acting, YieldTime) {
					stop()
				}
			}
		})
		err := act(acting, pr)
		stop()
		watching.Wait()

		if err != nil && w.checkTaken(ctx, yieldPace) { // the rollback may be what made it fail
			pr.Note(gaveWay)
			return *w.taken.Load()
		}
		if err != nil && errors.As(context.Cause(ctx), new(actions.TakenOver)) { // the ledger showed it first
			pr.Note(gaveWay)
		}
		return err
	}
}
