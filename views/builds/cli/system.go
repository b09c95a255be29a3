// Package cli has the commands for builds, and the entry that registers the system.
package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	plans "ringside/actions/builds"
	"ringside/actions/services/deploy"
	"ringside/backends/base/human"
	"ringside/backends/build"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
	"ringside/views/builds"
	"ringside/views/cli"
	"ringside/views/screen"
)

// System returns the system's pages, actions and commands.
func System(a *cli.App) cli.System {
	set := plans.Set{Ahead: deploy.Ahead{World: a, Registries: a}, Store: func() *build.Store { return a.Builds }}
	set.Deploy = func() actions.Action {
		x, _ := a.Actions.Get("service.deploy")
		return x
	}

	s := builds.System(a.Builds)
	s.Actions = set.Actions()
	for _, b := range a.Builds.Builds {
		s.Checks = append(s.Checks, screen.Check{Kind: fleet.KindBuild, Name: b.Name, Do: func(ctx context.Context) (string, error) {
			sources, err := a.Builds.Check(ctx, b)
			if err == nil {
				err = build.CheckClient(ctx, sources.Docker)
			}
			return "ready for " + build.Program(b), err
		}})
	}
	return cli.System{
		System:   s,
		Choosers: cli.Choosers{fleet.KindBuild: func(actions.Action) cli.Chooser { return buildChoice{} }},
		Status: func(snap *screen.Snapshot) cli.Section {
			return cli.SectionOf(a.Output, buildRows(builds.Items(snap)), buildColumns, nil)
		},
		Commands: func() []*cobra.Command { return []*cobra.Command{buildCommand(a)} },
	}
}

// buildCommand returns the `build` command. `build NAME` is short for `build run NAME`.
func buildCommand(a *cli.App) *cobra.Command {
	acts := a.CommandsOf(plans.RunID, plans.RunID, plans.RebuildID)
	c, run, rebuild := acts[0], acts[1], acts[2]
	c.Long, c.Short = c.Short+".", "Builds: build images, and see what they made"
	c.Example = "  ringside build web\n  ringside build web --image-tag 1.9.7 --swap\n  ringside build list"
	run.Use, run.Example = "run BUILD...", "  ringside build run web --deploy"
	rebuild.Example = "  ringside build rebuild web search --dry-run"
	c.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Manage:"})
	c.AddCommand(cli.Grouped("look", buildsList(a), buildsShow(a), buildsImages(a))...)
	c.AddCommand(run, rebuild)
	start := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 && c.CalledAs() == "builds" {
			return c.Help()
		}
		return start(c, args)
	}
	for _, sub := range c.Commands() { // "build images" still starts a build that is named images
		own := sub.RunE
		sub.RunE = func(sub *cobra.Command, args []string) error {
			if !slices.Contains(a.Options.Args, "builds") && a.HasBuild(sub.CalledAs()) {
				return start(sub, append([]string{sub.CalledAs()}, args...))
			}
			return own(sub, args)
		}
	}
	return c
}

// buildChoice selects builds by name.
type buildChoice struct{}

func (buildChoice) Flags(a *cli.App, cmd *cobra.Command) {
	cmd.ValidArgsFunction = a.Completion(completeBuilds)
}

func (buildChoice) Check(args []string) error {
	if len(args) == 0 {
		return cli.Usagef("which build? See %s", advice.Command("build list"))
	}
	return nil
}

func (buildChoice) Targets(_ context.Context, a *cli.App, args []string) (out []fleet.Target, _ *watch.State, _ error) {
	if _, err := a.Load(); err != nil {
		return nil, nil, err
	}
	for _, name := range args {
		b, err := a.Builds.Find(name)
		if err != nil {
			return nil, nil, cli.Usagef("%w", err)
		}
		out = append(out, b.Target())
	}
	return out, &watch.State{}, nil
}

