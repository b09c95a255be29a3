// Package team shares a ledger between bastions through PostgreSQL. The database decides locks,
// holds and approvals. Each bastion's own ledger is its journal: it has everything that the bastion
// did, and an outbox beside it lists what the database may still lack.
package team

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"ringside/actions"
	"ringside/actions/store/ledger"
	"ringside/actions/store/team/database"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Options says what a team's ledger is built on.
type Options struct {
	Fleet    *fleet.Fleet   // it has a Team
	Own      actions.Ledger // the journal, with whatever the machine's accounts share
	Journal  func(context.Context) (*ledger.Ledger, error)
	Dir      string              // the state directory
	Env      func() *actions.Env // used to identify targets
	ReadOnly bool                // upload nothing
}

// Ledger implements actions.Ledger and actions.Team.
type Ledger struct {
	DB *database.DB

	o       Options
	dir     string // what this account keeps about this database
	bastion string // identifies the journal
	life    context.Context
	stop    context.CancelFunc
	workers safe.Group

	flushing, swapping, joining, mending sync.Mutex

	mended atomic.Bool // this process has uploaded the journal after a restore

	mu    sync.Mutex
	going map[string]*execution // by run
	known map[string]version    // the runs last listed, by ID
	last  *state                // the last reading
	saved time.Time             // when that was written to its file
}

// New returns a team's ledger. It connects on first use.
func New(o Options) *Ledger {
	host, _ := os.Hostname()
	l := &Ledger{DB: database.New(o.Fleet), o: o, dir: filepath.Join(o.Dir, "team", short(o.Fleet.Team.Database)), bastion: short(host + " " + o.Dir),
		going: map[string]*execution{}, known: map[string]version{}}
	l.DB.Remember(l.bastion, filepath.Join(l.dir, "database.json"))
	l.life, l.stop = context.WithCancel(context.Background())
	return l
}

func short(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }

// syncEvery is how often a long-lived process exchanges records with the database.
const syncEvery = 10 * time.Second

// KeepInSync uploads the journal and exchanges records in the background, until the ledger is closed.
func (l *Ledger) KeepInSync() {
	l.workers.Go("sync with the team", func() {
		for l.life.Err() == nil {
			_, _ = l.Sync(l.life) // State reports what is wrong, and the next round retries
			retry.Rest(l.life, syncEvery, nil)
		}
	})
}

// Sync uploads all that the database lacks, and returns the number of runs from before this bastion joined.
func (l *Ledger) Sync(ctx context.Context) (joined int, err error) {
	if err := l.DB.Ping(ctx); err != nil {
		return 0, err
	}
	if err := l.flush(ctx); err != nil {
		return 0, err
	}

	mended, err := l.mend(ctx)
	if err == nil {
		err = l.swapRecords(ctx)
	}
	if err == nil && !l.o.ReadOnly {
		err = l.swapAllEvents(ctx)
	}
	if err != nil {
		return 0, err
	}

	joined, err = l.join(ctx, true)
	return mended + joined, err
}

// Refresh implements actions.Team. It asks the database only if there is something to exchange.
func (l *Ledger) Refresh(ctx context.Context) {
	if l.flush(ctx) == nil && l.swapRecords(ctx) == nil { // the team guard reports errors
		_, _ = l.join(ctx, false)
	}
}

// Close stops renewing leases and closes the connections. It leaves the journal open.
func (l *Ledger) Close() error {
	l.stop()
	l.workers.Wait()
	l.DB.Close()
	return nil
}

// object is the argument of a function of the database.
type object = map[string]any
