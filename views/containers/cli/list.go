package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/planning/livestate"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/containers"
	"ringside/views/kit"
)

// containersCommand returns the `containers` command and its subcommands.
func containersCommand(a *cli.App) *cobra.Command {
	c := cli.Group("containers", "Containers on all engines: list, inspect, manage", "container", "c")
	c.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Manage:"})
	c.AddCommand(cli.Grouped("look", listCommand(a), show(a), logsCommand(a), outdatedCommand(a))...)
	c.AddCommand(slices.DeleteFunc(a.ActionCommands(fleet.KindContainer), func(c *cobra.Command) bool { return c.Name() == "exec" })...)
	c.AddCommand(attach(a), execCommand(a))
	return c
}

func listCommand(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "list [CONTAINER...]", Aliases: []string{"ls"}, Short: "List containers on all engines"}
	p := &Picking{}
	p.flags(a, c, true)
	stats := c.Flags().Bool("stats", false, "also measure CPU and memory (takes one second)")
	c.ValidArgsFunction = a.Complete.Containers(true)
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if err := p.check(args, false); err != nil {
			return err
		}
		w, picked, err := lookAndPick(ctx, a, p, args)
		if s, isService := findService(a, args, err); isService {
			picked, err = listOfService(w, s), nil
		}
		if err != nil {
			return err
		}
		if *stats {
			sample(ctx, a, w, picked)
		}
		if err := cli.Emit(a.Output, containerRows(w, picked), containerColumns(a, *stats, cli.NameContainers(a.Names(), w.Containers()))); err != nil {
			return err
		}
		cli.MentionHolds(ctx, a, picked, (*docker.Container).Target)
		return w.Partial()
	})
	return c
}

// containerRows returns the rows for the selected containers.
func containerRows(w *cli.Engines, picked []*docker.Container) []containers.Row {
	keep := make(map[string]bool, len(picked))
	for _, c := range picked {
		keep[c.Engine+"/"+c.ID] = true
	}
	return slices.DeleteFunc(containers.Rows(w.State, w.Fleet, time.Now()), func(r containers.Row) bool { return !keep[r.Engine+"/"+r.ID] })
}

// sampleGap is the time between the two polls of a measurement.
const sampleGap = time.Second

// sample measures the selected containers on all engines in parallel.
func sample(ctx context.Context, a *cli.App, w *cli.Engines, picked []*docker.Container) {
	store := watch.NewStore()
	for e := range w.State.All() {
		store.Put(fleet.Reading{Source: e.Source, At: e.At, Facts: e.Facts})
	}
	ids := map[string][]string{}
	for _, c := range picked {
		if c.State == docker.Running {
			ids[c.Engine] = append(ids[c.Engine], c.ID)
		}
	}
	done := make(chan struct{})
	for name, list := range ids {
		e, _ := a.Docker.Engine(name)
		safe.Go("sample "+name, func() {
			defer func() { done <- struct{}{} }()
			ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit+sampleGap)
			defer cancel()
			facts, err := e.Sample(ctx, list, sampleGap)
			if err != nil {
				a.Complain("%v", err)
				return
			}
			store.Put(fleet.Reading{Source: e.Name() + "/stats", At: time.Now(), Facts: facts})
		})
	}
	for range ids {
		<-done
	}
	w.State = store.State()
}

func containerColumns(a *cli.App, stats bool, names map[string]string) []cli.Column[containers.Row] {
	out := []cli.Column[containers.Row]{
		{Title: "ENGINE", Cell: cli.TextCell(func(r containers.Row) string { return r.Engine })},
		{Title: "PROJECT", Drop: 4, Cell: cli.TextCell(func(r containers.Row) string { return strings.Trim(r.Project+"/"+r.Service, "/") })},
		{Title: "NAME", Cell: cli.TextCell(func(r containers.Row) string { return cmp.Or(names[r.ID], r.Name) })},
		{Title: "IMAGE", Drop: 1, Flex: true, Cell: cli.TextCell(func(r containers.Row) string { return strings.TrimSuffix(r.Image+":"+r.Tag, ":") })},
		{Title: "STATE", Cell: func(r containers.Row) cli.Cell {
			state := r.State
			if r.ExitCode != nil {
				state = fmt.Sprintf("%s (%d)", state, *r.ExitCode)
			}
			return cli.Cell{Text: stateGlyph(a, r) + " " + state, Style: cli.StateStyles[r.State]}
		}},
		{Title: "HEALTH", Cell: func(r containers.Row) cli.Cell {
			return cli.Cell{Text: r.Health, Style: map[string]kit.Style{"healthy": cli.GoodStyle, "unhealthy": cli.BadStyle, "starting": cli.WarnStyle}[r.Health]}
		}},
		{Title: "UP", Right: true, Cell: cli.TextCell(func(r containers.Row) string {
			if r.Uptime == nil {
				return ""
			}
			return kit.Age(time.Duration(*r.Uptime) * time.Second)
		})},
		{Title: "RST", Right: true, Drop: 2, Cell: cli.TextCell(func(r containers.Row) string {
			if r.Restarts == nil || *r.Restarts == 0 {
				return ""
			}
			return fmt.Sprint(*r.Restarts)
		})},
	}
	if stats {
		out = append(out,
			cli.Column[containers.Row]{Title: "CPU", Right: true, Cell: cli.TextCell(func(r containers.Row) string {
				if r.CPU == nil {
					return ""
				}
				return fmt.Sprintf("%.1f%%", *r.CPU)
			})},
			cli.Column[containers.Row]{Title: "MEMORY", Right: true, Cell: cli.TextCell(func(r containers.Row) string {
				if r.Memory == nil {
					return ""
				}
				return fmt.Sprintf("%.0fM", float64(*r.Memory)/(1<<20))
			})})
	}
	return append(out, cli.Column[containers.Row]{Title: "PORTS", Flex: true, Drop: 3, Cell: cli.TextCell(func(r containers.Row) string { return r.Ports })})
}

func stateGlyph(a *cli.App, r containers.Row) string {
	g := a.Glyphs()
	signs := map[string]string{"running": g.Good, "restarting": g.Busy, "paused": g.Paused, "exited": g.Off, "created": g.Off, "dead": g.Bad, "removing": g.Busy}
	switch sign := signs[r.State]; {
	case r.State == "running" && r.Health == "unhealthy":
		return g.Bad
	case sign != "":
		return sign
	}
	return g.Unknown
}