func completeBuilds(a *cli.App, _ *cobra.Command, args []string, _ string) (out []cobra.Completion, _ cobra.ShellCompDirective) {
	a.Silence()
	f, _ := a.Load()
	for _, b := range fleet.Builds.Of(f) {
		if !slices.Contains(args, b.Name) {
			out = append(out, b.Name)
		}
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}

// buildRow is the latest record of a build.
type buildRow struct {
	Kind string `json:"kind"` // build
	build.Record
	says string
}

var buildColumns = []cli.Column[buildRow]{
	{Title: "BUILD", Cell: cli.TextCell(func(r buildRow) string { return r.Build })},
	{Title: "ENVIRONMENT", Drop: 1, Cell: cli.TextCell(func(r buildRow) string { return r.Environment })},
	{Title: "STATE", Cell: cli.TextCell(func(r buildRow) string { return string(r.State) })},
	{Title: "AGE", Right: true, Cell: cli.TextCell(func(r buildRow) string { return screen.Since(r.Began, time.Now()) })},
	{Title: "RESULT", Flex: true, Wrap: true, Cell: cli.TextCell(func(r buildRow) string { return r.says })},
}

func buildRows(items []*builds.Item) (out []buildRow) {
	for _, it := range items {
		out = append(out, buildRow{fleet.KindBuild, it.Record, it.Says()})
	}
	return out
}

// buildsCommand sets up a command that prints the named builds, or all builds.
func buildsCommand(a *cli.App, c *cobra.Command, show func([]*builds.Item) error) *cobra.Command {
	c.ValidArgsFunction = a.Completion(completeBuilds)
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if _, _, err := (buildChoice{}).Targets(ctx, a, args); err != nil {
			return err
		}
		ctx, cancel := a.Flags.WithReadLimit(ctx, time.Minute)
		defer cancel()
		snap := &screen.Snapshot{Fleet: a.Fleet, State: watch.Once(ctx, a.Builds)}
		_, e := build.Latest(snap.State)
		if e.Err != nil {
			return e.Err
		}
		for _, it := range builds.Items(snap) {
			if it.Run == "" {
				continue
			}
			if run, err := a.Stores.Ledger().Run(ctx, it.Run); err == nil { // the run is needed to determine a running build's state
				snap.Runs = append(snap.Runs, run)
			}
		}
		return show(slices.DeleteFunc(builds.Items(snap), func(it *builds.Item) bool { return len(args) > 0 && !slices.Contains(args, it.Build) }))
	})
	return c
}

func buildsList(a *cli.App) *cobra.Command {
	return buildsCommand(a, &cobra.Command{Use: "list [BUILD...]", Aliases: []string{"ls"}, Short: "List the builds and their latest results"},
		func(items []*builds.Item) error { return cli.Emit(a.Output, buildRows(items), buildColumns) })
}

func buildsShow(a *cli.App) *cobra.Command {
	return buildsCommand(a, &cobra.Command{Use: "show BUILD", Short: "Show a build's labels, the end of its log and its earlier runs", Args: cobra.ExactArgs(1)},
		func(items []*builds.Item) error {
			it := items[0]
			var rows []buildRow
			for _, r := range it.Records {
				rows = append(rows, buildRow{fleet.KindBuild, r, builds.Made(r)})
			}
			if a.Flags.Output == "table" {
				for _, fact := range it.Facts(time.Now()) {
					a.Printf("%-9s %s\n", fact[0], fact[1])
				}
				a.Printf("\n%s\n", strings.Join(append(slices.Clone(it.Log), ""), "\n"))
			}
			return cli.Emit(a.Output, rows, buildColumns)
		})
}

// machineRow is one machine image.
type machineRow struct {
	Build       string    `json:"build"`
	Run         string    `json:"run"`
	Built       time.Time `json:"built"`
	Environment string    `json:"environment"`
	Revision    string    `json:"revision"`
	build.Machine
}

func buildsImages(a *cli.App) *cobra.Command {
	return buildsCommand(a, &cobra.Command{Use: "images [BUILD...]", Short: "List machine images with their checksums, newest first"}, func(items []*builds.Item) error {
		var rows []machineRow
		for _, it := range items {
			for _, r := range it.Records {
				for _, m := range r.Machines {
					rows = append(rows, machineRow{r.Build, r.Run, r.Ended, r.Environment, r.Revision, m})
				}
			}
		}
		return cli.Emit(a.Output, rows, []cli.Column[machineRow]{
			{Title: "BUILD", Cell: cli.TextCell(func(r machineRow) string { return r.Build })},
			{Title: "AGE", Right: true, Cell: cli.TextCell(func(r machineRow) string { return screen.Since(r.Built, time.Now()) })},
			{Title: "SIZE", Right: true, Drop: 1, Cell: cli.TextCell(func(r machineRow) string { return human.Size(r.Size) })},
			{Title: "SHA256", Cell: cli.TextCell(func(r machineRow) string { return r.SHA256 })},
			{Title: "IMAGE", Flex: true, Cell: cli.TextCell(func(r machineRow) string { return r.File + r.ID })},
		})
	})
}
