package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/clients"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/engineholds"
	"ringside/actions/planning/livestate"
	"ringside/actions/store/accounts"
	"ringside/actions/store/ledger"
	"ringside/actions/store/team"
	"ringside/actions/store/timeline"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/screen"
)

// Stores opens the ledger, the posts of the machine's other accounts and the team's database, each when
// it is first needed.
type Stores struct {
	SharedLedger actions.Ledger // the ledger, plus other local accounts' locks and holds
	TeamLedger   *team.Ledger   // set by Ledger if the fleet has a team; SharedLedger is then the same
	LatestEnv    *actions.Env   // identifies the targets of locks and holds; never nil

	opening       *clients.Ledger
	declaring     *engineholds.Ledger // nil for an embedded fleet
	completing    bool                // the shell has asked for a completion
	peeked        bool                // the configuration was read to look for a team
	fetchesOnLoad bool                // a command is running, and not the console or a completion

	clients  *clients.Set
	config   *Config
	flags    *Flags
	out      *Output
	shutdown *Shutdown
}

// Ledger starts opening the ledger in the background; callers block only when they use it.
// Unless the fleet is embedded, it includes the locks and holds of every account on the machine.
func (s *Stores) Ledger() actions.Ledger {
	if s.opening == nil {
		s.open()
		s.shutdown.closeFirst(s.closeLedger)
	}
	s.joinTeam()
	return s.SharedLedger
}

func (s *Stores) open() {
	path := s.config.LedgerPath()
	switch embedded := s.config.Embedded; {
	case embedded != nil:
		s.use(clients.OpenTemporaryLedger(path, embedded.Holds, embedded.History))
	case s.completing:
		s.use(clients.OpenLedger(ledger.OpenCurrent, path)) // the shell would hide the message about a migration
	default:
		s.use(clients.OpenLedger(ledger.Open, path))
	}
}

func (s *Stores) use(own *clients.Ledger) {
	s.opening = own
	s.SharedLedger = own
	if s.config.Embedded == nil {
		s.declaring = &engineholds.Ledger{
			Ledger:   accounts.Share(own, s.config.sharedPlace(), func() *actions.Env { return s.LatestEnv }),
			Board:    engineholds.NewBoard(func() *docker.Set { return s.clients.Docker }),
			Timeline: own,
			Fleet:    func() *fleet.Fleet { return s.config.Fleet },

			IsReadOnly: func() bool { return s.flags.ReadOnly || s.flags.DryRun },
		}
		s.SharedLedger = s.declaring
	}
}

// FetchDeclaredHolds makes the ledger list the holds that other machines have left on the engines. Without
// a usable configuration there are none.
func (a *App) FetchDeclaredHolds(ctx context.Context) {
	if a.Stores.Team() != nil || a.Stores.declaring == nil {
		return
	}
	f, err := a.Load()
	if err != nil {
		return
	}

	if err := a.Stores.FetchHolds(ctx, &actions.Env{Fleet: f, State: watch.NewStore().State}); err != nil {
		a.Complain("holds from other machines may be missing: %v", err)
	}
	if !a.Flags.ReadOnly && !a.Flags.DryRun {
		a.Stores.declaring.Reconcile(ctx)
	}
}

// FetchHolds reads the holds on those engines whose records are not known yet.
func (s *Stores) FetchHolds(ctx context.Context, env *actions.Env) error {
	if s.declaring == nil || env.Fleet.Team != nil {
		return nil
	}

	var engines []fleet.Target
	for _, e := range env.Fleet.Engines {
		engines = append(engines, e.Target())
	}
	return s.declaring.Board.FetchHolds(ctx, env, engines)
}

// OpenForSuccessors opens the account's ledger so that it outlives the fleet's clients. It must come
// before Ledger, and adds one closer at the bottom.
func (s *Stores) OpenForSuccessors() {
	s.open()
	s.shutdown.closeLast(s.closeLedger)
}

// Succeed uses the account's ledger that first has opened for its successors, and will close.
func (s *Stores) Succeed(first *Stores) { s.use(first.opening) }

// NeedLedger fails early if the ledger cannot be opened, since no run could start.
func (s *Stores) NeedLedger(ctx context.Context) error {
	s.Ledger()
	if _, err := s.opening.Opened(ctx); err != nil {
		return fmt.Errorf("nothing was started: %w", err)
	}
	return nil
}

// closeLedger closes the ledger, and reports a migration now that no screen hides the message.
func (s *Stores) closeLedger() error {
	if l, err := s.opening.Opened(context.Background()); err == nil && l.Upgraded() != "" {
		s.out.Complain("%s", l.Upgraded())
	}
	return s.opening.Close()
}

// Acks returns the ledger's acknowledgements. Read-only commands work without them.
func (s *Stores) Acks(ctx context.Context) []actions.Ack {
	ctx, cancel := s.flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()
	list, err := s.Ledger().Acks(ctx)
	if err != nil {
		s.out.Log.Warn("cannot read the ledger", "error", err)
	}
	return list
}

// ledgerLimit is the timeout for a read-only command's ledger queries, including opening
// the ledger.
const ledgerLimit = 5 * time.Second

// RecentRuns returns the most recent runs. They are optional for a read-only command, so errors
// are only logged.
func (s *Stores) RecentRuns(ctx context.Context) []actions.RunRecord {
	ctx, cancel := s.flags.WithReadLimit(ctx, ledgerLimit)
	defer cancel()
	list, err := screen.ReadRuns(ctx, s.Ledger())
	if err != nil {
		s.out.Log.Warn("cannot read the ledger", "error", err)
	}
	return list
}

// Holds returns the holds in the ledger. As in RecentRuns, errors are only logged.
func (s *Stores) Holds(ctx context.Context) []actions.Hold {
	ctx, cancel := s.flags.WithReadLimit(ctx, ledgerLimit)
	defer cancel()
	list, err := s.Ledger().Holds(ctx)
	if err != nil {
		s.out.Log.Warn("cannot read the ledger", "error", err)
	}
	return list
}

// MissedSwitches returns the proxies that the ledger records as having missed a switch.
func (s *Stores) MissedSwitches(ctx context.Context) []actions.MissedSwitch {
	ctx, cancel := s.flags.WithReadLimit(ctx, ledgerLimit)
	defer cancel()
	list, err := s.Ledger().MissedSwitches(ctx)
	if err != nil {
		s.out.Log.Warn("cannot read the ledger", "error", err)
	}
	return list
}

// OnHold maps each host that is on hold to the reason for the hold.
func (s *Stores) OnHold(ctx context.Context, f *fleet.Fleet) map[string]string {
	holds := s.Holds(ctx)
	var runs []actions.RunRecord
	if slices.ContainsFunc(holds, func(h actions.Hold) bool { return h.TurnIn() != "" }) {
		runs = s.RecentRuns(ctx)
	}
	return alerts.QuietHosts(f, holds, runs, time.Now())
}

// Timeline returns the team's timeline, or else this account's.
func (s *Stores) Timeline() timeline.Store {
	if s.Ledger(); s.TeamLedger != nil {
		return s.TeamLedger
	}
	return s.opening
}

// borrowFrom uses the stores that a console has opened, and will close.
func (s *Stores) borrowFrom(console *Stores) {
	s.opening = console.opening
	s.declaring = console.declaring
	s.SharedLedger = console.SharedLedger
	s.TeamLedger = console.TeamLedger
}
