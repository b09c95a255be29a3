// Package lock keeps the runs of all machines apart on one service, with a container on each of its
// engines. It also lets a rollback take over from a deploy.
package lock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// lockImage is the empty image from which lock containers are created.
const lockImage = docker.LockImage

// claimLimit is the timeout for checking the lock after a build. It is long because no user
// is waiting.
const claimLimit = 30 * time.Second

// Lock is an actions.Mutex implemented as a lock container on each of a service's
// reachable engines. The lock container is never started and has a fixed name, so only one creator
// can succeed. The lock is advisory: `docker container prune` removes it, so every step
// still checks the current state.
type Lock struct {
	World   services.World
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
	taken := 0
	var silent []error
	for _, on := range l.read(ctx, livestate.AnswerLimit) {
		err := on.err
		if err == nil {
			err = l.take(ctx, on.engine, run)
		}
		var held *actions.HeldError
		switch {
		case errors.As(err, &held):
			_ = l.Unlock(ctx, run) // release the lock containers acquired so far
			return err
		case err != nil:
			silent = append(silent, err) // an engine that is down must not prevent a rollback
		default:
			taken++
		}
	}
	if taken == 0 && !l.Back && l.Service.Machines == nil { // a cloud has nothing that only one run can create
		return fmt.Errorf("cannot lock service %s on any of its engines: %w", l.Service.Name, errors.Join(silent...))
	}

	if l.CheckLive != nil && !run.Back {
		if err := l.CheckLive(ctx, run); err != nil {
			_ = l.Unlock(ctx, run) // or it lapses
			queueOf(ctx).noteRival()
			return fmt.Errorf("%w; %w", actions.ErrBlocked, err)
		}
	}
	return nil
}

// engineLock is the state of the lock on one engine.
type engineLock struct {
	engine    *docker.Engine
	container *docker.Container // nil if there is no lock container
	err       error             // the engine is unreachable
}

// read queries all engines concurrently, so that a hung engine costs only one timeout.
// Results are in the order of l.engines.
func (l Lock) read(ctx context.Context, limit time.Duration) []engineLock {
	ctx, cancel := bound.Silence(ctx, limit)
	defer cancel()

	var out []engineLock
	for _, name := range l.engines() {
		if e, ok := l.World.Engine(name); ok {
			out = append(out, engineLock{engine: e})
		}
	}

	var wg safe.Group
	for i := range out {
		wg.Go("read the lock of "+l.Service.Name, func() {
			on := &out[i]
			if on.container, on.err = on.engine.Get(ctx, l.name()); docker.IsNotFound(on.err) {
				on.container = nil
				on.err = nil
			}
		})
	}
	wg.Wait()
	return out
}

