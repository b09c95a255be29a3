package cli

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/maintenance"
	"ringside/actions/planning/livestate"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/views/cli"
)

func hostsMaintain(a *cli.App) *cobra.Command {
	x, _ := a.Actions.Get(maintenance.ID)
	c := &cobra.Command{Use: "maintain HOST...", Annotations: cli.RunsPlans(), Short: strings.TrimSuffix(x.Help, "."),
		Example: "  ringside hosts maintain tag:storage --dry-run\n  ringside hosts maintain --rack t02 --wave 5 --hours 22:00-06:00 --command 'apt-get -y upgrade'",
		Long: `Reboot hosts in as few waves as Swift's partitions and the services allow. Before each
wave, Ringside checks what is down and plans again. It puts the wave's hosts on hold,
drains them and reboots them. The hosts return to service once everything that ran on
them is running again, and Swift has made a replication pass.

A host that does not come back pauses the run. "ringside runs resume" waits for it again.
To continue without that host, put it on hold first. "ringside hosts waves" shows the
progress. The exit code is 3 unless every host was done.`}
	for _, arg := range x.Args {
		cli.AddArgFlag(c, arg)
	}
	cli.RefuseRepeats(c, "change")
	due := c.Flags().Bool("reboot-due", false, "only hosts that have a newer kernel or /run/reboot-required")
	choice := &cli.HostChoice{Ssh: true}
	choice.Flags(a, c)
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		a.BeginPlanning(x)
		values := actions.Args{}
		for _, arg := range x.Args {
			values[arg.Name] = c.Flags().Lookup(arg.Name).Value.String()
		}
		if err := cli.CheckArgs(c, x, args, values); err != nil {
			return err
		}
		if err := choice.Check(args); err != nil {
			return err
		}
		picked, err := choice.PickForRun(a, args)
		if err != nil {
			return err
		}
		if *due {
			var unknown []string
			if picked, unknown = selectRebootDue(ctx, a, picked); unknown != nil {
				a.Complain("skipped: %s. No newer kernel is in /boot, but other packages may need a reboot; check with needs-restarting -r", fleet.Fold(unknown))
			} else if len(picked) == 0 {
				a.Complain("no reboot is due")
			}
			if len(picked) == 0 {
				return choice.Finish(a, ctx.Err())
			}
		}

		var targets []fleet.Target
		for _, h := range picked {
			targets = append(targets, h.Target())
		}
		return choice.Finish(a, a.Act(ctx, x, targets, &watch.State{}, values))
	})
	return c
}

// selectRebootDue keeps the hosts that do not answer too, so that the plan names them.
func selectRebootDue(ctx context.Context, a *cli.App, hosts []fleet.Host) (due []fleet.Host, unknown []string) {
	unsure := make([]bool, len(hosts))
	upToDate := make([]bool, len(hosts))
	var wg safe.Group
	for i, spec := range hosts {
		if h := a.Survey.Host(spec.Name); h != nil {
			wg.Go("read "+spec.Name, func() {
				f, err := h.Facts(ctx, survey.Detail{})
				unsure[i] = err == nil && f.MayNeedReboot
				upToDate[i] = err == nil && !slices.ContainsFunc(f.Findings, func(x survey.Finding) bool { return x.Kind == survey.KindKernel })
			})
		}
	}
	wg.Wait()

	for i, spec := range hosts {
		if !upToDate[i] {
			due = append(due, spec)
		} else if unsure[i] {
			unknown = append(unknown, spec.Name)
		}
	}
	return due, unknown
}

var waveColumns = []cli.Column[hostsInState]{
	{Title: "WAVE", Right: true, Cell: cli.TextCell(func(r hostsInState) string { return r.wave })},
	{Title: "HOSTS", Cell: cli.TextCell(func(r hostsInState) string { return fleet.Fold(r.hosts) })},
	{Title: "STATE", Cell: cli.TextCell(func(r hostsInState) string { return string(r.state) })},
	{Title: "DETAIL", Flex: true, Wrap: true, Cell: cli.TextCell(func(r hostsInState) string { return r.detail })},
}

// hostsInState is the hosts of a wave that have got equally far.
type hostsInState struct {
	wave, detail string
	state        maintenance.State
	hosts        []string
}

func hostsWaves(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "waves [RUN]", Short: "Show the progress of a maintenance run", Args: cobra.MaximumNArgs(1), ValidArgsFunction: a.Complete.Runs,
		Long:    `Show the waves of a "hosts maintain" run (default: the latest), and what it waits for.`,
		Example: "  ringside hosts waves --output json",
		RunE: a.Handle(func(ctx context.Context, args []string) error {
			ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
			defer cancel()
			runs, err := a.Stores.Ledger().Runs(ctx, actions.RunQuery{Kind: maintenance.ID, Limit: 1})
			if err != nil {
				return err
			}
			if len(args) > 0 {
				run, err := a.Stores.Ledger().Run(ctx, args[0])
				if err != nil {
					return cli.Usagef("%w", err)
				}
				runs = []actions.RunRecord{run}
			}
			list := []maintenance.Progress{}
			for _, run := range runs {
				p, ok := maintenance.ProgressOf(run)
				if !ok {
					return cli.Usagef("run %s is not a maintenance run: %s", run.ID, run.Title)
				}
				list = append(list, p)
			}
			switch {
			case a.Flags.Output != "table":
				return cli.Emit(a.Output, list, nil)
			case len(list) == 0:
				a.Complain("no maintenance runs yet")
				return nil
			}
			return printWaves(a, list[0])
		})}
}

func printWaves(a *cli.App, p maintenance.Progress) error {
	a.Printf("run %s: %s, %d of %d hosts done\n", p.Run, p.Status, p.Done, len(p.Hosts))
	if p.Waiting != "" {
		a.Printf("waiting for %s\n", p.Waiting)
	}
	var rows []hostsInState
	for _, w := range append(p.Waves, maintenance.Wave{}) {
		at := map[[2]string]int{}
		for _, h := range p.Hosts {
			if h.Wave != w.Number {
				continue
			}
			key := [2]string{string(h.State), cmp.Or(h.Error, h.Waiting)}
			i, known := at[key]
			if !known {
				i, at[key] = len(rows), len(rows)
				rows = append(rows, hostsInState{wave: cmp.Or(strings.TrimLeft(strconv.Itoa(w.Number), "0"), "-"), state: h.State, detail: key[1]})
			}
			rows[i].hosts = append(rows[i].hosts, h.Name)
		}
	}
	return cli.Emit(a.Output, rows, waveColumns)
}
