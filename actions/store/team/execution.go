package team

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/store/team/database"
	"ringside/backends/base/retry"
)

// execution is a run that this process is executing.
type execution struct {
	l     *Ledger
	alone bool          // it continues without the database
	turn  chan struct{} // held during a call, so that writes arrive in order
	ended chan struct{}
	token int64  // 0 until the database knows the execution; guarded by turn
	era   string // of the database that gave the token; likewise

	mu        sync.Mutex
	entry     runEntry
	unsent    map[int]stepRow
	announced map[int]time.Time // the start of each step that the database has allowed
	built     bool              // it no longer gives way to a rollback
	lost      error             // a TakenOver
	renewed   time.Time         // when the lease last was
}

func (l *Ledger) execution(run string) *execution {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.going[run]
}

// isStartingRun reports whether a run of this process has yet to write its first step or renewal.
func (l *Ledger) isStartingRun() bool {
	l.mu.Lock()
	going := slices.Collect(maps.Values(l.going))
	l.mu.Unlock()

	return slices.ContainsFunc(going, func(x *execution) bool {
		x.mu.Lock()
		defer x.mu.Unlock()
		return x.renewed.IsZero()
	})
}

// Step implements actions.Ledger. A step that is about to act waits for the database, whose answer
// proves that the run still has its locks, unless the run is committed. Other records wait
// in memory while the database is gone.
func (l *Ledger) Step(ctx context.Context, run string, steps ...actions.StepRecord) error {
	x := l.execution(run)
	if err := l.o.Own.Step(ctx, run, steps...); err != nil || x == nil {
		return err
	}

	acts := x.queue(steps)
	needsLease := acts && !x.alone && !actions.IsCommitted(ctx)
	err := x.send(ctx, nil)
	for needsLease && errors.Is(err, actions.ErrNoTeam) && retry.Sleep(ctx, 100*time.Millisecond) == nil { // it may be restarting
		if again := x.send(ctx, nil); ctx.Err() == nil || again == nil {
			err = again
		}
	}
	switch {
	case !errors.Is(err, actions.ErrNoTeam):
	case needsLease:
		return err
	case acts || slices.ContainsFunc(steps, func(s actions.StepRecord) bool { return s.Undoing }):
		err = x.fallBehind()
	default:
		return nil
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, s := range steps {
		if err == nil && s.Status == actions.Running && s.Acted {
			x.announced[s.Index] = s.Started
		}
	}
	return err
}

// queue notes steps for the next write, and reports whether one of them is about to act.
func (x *execution) queue(steps []actions.StepRecord) (acts bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, s := range steps {
		row := rowOf(s)
		row.Log = x.unsent[s.Index].Log
		x.unsent[s.Index], x.built = row, x.built || s.EndsBuilding()
		began, known := x.announced[s.Index]
		acts = acts || s.Status == actions.Running && s.Acted && !s.Undoing && !(known && began.Equal(s.Started))
	}
	return acts
}

// SaveLog implements actions.Ledger.
func (l *Ledger) SaveLog(ctx context.Context, run string, step int, lines []string) error {
	x := l.execution(run)
	if err := l.o.Own.SaveLog(ctx, run, step, lines); err != nil || x == nil {
		return err
	}
	x.mu.Lock()
	x.unsent[step] = stepRow{Index: step, Body: x.unsent[step].Body, Log: new(body(lines))} // it goes with the step's result
	x.mu.Unlock()
	return nil
}

// End implements actions.Ledger. What the database does not get now, it gets from the outbox.
func (l *Ledger) End(ctx context.Context, run string, status actions.Status, message string, at time.Time) error {
	x := l.execution(run)
	if x != nil {
		at = x.dateEnd(at)
	}
	ownErr := l.o.Own.End(ctx, run, status, message, at)
	if x == nil || ownErr != nil && !errors.As(ownErr, new(actions.TakenOver)) {
		return ownErr
	}
	l.mu.Lock()
	delete(l.going, run)
	l.mu.Unlock()
	close(x.ended)
	_ = l.swapRecords(ctx) // before the locks go, so that the next run on these targets has them
	err := ownErr
	if err == nil {
		err = x.send(ctx, object{"status": status, "error": database.Text(message), "ended": stamp(at)})
	}
	x.release(err != nil)
	_ = l.flush(ctx) // a later flush retries
	return ownErr
}

// dateEnd returns when the execution has ended. One that slept through the loss of its lease must not
// appear in the history after the colleague who finished the run.
func (x *execution) dateEnd(noticed time.Time) time.Time {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.lost != nil {
		return cmp.Or(x.renewed, x.entry.Began)
	}
	return noticed
}

// send writes what is queued and renews the lease. With end, it also ends the run.
func (x *execution) send(ctx context.Context, end object) error {
	select {
	case x.turn <- struct{}{}:
		defer func() { <-x.turn }()
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", actions.ErrNoTeam, ctx.Err())
	}
	x.mu.Lock()
	entry, lost, sent := x.entry, x.lost, maps.Clone(x.unsent)
	p := object{"id": entry.Run, "token": x.token, "lease": x.l.o.Fleet.Team.Lease.Seconds()}
	if x.built {
		p["built"] = true
	}
	x.mu.Unlock()
	if lost != nil {
		return lost
	}
	if len(sent) > 0 {
		p["steps"] = slices.Collect(maps.Values(sent))
	}
	maps.Copy(p, end)
	var answer uploaded
	var err error
	if x.token != 0 {
		err = x.l.DB.Call(ctx, "write_run", p, &answer)
		if era, _ := x.l.DB.Era(); err == nil && era != x.era { // it may have lost the run, and given its locks away
			x.token, entry.Behind = 0, true
		}
	}
	if x.token == 0 {
		answer, err = x.l.upload(ctx, entry, end == nil)
		x.token = answer.Token
		x.era, _ = x.l.DB.Era()
	}
	if err != nil {
		return err
	}
	if answer.Lost != "" {
		lost = x.l.explainLoss(ctx, entry, actions.TakenOver(answer.Lost))
	}

	x.mu.Lock()
	defer x.mu.Unlock()
	x.lost = lost
	if lost == nil {
		x.renewed = time.Now()
	}
	maps.DeleteFunc(x.unsent, func(i int, row stepRow) bool { return sent[i] == row })
	return x.lost
}

// explainLoss tells the loss of the lease from that of the run itself, which another machine may have resumed.
func (l *Ledger) explainLoss(ctx context.Context, entry runEntry, why actions.TakenOver) error {
	latest, version, err := l.find(ctx, entry.Run)
	isFromDatabase := err == nil && version != 0
	if isFromDatabase && attempts(latest)[0] == entry.Attempt {
		return actions.LeaseLost{TakenOver: why}
	}
	return why
}

// renew keeps the lease and uploads events, also while a long step writes nothing.
func (x *execution) renew() {
	tick := time.NewTicker(x.l.o.Fleet.Team.Lease / 3)
	defer tick.Stop()
	for {
		select {
		case <-x.ended:
			return
		case <-x.l.life.Done():
			x.release(true)
			return
		case <-tick.C:
			if x.send(x.l.life, nil) == nil { // otherwise the next step reports it
				x.l.sendEvents(x.l.life)
			}
		}
	}
}

// fallBehind notes that the run acts without the database's consent, so that overlaps are looked for.
func (x *execution) fallBehind() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.entry.Behind {
		return nil
	}
	x.entry.Behind = true
	return x.l.put(x.entry.file(), x.entry)
}

// release leaves the run's entry to whoever flushes the outbox, or removes it if nothing is owed.
func (x *execution) release(owed bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.entry.Owner = nil; owed || x.entry.Behind {
		_ = x.l.put(x.entry.file(), x.entry) // otherwise it is free once this process has exited
	} else {
		x.l.drop(x.entry.file())
	}
}
