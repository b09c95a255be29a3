// Package cli has the commands for power, and the entry that registers the system.
package cli

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/monitoring/rules/powerrules"
	plans "ringside/actions/power"
	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/views/cli"
	"ringside/views/power"
	"ringside/views/screen"
	"ringside/views/screen/hosts"
	"ringside/views/screen/serial"
)

// System returns the system's pages, actions and commands.
func System(a *cli.App) cli.System {
	s := power.System(a.BMCs)
	s.Screen = func(func()) screen.Screen {
		return power.New(a.BMCs).WithSerial(serial.NewOpener(a.BMCs, a.Flags.ReadOnly))
	}
	s.Actions, s.Checks = plans.Actions(planClients{a}), bmcChecks(a)
	return cli.System{
		System:   s,
		Commands: func() []*cobra.Command { return []*cobra.Command{powerCommand(a)} },
		Choosers: cli.Choosers{fleet.KindHost: func(x actions.Action) cli.Chooser {
			either := x.ID == plans.RebootID
			return &cli.HostChoice{Ssh: either, OrBMC: either}
		}},
		Status: func(snap *screen.Snapshot) cli.Section {
			return summariseSites(a, hosts.Read(snap.Fleet, snap.State, snap.Now), s.Problems(snap))
		},
	}
}

// planClients keeps a dry run from sending a refused password again unasked.
type planClients struct{ *cli.App }

func (p planClients) Controller(host string) (plans.Controller, bool) {
	c, hasBMC := p.App.Controller(host)
	if hasBMC && p.Flags.DryRun {
		return withoutRetry{c}, true
	}
	return c, hasBMC
}

type withoutRetry struct{ plans.Controller }

func (w withoutRetry) BeginPlan(needs bmc.PlanNeeds) {
	needs.MayOwePower = false
	w.Controller.BeginPlan(needs)
}

// summariseSites returns the table of sites, followed by what their health leaves out.
func summariseSites(a *cli.App, list []hosts.Host, problems []problem.Problem) cli.Section {
	unread := gaps{}
	for _, h := range list {
		if h.Facts != nil && h.Facts.Parts != nil {
			unread.add(h.Facts.Parts.Gap, h.Spec.Name)
		}
	}

	section := cli.SectionOf(a.Output, siteRows(list, problems), siteColumns, func(r siteRow) bool { return r.Silent+r.Unreadable > 0 })
	printTable := section.Print
	section.Print = func() error {
		err := printTable()
		for _, line := range unread.describe() {
			a.Printf("%s\n", line)
		}
		return err
	}
	return section
}

// siteRow summarises the power states of a site's hosts. The counts by state add up to
// Hosts.
type siteRow struct {
	Kind         string `json:"kind"` // power
	Site         string `json:"site"`
	Hosts        int    `json:"hosts"` // hosts with a BMC
	On           int    `json:"on"`
	Off          int    `json:"off"`
	Turning      int    `json:"turning"`       // turning on or off
	Unknown      int    `json:"unknown"`       // the BMC answers but does not report the power state
	Silent       int    `json:"silent"`        // no answer
	Unreadable   int    `json:"unreadable"`    // wrong password, no free sessions, TLS errors and so on
	Faulty       int    `json:"faulty"`        // hosts in any power state whose BMC reports a fault
	HealthUnread int    `json:"health_unread"` // hosts whose parts were not all read
	Critical     int    `json:"critical"`      // number of critical problems
	Warnings     int    `json:"warnings"`
}

// siteRows counts hosts and their problems by site, in fleet order.
func siteRows(list []hosts.Host, problems []problem.Problem) []siteRow {
	var out []siteRow
	at := map[string]int{}
	tallies := map[int]*hosts.Tally{}
	for _, h := range list {
		i, known := at[h.Spec.Site]
		if !known {
			i = len(out)
			at[h.Spec.Site] = i
			out = append(out, siteRow{Kind: "power", Site: h.Spec.Site})
			tallies[i] = &hosts.Tally{}
		}
		out[i].Hosts++
		tallies[i].Add(h.Status)
		if h.Facts != nil && h.Facts.Parts != nil && !h.Facts.Examined() {
			out[i].HealthUnread++
		}
	}
	for i, t := range tallies {
		r, k := &out[i], t.Kinds
		r.On, r.Off, r.Turning, r.Unknown = k[hosts.On], k[hosts.Off], k[hosts.Turning], k[hosts.Unknown]
		r.Silent, r.Unreadable, r.Faulty = k[hosts.Silent], k[hosts.Unreadable]+k[hosts.Unread], t.Warning+t.Critical
		for _, p := range problems {
			if p.Subject.Site != r.Site {
				continue
			}
			if p.Severity == problem.Critical {
				r.Critical++
			} else {
				r.Warnings++
			}
		}
	}
	return out
}

var siteColumns = []cli.Column[siteRow]{
	{Title: "SITE", Cell: cli.TextCell(func(r siteRow) string { return cmp.Or(r.Site, "no site") })},
	{Title: "STATUS", Cell: func(r siteRow) cli.Cell {
		switch {
		case r.Critical > 0:
			return cli.Cell{Text: fmt.Sprintf("%d critical", r.Critical), Style: cli.BadStyle}
		case r.Warnings > 0:
			return cli.Cell{Text: human.Count(r.Warnings, "warning"), Style: cli.WarnStyle}
		case r.HealthUnread > 0:
			return cli.Cell{Text: "health unknown", Style: cli.WarnStyle}
		}
		return cli.Cell{Text: "OK", Style: cli.GoodStyle}
	}},
	{Title: "HOSTS", Right: true, Cell: cli.NumberCell(func(r siteRow) int { return r.Hosts })},
	{Title: "ON", Right: true, Cell: cli.NumberCell(func(r siteRow) int { return r.On })},
	{Title: "OFF", Right: true, Cell: cli.NumberCell(func(r siteRow) int { return r.Off })},
	{Title: "TURNING", Drop: 2, Right: true, Cell: cli.NumberCell(func(r siteRow) int { return r.Turning })},
	{Title: "UNKNOWN", Drop: 1, Right: true, Cell: cli.NumberCell(func(r siteRow) int { return r.Unknown })},
	{Title: "SILENT", Right: true, Cell: cli.NumberCell(func(r siteRow) int { return r.Silent })},
	{Title: "UNREADABLE", Right: true, Cell: cli.NumberCell(func(r siteRow) int { return r.Unreadable })},
	{Title: "FAULTY", Right: true, Cell: cli.NumberCell(func(r siteRow) int { return r.Faulty })},
}

func bmcChecks(a *cli.App) (out []screen.Check) {
	for _, c := range a.BMCs.All() {
		out = append(out, screen.Check{Kind: "bmc", Name: c.Host().Name, Do: func(ctx context.Context) (string, error) {
			f, err := c.Status(ctx)
			if err != nil {
				return "", err
			}
			if gap := c.CheckRedfish(ctx); gap != "" {
				return describe(f) + "; health unknown: " + powerrules.DescribeGap(gap).String(), screen.ErrCaveat
			}
			return describe(f), screen.CaveatIf(f.Insecure != "")
		}})
	}
	return out
}

// describe summarises the connection to a readable BMC.
func describe(f *bmcstate.Facts) string {
	text := f.Driver
	if f.Suite > 0 {
		text += fmt.Sprintf(", cipher suite %d", f.Suite)
	}
	if f.Insecure != "" {
		text += ", not verified: " + f.Insecure
	}
	return text
}
