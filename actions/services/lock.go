package services

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/actions/planning/identity"
	"ringside/actions/reading/present"
	"ringside/actions/reading/record"
	"ringside/actions/store/ledger"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// lockImage is the empty image from which lock containers are created.
const lockImage = docker.LockImage

// lockFor is how long the lock container of an earlier release, which renews no claim, is assumed
// to belong to a live run.
const lockFor = 2 * time.Hour

// claimLimit is the timeout for checking the lock after a build. It is long because no user
// is waiting.
const claimLimit = 30 * time.Second

// Its labels, in addition to fleet.LabelLock and fleet.LabelRun.
const (
	lockTitle    = "ringside.lock.title"
	lockUser     = "ringside.lock.user"
	lockHost     = "ringside.lock.host"
	lockPID      = "ringside.lock.pid"
	lockMachine  = "ringside.lock.machine"
	lockConsole  = "ringside.lock.console"
	lockSince    = "ringside.lock.since"
	lockBuilding = "ringside.lock.building" // set while the lock container yields to a rollback
	lockTo       = "ringside.lock.to"       // see Lock.To
	lockDeploys  = "ringside.lock.deploys"
	lockKind     = "ringside.lock.kind"
	lockTookOver = "ringside.lock.took-over" // ID of the run that must stop
)

// Lock is an actions.Mutex implemented as a lock container on each of a service's
// reachable engines. The lock container is never started and has a fixed name, so only one creator
// can succeed. The lock is advisory: `docker container prune` removes it, so every step
// still checks the current state.
type Lock struct {
	World   World
	Service fleet.Service
	// Takeover lists the IDs of lock containers that may be removed, as shown to the user in the
	// plan.
	Takeover []string
	// Back is set for rollbacks, which proceed even if no engine is reachable to hold the
	// lock. The ledger still excludes other runs on this machine.
	Back bool

	To      fleet.Colour // the colour that the run deploys or swaps to; if set, a rollback may take over
	Deploys bool
	Moves   bool   // the run moves users
	Rival   string // the run that this one takes over from

	// CheckLive is called once the lock is held, and fails if the live release is not the one that the plan saw. It may be nil.
	CheckLive func(context.Context, actions.RunRecord) error
}

func (l Lock) name() string { return "ringside-lock-" + l.Service.Name }

// engines returns the engines in a fixed order, so that two concurrent callers cannot each
// lock half of them.
func (l Lock) engines() []string { return slices.Sorted(slices.Values(l.Service.Engines)) }

// Lock implements actions.Mutex.
func (l Lock) Lock(ctx context.Context, run actions.RunRecord) error {
	got := 0
	markers := l.read(ctx, present.AnswerLimit)
	var silent []error
	for _, m := range markers {
		err := m.err
		if err == nil {
			err = l.take(ctx, m.engine, run)
		}
		var held *actions.HeldError
		switch {
		case errors.As(err, &held):
			_ = l.Unlock(ctx, run) // release the lock containers acquired so far
			return err
		case err != nil:
			silent = append(silent, err) // an engine that is down must not prevent a rollback
		default:
			got++
		}
	}
	if got == 0 && !l.Back {
		return fmt.Errorf("cannot lock service %s on any of its engines: %w", l.Service.Name, errors.Join(silent...))
	}

	if l.CheckLive != nil && !run.Back {
		if err := l.CheckLive(ctx, run); err != nil {
			_ = l.Unlock(ctx, run) // or it lapses
			return fmt.Errorf("%w; %w", actions.ErrBlocked, err)
		}
	}
	return nil
}

// lockContainer is the state of the lock on one engine.
type lockContainer struct {
	engine *docker.Engine
	is     *docker.Container // nil if there is no lock container
	err    error             // the engine is unreachable
}

// read queries all engines concurrently, so that a hung engine costs only one timeout.
// Results are in the order of l.engines.
func (l Lock) read(ctx context.Context, limit time.Duration) []lockContainer {
	ctx, cancel := bound.Silence(ctx, limit)
	defer cancel()
	var out []lockContainer
	for _, name := range l.engines() {
		if e, ok := l.World.Engine(name); ok {
			out = append(out, lockContainer{engine: e})
		}
	}
	var wg safe.Group
	for i := range out {
		wg.Go("read the lock of "+l.Service.Name, func() {
			m := &out[i]
			if m.is, m.err = m.engine.Get(ctx, l.name()); docker.IsNotFound(m.err) {
				m.is, m.err = nil, nil
			}
		})
	}
	wg.Wait()
	return out
}

