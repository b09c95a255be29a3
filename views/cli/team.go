package cli

import (
	"context"
	"os"
	"path/filepath"

	"ringside/actions"
	"ringside/actions/approval"
	"ringside/actions/store/team"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/views/screen"
)

// joinTeam puts the team's ledger over the machine's, if the configuration has a team.
func (a *App) joinTeam() {
	if a.TeamLedger != nil || a.Fleet == nil && a.peeked {
		return
	}
	if a.Embedded != nil && a.Embedded.Team != nil {
		return
	}
	f := a.Fleet
	if f == nil {
		f, a.peeked = a.peek(), true
	}
	if f == nil || f.Team == nil || a.LedgerPath() == "" {
		return
	}
	a.TeamLedger = team.New(team.Options{Fleet: f, Own: a.SharedLedger, Journal: a.opening.Opened, Dir: filepath.Dir(a.LedgerPath()),
		Env: func() *actions.Env { return a.LatestEnv }, ReadOnly: a.Flags.ReadOnly})
	a.SharedLedger, a.Closers = a.TeamLedger, append(a.Closers, a.closeTeam)
}

// closeTeam closes the team's ledger, and reports a restore now that no screen hides the message.
func (a *App) closeTeam() error {
	if a.TeamLedger.HasMended() {
		a.Complain("the team's database went back in time, by a restore or a failover; this bastion has uploaded its journal again")
	}
	return a.TeamLedger.Close()
}

// peek reads the configuration for a command that needs only the ledger. Such a command also works
// if the file is broken, but then without the team.
func (a *App) peek() *fleet.Fleet {
	if a.Embedded != nil {
		return a.Embedded.Fleet
	}
	path, found, err := fleet.Find(a.Flags.Config, a.Getenv)
	if info, bad := os.Stat(path); err != nil || !found || bad != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return nil
	}
	f, err := fleet.Load(a.signalled, path)
	if _, never := os.Stat(filepath.Join(a.StateDir(), "team")); err != nil && never == nil {
		a.Complain("using only this bastion's records, because the configuration cannot be read; see %s", advice.Command("check"))
	}
	return f
}

// Team returns the fleet's team, or nil.
func (a *App) Team() actions.Team {
	if a.Ledger(); a.TeamLedger != nil {
		return a.TeamLedger
	} else if a.Embedded != nil {
		return a.Embedded.Team
	}
	return nil
}

// TeamState reads the team's database. It is zero without a team.
func (a *App) TeamState(ctx context.Context) actions.TeamState {
	if t := a.Team(); t != nil {
		return t.State(ctx)
	}
	return actions.TeamState{}
}

// WarnIfAlone says so if the team's database is gone, and what that means for the command.
func (a *App) WarnIfAlone(s actions.TeamState, means string) {
	if s.Err != nil {
		a.Complain("%s: %v", means, s.Err)
	}
}

// fetchRecords gets the team's records before a command reads them. The console does that in the background.
func (a *App) fetchRecords() {
	if a.Fleet.Team != nil && a.handling && a.Team() != nil && a.TeamLedger != nil && a.TeamLedger.SharesRecords() {
		a.TeamLedger.Refresh(a.signalled)
	}
}

// Review shows a colleague's request as its plan, and asks for the plan's confirmation.
func (a *App) Review(ctx context.Context, q actions.Request) error {
	j := Job{Plan: approval.AsPlan(q)}
	switch {
	case a.HandsOver():
		return a.handOver(screen.RunAct{Run: q.ID, What: "review"})
	case a.Flags.DryRun:
		if err := Emit(a, planRows(j), planColumns); err != nil {
			return err
		}
		return ExitQuietly(ExitPlanned)
	case !a.Flags.Yes && (!a.IsTerminal(a.In) || !a.IsTerminal(a.Err)):
		return Usagef("approving needs confirmation, but there is no terminal: read the plan with --dry-run, then add --yes")
	}
	if a.present(j); a.Flags.Yes {
		return nil
	}
	return a.ask(ctx, j)
}
