package services

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/actions/reading/present"
	"ringside/actions/reading/record"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// A run looks at its lock containers every yieldPace. A rollback gives it YieldTime to notice a
// takeover, and for its last requests to arrive.
const (
	yieldPace = 500 * time.Millisecond
	YieldTime = 3 * yieldPace
)

// GivesWay lists the actions that a rollback takes over from. Builds count once they deploy.
var GivesWay = []string{"service.deploy", "service.swap", "build.run", "build.rebuild"}

// Rival is a deploy or swap that is running when a rollback is planned.
type Rival struct {
	Run     string
	To      fleet.Colour
	Deploys bool
}

// SeenLocks is one reading of a service's lock containers.
type SeenLocks []lockContainer

// NowWithLocks is like Now, and reads the locks in the same round trips.
func NowWithLocks(ctx context.Context, env *actions.Env, w World, s fleet.Service) (Present, SeenLocks) {
	var locks SeenLocks
	var wg safe.Group
	wg.Go("read the locks of "+s.Name, func() { locks = ReadLocks(ctx, w, s) })
	st := Now(ctx, env, w, s)
	wg.Wait()
	return st, locks
}

// ReadLocks may be a plan's first request, so it waits as long as Now does.
func ReadLocks(ctx context.Context, w World, s fleet.Service) SeenLocks {
	return Lock{World: w, Service: s}.read(ctx, readLimit)
}

// TakeOver returns the run that a rollback takes over from, or a zero Rival. The lock guard reports
// those that it can see; TakeOver adds a finding for any other.
func (t *Tell) TakeOver(ctx context.Context, env *actions.Env, s fleet.Service, runs []actions.RunRecord, locks SeenLocks) Rival {
	for _, r := range runs {
		var p struct{ Colour, To fleet.Colour }
		yields := r.Alive && !r.Status.Final() && r.Consent.Given() && slices.Contains(GivesWay, r.Kind) && !r.Building()
		if yields && json.Unmarshal(paramsFor(r, s), &p) == nil {
			t.rival = r.ID
			return Rival{r.ID, cmp.Or(p.Colour, p.To), p.Colour != "" && !r.Back}
		}
	}

	for _, m := range locks {
		if m.is == nil {
			continue
		}
		lock, to := heldBy(s, m.is), fleet.Colour(m.is.Labels[lockTo])
		level, _ := judge(ctx, env, s, m.is)
		if level != actions.Block || lock.Building || to != fleet.Blue && to != fleet.Green {
			continue
		}

		if t.rival = lock.Run; !guardTakesOver(ctx, env, lock.Run) {
			t.locked(s, lock, actions.Warn, "this plan takes over, and the other run stops")
			t.Findings[len(t.Findings)-1].Guard = actions.TakeoverGuard
		}
		return Rival{lock.Run, to, m.is.Labels[lockDeploys] == "true"}
	}
	return Rival{}
}

// paramsFor returns a run's parameters, or for a build, those of its deploy of one service.
func paramsFor(r actions.RunRecord, s fleet.Service) json.RawMessage {
	var build struct {
		Deploys []struct {
			Service string
			Params  json.RawMessage
		}
	}
	if Builds(&r) && json.Unmarshal(r.Params, &build) == nil {
		for _, d := range build.Deploys {
			if d.Service == s.Name {
				return d.Params
			}
		}
	}
	return r.Params
}

// guardTakesOver reports whether the lock guard sees that another account's run gives way.
func guardTakesOver(ctx context.Context, env *actions.Env, run string) bool {
	if env.Ledger == nil {
		return false
	}
	held, _ := env.Ledger.Locks(ctx)
	return slices.ContainsFunc(held, func(l actions.Lock) bool { return l.Run == run && slices.Contains(GivesWay, l.Kind) })
}

// yielding stops a run whose lock container a rollback has taken. Without a team, that is all that
// a run on another machine can see of it.
type yielding struct {
	lock  Lock
	run   string
	since string // when this execution was planned, as a run ID
	taken atomic.Pointer[actions.TakenOver]
	held  sync.Map // the run's actions.Lock, by the engine on which it was seen

	lastLook atomic.Int64 // Unix time, which also passes while a laptop sleeps
}