// take creates the lock container on an engine that has just responded.
func (l Lock) take(ctx context.Context, e *docker.Engine, run actions.RunRecord) error {
	ctx, cancel := bound.Silence(ctx, 2*present.AnswerLimit)
	defer cancel()
	for range 3 {
		_, _, err := e.Create(ctx, l.name(), l.spec(run))
		switch {
		case err == nil:
			return nil
		case docker.IsNotFound(err):
			if err := e.ImportEmpty(ctx, lockImage); err != nil {
				return err
			}
			continue
		case !docker.IsConflict(err):
			return err
		}
		c, err := e.Get(ctx, l.name())
		switch {
		case docker.IsNotFound(err):
			continue // just released
		case err != nil:
			return err
		case c.Labels[fleet.LabelRun] == run.ID:
			return nil
		case l.Rival != "" && c.Labels[fleet.LabelRun] == l.Rival:
		case !slices.Contains(l.Takeover, c.ID) && !((l.Back || run.Back) && heldBy(l.Service, c).Building):
			return &actions.HeldError{Target: l.Service.Target(), Lock: heldBy(l.Service, c)}
		}
		if err := e.Remove(ctx, c.ID, true, false); err != nil && !docker.IsNotFound(err) {
			return err
		}
		if !l.Back && !run.Back && l.dismiss(ctx, e, c, run.ID) {
			l.Rival = c.Labels[fleet.LabelRun]
		}
	}
	return fmt.Errorf("engine %s: the lock container %s keeps changing", e.Spec().Name, l.name())
}

func (l Lock) spec(run actions.RunRecord) docker.Spec {
	var s docker.Spec
	s.Config.Image, s.Config.Cmd = lockImage, []string{"locked"} // the engine requires a command, though it never runs
	s.Host.NetworkMode = "none"
	for k, v := range map[string]string{
		fleet.LabelLock: l.Service.Name, fleet.LabelRun: run.ID, lockTitle: run.Title, lockKind: run.Kind, lockUser: run.Actor.User, lockHost: run.Actor.Host,
		lockMachine: run.Actor.Machine, lockPID: strconv.Itoa(run.Actor.PID), lockConsole: run.Actor.Console, lockSince: time.Now().UTC().Format(time.RFC3339),
	} {
		s.SetLabel(k, v)
	}
	s.SetLabel(record.LabelRenewed, "true")
	if l.To != "" && !run.Back {
		s.SetLabel(lockTo, string(l.To))
		s.SetLabel(lockDeploys, strconv.FormatBool(l.Deploys))
	}
	if l.Moves {
		s.SetLabel(record.LabelMoves, "true")
	}
	if l.Rival != "" {
		s.SetLabel(lockTookOver, l.Rival)
	}
	if run.Building() {
		s.SetLabel(lockBuilding, "true")
	}
	return s
}

