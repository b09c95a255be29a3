package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/services/data"
	"ringside/backends/fleet"
	"ringside/views/cli"
	view "ringside/views/services"
)

// dataRow is one piece of a service's data.
type dataRow struct {
	Name   string     `json:"name"`
	Type   string     `json:"type"`
	Engine string     `json:"engine"`
	Part   string     `json:"part"`
	Backup data.State `json:"backup"`
}

var dataColumns = []cli.Column[dataRow]{
	{Title: "DATA", Flex: true, Cell: cli.TextCell(func(r dataRow) string { return r.Name })},
	{Title: "TYPE", Cell: cli.TextCell(func(r dataRow) string { return r.Type })},
	{Title: "ENGINE", Drop: 1, Cell: cli.TextCell(func(r dataRow) string { return r.Engine })},
	{Title: "BACKUP", Cell: cli.TextCell(func(r dataRow) string { return string(r.Backup) })},
}

func readData(ctx context.Context, a *cli.App, s deployed.Service) (rows []dataRow, _ error) {
	for _, engine := range s.Engines {
		if err := s.EngineErr(engine); err != nil {
			return nil, err
		}
	}

	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()
	found, err := data.Read(ctx, a, s.Service)
	if errors.Is(err, data.ErrNotDeployed) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	for _, source := range found.Sources {
		rows = append(rows, dataRow{source.Name(), source.Type(), source.Engine, source.Part, found.StateOf(source)})
	}
	for _, part := range found.Absent {
		rows = append(rows, dataRow{Name: part, Type: "no container", Part: part, Backup: "unknown"})
	}

	outside, err := found.ReadOutside(ctx)
	for _, db := range outside {
		row := dataRow{Name: db.Variable + ": " + db.String(), Type: "outside", Backup: data.Unsaved}
		if db.MayBeOwn {
			row.Backup = "unknown"
		}
		rows = append(rows, row)
	}
	return rows, err
}

// emitData is the whole output of "services show --data".
func emitData(ctx context.Context, a *cli.App, s deployed.Service) error {
	rows, err := readData(ctx, a, s)
	if err != nil {
		return err
	}
	return cli.Emit(a.Output, rows, dataColumns)
}

// printData ends the page of a service.
func printData(ctx context.Context, a *cli.App, s deployed.Service, now time.Time) {
	rows, err := readData(ctx, a, s)
	last := view.DescribeLastBackup(s, now)
	if rows != nil {
		a.Printf("\n")
		_ = cli.Emit(a.Output, rows, dataColumns) // the next write detects a closed pipe
		last = cmp.Or(last, "none")
	}
	if err != nil {
		fmt.Fprintln(a.Err, "\nIts data is unknown: "+fleet.Reason(err))
	}
	if last != "" {
		fmt.Fprintln(a.Err, "\nLast backup: "+last+data.DescribePlace(s.History.Backup))
	}
	if good := s.History.LastGoodBackup(); !good.Began.Equal(s.History.Backup.Began) {
		fmt.Fprintln(a.Err, "Last complete backup: "+data.DescribeBackup(good, now)+data.DescribePlace(good))
	}
}