// Yield makes a run's steps stop, and undo nothing, once a rollback has taken over.
func (l Lock) Yield(run string, steps []actions.Step) {
	y := &yielding{lock: l, run: run, since: actions.NewID(time.Now())}
	y.lastLook.Store(time.Now().Unix())

	// A rollback may have come and gone while a deploy with a job waited for its turn.
	var mayHaveWaited atomic.Bool
	mayHaveWaited.Store(slices.ContainsFunc(steps, func(s actions.Step) bool {
		return slices.ContainsFunc(s.Effects, func(e actions.Effect) bool { return e.Verb == actions.Uses })
	}))

	for i := range steps {
		s := &steps[i]
		racesWithRollback := !s.Looks && (s.Unbroken != "" || s.Key == StepStop || s.Key == StepStart)
		do := y.untilTaken(s.Do)
		s.Do = func(ctx context.Context, pr actions.Progress) error {
			if mayHaveWaited.Load() {
				y.look(ctx, present.AnswerLimit)
				mayHaveWaited.Store(false)
			} else if racesWithRollback {
				y.look(ctx, yieldPace)
			}
			return do(ctx, pr)
		}
		if s.Undo != nil {
			s.Undo = y.untilTaken(s.Undo)
		}
	}
}

// look reports whether the run has been taken over.
func (y *yielding) look(ctx context.Context, limit time.Duration) bool {
	for _, m := range y.lock.read(ctx, limit) {
		switch {
		case m.err != nil:
		case m.is == nil:
			y.explainLoss(ctx, m.engine)
		case m.is.Labels[fleet.LabelRun] == y.run:
			y.held.Store(m.engine, heldBy(y.lock.Service, m.is))
			y.lastLook.Store(time.Now().Unix())
		case m.is.Labels[lockTookOver] == y.run:
			by := heldBy(y.lock.Service, m.is)
			y.taken.Store(new(actions.TakenOverBy(actions.RunRecord{ID: by.Run, Title: by.Title, Actor: by.Actor})))
		default: // whoever took over may have been followed by others
			y.readTakeover(ctx, m.engine)
		}
	}
	return y.taken.Load() != nil
}

// readTakeover looks in the service's record for a run that has taken over, and has ended since.
func (y *yielding) readTakeover(ctx context.Context, e *docker.Engine) (isRead bool) {
	records, err := e.Records(ctx)
	if last := record.Gather(y.lock.Service.Name, nil, records).History.Takeover; last.From == y.run && last.By > y.since {
		y.taken.Store(new(actions.TakenOver("run " + last.By + " took over")))
	}
	return err == nil
}

// explainLoss finds out why an engine has no lock container. If no other run has come and gone, it was
// pruned, and is put back.
func (y *yielding) explainLoss(ctx context.Context, e *docker.Engine) {
	isRead := y.readTakeover(ctx, e)
	if seen, ok := y.held.Load(e); ok && isRead && y.taken.Load() == nil {
		was := seen.(actions.Lock)
		_ = y.lock.take(context.WithoutCancel(ctx), e, actions.RunRecord{ID: y.run, Title: was.Title, Actor: was.Actor}) // it must not appear after the run's end
	}
}

func (y *yielding) untilTaken(act func(context.Context, actions.Progress) error) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, pr actions.Progress) error {
		gaveWay := actions.Notes{noteInconclusive: {"true"}, actions.NoteGaveWay: {"true"}}
		if mayHaveSlept := time.Since(time.Unix(y.lastLook.Load(), 0)) > record.ClaimLife; mayHaveSlept {
			y.look(ctx, claimLimit)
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
				if y.look(acting, YieldTime) {
					stop()
				}
			}
		})
		err := act(acting, pr)
		stop()
		watching.Wait()

		if err != nil && y.look(ctx, yieldPace) { // the rollback may be what made it fail
			pr.Note(gaveWay)
			return *y.taken.Load()
		}
		if err != nil && errors.As(context.Cause(ctx), new(actions.TakenOver)) { // the ledger showed it first
			pr.Note(gaveWay)
		}
		return err
	}
}

// noteStop records that a web container is about to be stopped, so that a rollback which takes over
// sends no user there. Its restart policy cannot show that, since no label says what it was.
func noteStop(ctx context.Context, e *docker.Engine, s fleet.Service, t fleet.Target) {
	if c, _ := FindContainer(ctx, e, t); c != nil {
		_ = Amend(ctx, e, s.Name, func(h *record.History) { h.Stopping = map[string]time.Time{c.ID: c.Started} }) // the rollback's watch remains
	}
}