// take creates the lock container on an engine that has just responded.
func (l Lock) take(ctx context.Context, e *docker.Engine, run actions.RunRecord) error {
	ctx, cancel := bound.Silence(ctx, 2*livestate.AnswerLimit)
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
		case !l.mayReplace(c, run):
			return &actions.HeldError{Target: l.Service.Target(), Lock: record.LockOf(l.Service, c)}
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

// mayReplace reports whether a run may remove another run's lock container.
func (l Lock) mayReplace(other *docker.Container, run actions.RunRecord) bool {
	holder := record.LockOf(l.Service, other)
	yieldsToRollback := holder.Building && (l.Back || run.Back)
	return l.isRival(holder.Run) || yieldsToRollback || slices.Contains(l.Takeover, other.ID)
}

func (l Lock) isRival(run string) bool { return l.Rival != "" && run == l.Rival }

func (l Lock) spec(run actions.RunRecord) docker.Spec {
	var s docker.Spec
	s.Config.Image = lockImage
	s.Config.Cmd = []string{"locked"} // the engine requires a command, though it never runs
	s.Host.NetworkMode = "none"
	for k, v := range map[string]string{
		fleet.LabelLock:         l.Service.Name,
		fleet.LabelRun:          run.ID,
		record.LabelLockTitle:   run.Title,
		record.LabelLockKind:    run.Kind,
		record.LabelLockUser:    run.Actor.User,
		record.LabelLockHost:    run.Actor.Host,
		record.LabelLockMachine: run.Actor.Machine,
		record.LabelLockPID:     strconv.Itoa(run.Actor.PID),
		record.LabelLockConsole: run.Actor.Console,
		record.LabelLockSince:   time.Now().UTC().Format(time.RFC3339),
	} {
		s.SetLabel(k, v)
	}

	s.SetLabel(record.LabelRenewed, "true")
	if l.To != "" && !run.Back {
		s.SetLabel(record.LabelLockTo, string(l.To))
		s.SetLabel(record.LabelLockDeploys, strconv.FormatBool(l.Deploys))
	}
	if l.Moves {
		s.SetLabel(record.LabelMoves, "true")
	}
	if l.Rival != "" {
		s.SetLabel(record.LabelLockTookOver, l.Rival)
	}

	if run.Building() {
		s.SetLabel(record.LabelLockBuilding, "true")
	}
	return s
}

// Claim replaces the lock containers of a run that has finished building with ones that no longer
// yield to a rollback. It fails if a rollback has, or may have, taken one of them.
func (l Lock) Claim(ctx context.Context, run string) error {
	gone := fmt.Errorf("it gave way to a rollback of %s, or its lock was removed; check the service, then deploy the image", l.Service.Name)
	for _, on := range l.read(ctx, claimLimit) {
		if on.err != nil {
			return fmt.Errorf("cannot tell whether this run still holds the lock of %s: %w", l.Service.Name, on.err)
		}
		if on.container == nil || on.container.Labels[fleet.LabelRun] != run {
			return gone
		}
		was := record.LockOf(l.Service, on.container)
		if !was.Building {
			continue
		}
		err := on.engine.Remove(ctx, on.container.ID, true, false)
		if docker.IsNotFound(err) {
			return gone
		}
		if err == nil {
			err = l.take(ctx, on.engine, actions.RunRecord{ID: run, Title: was.Title, Actor: was.Actor})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Unlock implements actions.Mutex. It first records how the release has fared: by now, no user waits.
func (l Lock) Unlock(ctx context.Context, run actions.RunRecord) error {
	locks := l.read(ctx, livestate.AnswerLimit)
	l.recordOutcome(ctx, locks, run)

	var errs []error
	for _, on := range locks {
		err := on.err
		if on.container != nil && on.container.Labels[fleet.LabelRun] == run.ID {
			limited, cancel := bound.Silence(ctx, 2*livestate.AnswerLimit)
			err = on.engine.Remove(limited, on.container.ID, true, false)
			cancel()
		}
		if err != nil && !docker.IsNotFound(err) && !l.Back {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// recordOutcome stores what a run has shown of its release, and removes the claims that killed runs have left.
func (l Lock) recordOutcome(ctx context.Context, locks []engineLock, run actions.RunRecord) {
	learned := services.HistoryIn([]actions.RunRecord{run}, l.Service)
	if l.Rival != "" {
		learned.Takeover = record.Takeover{From: l.Rival, By: run.ID}
	}
	hasNews := len(learned.Outcomes)+len(learned.Releases) > 0 || l.Rival != "" || l.Back // a rollback restores a pruned record too

	if l.Service.Machines != nil && len(learned.Outcomes) > 0 {
		_ = services.AmendIn(ctx, l.World, l.Service, l.Service.Machines.Cloud, func(h *record.History) { *h = record.Merge(*h, learned) }) // the ledger has it too
	}

	var wg safe.Group
	for _, on := range locks {
		if mayHaveLeftovers := run.Earlier != nil || l.Rival != ""; on.err == nil && mayHaveLeftovers {
			wg.Go("remove the claims of "+run.ID, func() {
				records, _ := on.engine.Records(ctx) // they do no harm
				removeLockClaims(ctx, on.engine, records, run.ID, l.Rival)
			})
		}
		if on.err == nil && hasNews {
			wg.Go("record the outcome of "+run.ID, func() {
				_ = services.Amend(ctx, on.engine, l.Service.Name, func(h *record.History) { *h = record.Merge(*h, learned) }) // the ledger has it too
			})
		}
	}
	wg.Wait()
}