// Claim replaces the lock containers of a run that has finished building with ones that no longer
// yield to a rollback. It fails if a rollback has, or may have, taken one of them.
func (l Lock) Claim(ctx context.Context, run string) error {
	gone := fmt.Errorf("it gave way to a rollback of %s, or its lock was removed; check the service, then deploy the image", l.Service.Name)
	for _, m := range l.read(ctx, claimLimit) {
		if m.err != nil {
			return fmt.Errorf("cannot tell whether this run still holds the lock of %s: %w", l.Service.Name, m.err)
		}
		if m.is == nil || m.is.Labels[fleet.LabelRun] != run {
			return gone
		}
		was := heldBy(l.Service, m.is)
		if !was.Building {
			continue
		}
		err := m.engine.Remove(ctx, m.is.ID, true, false)
		if docker.IsNotFound(err) {
			return gone
		}
		if err == nil {
			err = l.take(ctx, m.engine, actions.RunRecord{ID: run, Title: was.Title, Actor: was.Actor})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// heldBy returns the lock described by a lock container's labels.
func heldBy(s fleet.Service, c *docker.Container) actions.Lock {
	pid, _ := strconv.Atoi(c.Labels[lockPID])
	since, err := time.Parse(time.RFC3339, c.Labels[lockSince])
	if err != nil {
		since = c.Created
	}
	return actions.Lock{Target: s.Target().Key(), Run: c.Labels[fleet.LabelRun], Title: c.Labels[lockTitle], Since: since, Building: c.Labels[lockBuilding] != "",
		Actor: actions.Actor{User: c.Labels[lockUser], Host: c.Labels[lockHost], Machine: c.Labels[lockMachine], PID: pid, Console: c.Labels[lockConsole]}}
}

// Unlock implements actions.Mutex. It first records how the release has fared: by now, no user waits.
func (l Lock) Unlock(ctx context.Context, run actions.RunRecord) error {
	locks := l.read(ctx, present.AnswerLimit)
	learned := HistoryIn([]actions.RunRecord{run}, l.Service)
	if l.Rival != "" {
		learned.Takeover = record.Takeover{From: l.Rival, By: run.ID}
	}
	hasNews := len(learned.Outcomes)+len(learned.Releases) > 0 || l.Rival != "" || l.Back // a rollback restores a pruned record too

	var wg safe.Group
	for _, m := range locks {
		if mayHaveLeftovers := run.Earlier != nil || l.Rival != ""; m.err == nil && mayHaveLeftovers {
			wg.Go("remove the claims of "+run.ID, func() {
				records, _ := m.engine.Records(ctx) // they do no harm
				removeLockClaims(ctx, m.engine, records, run.ID, l.Rival)
			})
		}
		if m.err == nil && hasNews {
			wg.Go("record the outcome of "+run.ID, func() {
				_ = Amend(ctx, m.engine, l.Service.Name, func(h *record.History) { *h = record.Merge(*h, learned) }) // the ledger has it too
			})
		}
	}
	wg.Wait()

	var errs []error
	for _, m := range locks {
		err := m.err
		if m.is != nil && m.is.Labels[fleet.LabelRun] == run.ID {
			limited, cancel := bound.Silence(ctx, 2*present.AnswerLimit)
			err = m.engine.Remove(limited, m.is.ID, true, false)
			cancel()
		}
		if err != nil && !docker.IsNotFound(err) && !l.Back {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// Locks adds a finding for each other run that has locked the service. It returns the
// lock containers that the plan may take over: those of dead runs, those that have expired and,
// with an override, all others.
func (t *Tell) Locks(ctx context.Context, env *actions.Env, w World, s fleet.Service) (takeover []string) {
	seen := map[string]bool{}
	for _, m := range (Lock{World: w, Service: s}).read(ctx, present.AnswerLimit) {
		if m.is == nil {
			continue // no lock container, or an engine error that is reported elsewhere
		}
		takeover = append(takeover, m.is.ID)
		lock := heldBy(s, m.is)
		if seen[lock.Run] || t.rival != "" && lock.Run == t.rival {
			continue
		}
		seen[lock.Run] = true
		if t.Back && lock.Yields(ctx, env) {
			if !inLedger(ctx, env, lock.Run) { // otherwise the lock guard reports it
				t.locked(s, lock, actions.Warn, actions.GivesWay)
			}
			continue
		}
		level, what := judge(ctx, env, s, m.is)
		if mayLapse := what == askTheHolder && record.IsRenewed(m.is); mayLapse && t.seesLapse(ctx, m) {
			level, what = actions.Note, "that run no longer responds; taking over its lock"
		} else if mayLapse {
			what += "; if that run has died, its lock expires within two minutes"
		}
		t.locked(s, lock, level, what)
	}
	return takeover
}

// locked adds the finding about one lock.
func (t *Tell) locked(s fleet.Service, lock actions.Lock, level actions.Level, advice string) {
	t.Findings = append(t.Findings, actions.Finding{Guard: "service lock", Key: "held", Level: level, Subject: s.Name, Run: lock.Run,
		Text: fmt.Sprintf("locked by %q: %s; %s", lock.Title, lock.Holder(), advice)})
}

// inLedger reports whether the ledger lists a lock held by the run.
func inLedger(ctx context.Context, env *actions.Env, run string) bool {
	if env.Ledger == nil {
		return false
	}
	held, _ := env.Ledger.Locks(ctx)
	return slices.ContainsFunc(held, func(l actions.Lock) bool { return l.Run == run })
}

// askTheHolder is the advice for a lock whose run this machine cannot look up.
const askTheHolder = "ask them, or override to take over the lock"

// judge returns the finding level and advice for a lock container. The ledger knows whether local
// runs and the team's are alive, and another account's process can be looked up.
func judge(ctx context.Context, env *actions.Env, s fleet.Service, c *docker.Container) (actions.Level, string) {
	l := heldBy(s, c)
	if env.Ledger != nil {
		run, err := env.Ledger.Run(ctx, l.Run)
		isKnown := l.Actor.Host == env.Actor.Host || env.Team != nil || run.Actor.SharesMachine(env.Actor)
		if err == nil && run.ID == l.Run && isKnown {
			if run.Alive && !run.Status.Final() {
				return actions.Block, "wait, stop that process, or override"
			}
			return actions.Note, "that run has ended; taking over its lock"
		}
	}
	if l.Actor.SharesMachine(env.Actor) && ledger.HasEnded(l.Actor) {
		return actions.Warn, "its process has ended, and left that run unfinished; taking over its lock"
	}
	if !record.IsRenewed(c) && time.Since(l.Since) > lockFor {
		return actions.Warn, fmt.Sprintf("the lock is more than %s old; taking it over", human.Span(lockFor))
	}
	return actions.Block, askTheHolder
}

// Busy describes who has locked a service, on this machine or another. It returns "" if no
// one has. Markers of runs known to be dead are ignored.
func Busy(ctx context.Context, env *actions.Env, w World, s fleet.Service) (holder string, err error) {
	if env.Ledger != nil {
		held, err := env.Ledger.Locks(ctx)
		var alone *actions.AloneError
		if err != nil && !errors.As(err, &alone) {
			return "", err
		}
		for _, l := range held {
			if !l.Expired && identity.LockApplies(env, l, s.Target()) {
				return l.Holder(), nil
			}
		}
	}
	var t Tell
	t.Locks(ctx, env, w, s)
	for _, f := range t.Findings {
		if f.Level == actions.Block {
			return f.Text, nil
		}
	}
	return "", nil
}
