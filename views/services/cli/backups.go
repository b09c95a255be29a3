package cli

import (
	"context"
	"fmt"
	"time"

	"ringside/actions/services/backup"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/restic"
	"ringside/views/cli"
	"ringside/views/kit"
	"ringside/views/screen"
)

// backupRow is one backup of a service.
type backupRow struct {
	Name     string    `json:"name"`
	Began    time.Time `json:"began"`
	Release  string    `json:"release"`
	Size     int64     `json:"size"`
	Verified bool      `json:"verified"`
	Dir      string    `json:"dir"`      // "" if it is not on this machine
	Copied   *bool     `json:"copied"`   // null if the repository cannot be read
	Snapshot string    `json:"snapshot"` // restic's ID
	Site     string    `json:"site"`
	Own      bool      `json:"own"`
	Note     string    `json:"note"`
}

func backupColumns(now time.Time) []cli.Column[backupRow] {
	yesIf := func(isSo bool) string {
		if isSo {
			return "yes"
		}
		return ""
	}
	describeCopy := func(r backupRow) string {
		if r.Copied == nil {
			return "?"
		}
		return yesIf(*r.Copied)
	}

	return []cli.Column[backupRow]{
		{Title: "BACKUP", Cell: cli.TextCell(func(r backupRow) string { return r.Name })},
		{Title: "AGE", Right: true, Cell: cli.TextCell(func(r backupRow) string { return kit.Age(now.Sub(r.Began)) })},
		{Title: "RELEASE", Drop: 3, Cell: cli.TextCell(func(r backupRow) string { return r.Release })},
		{Title: "SIZE", Right: true, Drop: 2, Cell: cli.TextCell(func(r backupRow) string { return human.Size(r.Size) })},
		{Title: "HERE", Drop: 1, Cell: cli.TextCell(func(r backupRow) string { return yesIf(r.Dir != "") })},
		{Title: "OFF-SITE", Cell: cli.TextCell(describeCopy)},
		{Title: "TESTED", Cell: cli.TextCell(func(r backupRow) string { return yesIf(r.Verified) })},
		{Title: "NOTE", Flex: true, Cell: cli.TextCell(func(r backupRow) string { return r.Note })},
	}
}

// emitBackups is the whole output of "services show --backups". It works without the service's servers.
func emitBackups(ctx context.Context, a *cli.App, names []string) error {
	named, err := namedServices(a, names)
	if err != nil {
		return err
	}
	s := named[0]
	if s.Machines != nil {
		return cli.Usagef("%s consists of machines, and Ringside makes no backups of those. To list them, run: %s", s.Name, advice.Command("services show", s.Name))
	}

	ctx, cancel := a.Flags.WithReadLimit(ctx, restic.ReadLimit)
	defer cancel()
	entries, unread := backup.List(ctx, a.Fleet, s)

	var rows []backupRow
	for _, e := range entries {
		row := backupRow{Name: e.Name, Began: e.Began, Release: e.Release, Size: e.Size(), Verified: e.IsVerified,
			Dir: e.Dir, Snapshot: e.Snapshot, Site: e.Site, Own: e.IsOf(s), Note: e.Remarks(s)}
		if unread == nil {
			row.Copied = new(e.Snapshot != "")
		}
		rows = append(rows, row)
	}
	if err := cli.Emit(a.Output, rows, backupColumns(time.Now())); err != nil {
		return err
	}

	switch {
	case unread != nil:
		return cli.Exitf(cli.ExitFailed, "the off-site copies are not listed: %v", unread)
	case a.Flags.Output != "table":
	case backup.HasLatest(entries, s):
		fmt.Fprintf(a.Err, "\nTo restore the newest: %s services restore %s latest\n", a.SameFleet(), s.Name)
	default:
		fmt.Fprintf(a.Err, "No backup of this site is on this machine or off-site. Another machine may have one.\nTo make one: %s services backup %s\n", a.SameFleet(), s.Name)
	}
	return nil
}

// checkBackups says whether the backups would outlast the server.
func checkBackups(ctx context.Context, a *cli.App, s fleet.Service) (string, error) {
	if offsite := s.Backups.Offsite; offsite != nil {
		return "restic can open " + offsite.Repository, backup.CheckRepository(ctx, a.Fleet, s)
	}

	switch engine, unread := backup.FindEngineHere(ctx, a, s); {
	case engine != "":
		return "backups made here stay on " + engine + ", on the disk that they protect; set backups.offsite", screen.ErrCaveat
	case unread != nil: // the engine's own check fails
		return "no off-site copy; " + fleet.Reason(unread), screen.ErrCaveat
	}
	return "no off-site copy; backups stay on the machine that makes them", nil
}
