package command

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"ringside/actions/reading/setup"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/views/cli"
)

// findDrift returns what has appeared on the monitored hosts or gone, as rows that never fail.
// It leaves out the hosts whose login has failed, since a second refusal could lock the account.
func findDrift(ctx context.Context, a *cli.App, failed map[string]bool) (rows []checkRow) {
	f := a.Fleet
	if a.Embedded != nil || (a.HostList.Inventory == nil && len(a.Survey.Watched()) == 0) {
		return nil
	}
	baseline := setup.LoadBaseline(a.StateDir(), f.File)
	if a.HostList.Inventory != nil && a.HostList.InUse.At.IsZero() { // its hosts are unknown, not gone
		return nil
	}

	hosts := slices.DeleteFunc(survey.NewSource(f, a.SSH).Watched(), func(h *survey.Host) bool { return failed[h.Spec().Name] })
	readings := setup.ReadHosts(ctx, hosts, survey.Quick, cmp.Or(a.Flags.ReadTimeout, survey.ReadLimit))
	if ctx.Err() != nil {
		return nil
	}

	if a.HostList.Inventory != nil && a.HostList.InUse.Unparsed != nil {
		baseline.ListHasGaps = true
		rows = append(rows, checkRow{Kind: setup.NotCompared, Name: "inventory", OK: true, Detail: "hosts may be missing, because " + a.HostList.InUse.Gap()})
	}
	for _, d := range baseline.Advance(f, readings) {
		rows = append(rows, checkRow{Kind: d.Kind, Name: d.Hosts, OK: true, Detail: d.What})
	}
	saveBaseline(a, baseline, f.File)
	return rows
}

// writtenByInit reports whether init made the configuration from hosts. Only then does check run the
// inventory each time: others rely on "every" to spare a slow one.
func writtenByInit(a *cli.App) bool {
	path, found, err := fleet.Find(a.Flags.Config, a.Getenv)
	return err == nil && found && setup.LoadBaseline(a.StateDir(), path).FromInit
}

func saveBaseline(a *cli.App, b *setup.Baseline, config string) {
	if a.Flags.DryRun || a.Flags.ReadOnly {
		return
	}
	if err := b.Save(a.StateDir(), config); err != nil {
		a.Complain("the next check cannot compare the hosts with today's list: %s", err)
	}
}

// printChecks puts the differences below a table, where no column cuts off the lines to add.
func printChecks(a *cli.App, rows, drift []checkRow) error {
	if a.Flags.Output != "table" {
		return cli.Emit(a.Output, slices.Concat(rows, drift), checkColumns(a))
	}

	if err := printCheckTable(a, rows); err != nil {
		return err
	}
	if drift != nil {
		a.Printf("\n")
	}
	for _, d := range drift {
		a.Sayf("%s: %s: %s\n", d.Kind, d.Name, d.Detail)
	}
	return nil
}

func printCheckTable(a *cli.App, rows []checkRow) error {
	if !a.IsBrief() {
		return cli.Emit(a.Output, foldChecks(rows), checkColumns(a))
	}

	notable := slices.DeleteFunc(slices.Clone(rows), func(r checkRow) bool { return r.OK && !r.hasCaveat })
	for _, r := range foldChecks(notable) {
		sign := a.Glyphs().Bullet
		if !r.OK {
			sign = a.Theme().Bad.Paint(a.Glyphs().Bad + " failed:")
		}
		a.Sayf("%s %s: %s\n", sign, strings.TrimSpace(r.Kind+" "+r.Name), r.Detail)
	}
	if !slices.ContainsFunc(rows, func(r checkRow) bool { return !r.OK }) {
		a.Sayf("%s %d checks passed.\n", a.Glyphs().Good, len(rows))
	}
	return nil
}
