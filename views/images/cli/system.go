// Package cli has the commands for images and volumes, and the entry that registers the system.
package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	plans "ringside/actions/images"
	"ringside/actions/planning/impact/stock"
	"ringside/actions/planning/impact/trace"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/images"
	"ringside/views/screen"
)

// System returns the system's pages, actions and commands.
func System(a *cli.App) cli.System {
	y := stockSystem(a, images.System(a.Fleet, a.Docker, a.Registries.Registries()), plans.Images(a), "Images on all engines: list, remove, prune")
	own := y.Commands
	y.Commands = func() []*cobra.Command { return append(own(), traceCommand(a), diffCommand(a)) }
	for _, b := range fleet.FlawedBases.Of(a.Fleet) {
		y.Checks = append(y.Checks, screen.Check{Kind: fleet.KindBase, Name: b.Name, Do: func(ctx context.Context) (string, error) { return checkBase(ctx, a, b) }})
	}
	return y
}

func VolumesSystem(a *cli.App) cli.System {
	return stockSystem(a, images.Volumes(a.Docker), plans.Volumes(a), "Volumes on all engines: list, remove, prune")
}

func stockSystem(a *cli.App, s screen.System, acts []actions.Action, about string) cli.System {
	kind := s.Kinds[0]
	s.Actions = acts
	return cli.System{
		System: s,
		Choosers: cli.Choosers{kind: func(x actions.Action) cli.Chooser {
			return &StockChoice{Kind: kind, prune: x.Verb == "prune", args: x.Args}
		}},
		Status: func(*screen.Snapshot) cli.Section { return cli.Section{} }, // measuring them takes too long
		Commands: func() []*cobra.Command {
			c := cli.Group(s.Name, about, kind)
			c.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Manage:"})
			c.AddCommand(stockList(a, kind))
			for _, act := range a.ActionCommands(kind) {
				if act.Name() == "prune" {
					act.Use = "prune"
				}
				c.AddCommand(act)
			}
			return []*cobra.Command{c}
		},
	}
}

// StockSources returns sources that read the images or volumes of the named engines, or of
// all engines.
func StockSources(a *cli.App, kind string, engines []string, sized bool) (out []watch.Source, err error) {
	f, err := a.Load()
	if err != nil {
		return nil, err
	}
	for _, name := range engines {
		if _, ok := f.Engine(name); !ok {
			return nil, cli.Usagef("unknown engine %q; the fleet has %s", name, cli.EngineNames(f))
		}
	}
	for _, e := range a.Docker.All() {
		if engines != nil && !slices.Contains(engines, e.Spec().Name) {
			continue
		}
		s := e.ImageSource()
		if kind == fleet.KindVolume {
			s = e.VolumeSource()
		}
		if s.Always = true; sized {
			s.Look([]string{"all"})
		}
		out = append(out, s)
	}
	if out == nil {
		return nil, cli.Usagef("the fleet has no engines; add them to ringside.yaml, or try ringside demo")
	}
	return out, nil
}

// readSources reads sources and prints their errors. partial is the error for the command
// to return if any source failed.
func readSources(ctx context.Context, a *cli.App, sources []watch.Source) (state *watch.State, partial error) {
	ctx, cancel := a.Flags.WithReadLimit(ctx, docker.StockLimit)
	defer cancel()
	state = watch.Once(ctx, sources...)
	for e := range state.All() {
		if e.Err != nil {
			a.Complain("%v", e.Err)
			partial = cli.ExitQuietly(cli.ExitFailed)
		}
	}
	return state, partial
}

// StockItems returns the images and volumes in the given state.
func StockItems(ctx context.Context, a *cli.App, state *watch.State) (out []*stock.Item) {
	held := plans.Held(a.Stores.Holds(ctx), time.Now())
	for _, f := range watch.Latest[*docker.Images](state) {
		out = append(out, stock.Images(f, held)...)
	}
	for _, f := range watch.Latest[*docker.Volumes](state) {
		out = append(out, stock.Volumes(f, held)...)
	}
	return out
}

// stockRow is one image or volume in list output.
type stockRow struct {
	Kind       string     `json:"kind"` // image or volume
	Engine     string     `json:"engine"`
	Name       string     `json:"name"`
	Use        stock.Use  `json:"use"`
	NeededBy   string     `json:"needed_by"`
	Containers []string   `json:"containers"`
	Nameless   bool       `json:"nameless"`    // a dangling image or an anonymous volume
	Size       *int64     `json:"size_bytes"`  // including shared layers
	Frees      int64      `json:"frees_bytes"` // bytes freed by removing only this item
	Created    *time.Time `json:"created"`
	ID         string     `json:"id,omitempty"`
	Tags       []string   `json:"tags,omitempty"`
	Digests    []string   `json:"digests,omitempty"`
	Base       string     `json:"base,omitempty"`

	item *stock.Item
}

func stockList(a *cli.App, kind string) *cobra.Command {
	c := &cobra.Command{Use: "list", Aliases: []string{"ls"}, GroupID: "look", Short: "List " + kind + "s, their sizes and what uses them", Args: cobra.NoArgs}
	choice := &StockChoice{Kind: kind}
	choice.Flags(a, c)
	unused := c.Flags().Bool("unused", false, "only unneeded items")
	c.RunE = a.Handle(func(ctx context.Context, _ []string) error {
		sources, err := StockSources(a, kind, choice.engines, true)
		if err != nil {
			return err
		}
		state, partial := readSources(ctx, a, sources)
		for _, f := range watch.Latest[*docker.Volumes](state) {
			if f.Gap != "" {
				a.Complain("engine %s may have more volumes: %s", f.Engine.Name, f.Gap)
				partial = cli.ExitQuietly(cli.ExitFailed)
			}
		}
		items, w := StockItems(ctx, a, state), trace.Of(a.Fleet, state, nil, nil)
		var rows []stockRow
		for _, it := range items {
			if !*unused || it.Use == stock.Unused {
				rows = append(rows, stockRowOf(it, w))
			}
		}
		if err := cli.Emit(a.Output, rows, stockColumns(kind)); err != nil {
			return err
		}
		if a.Flags.Output == "table" {
			a.Printf("%s take up %s; a prune frees %s\n", human.Count(len(items), kind), human.Size(stock.Stored(items)), stock.Rule{}.Pruned(items).Amount())
		}
		return partial
	})
	return c
}

func stockRowOf(it *stock.Item, w *trace.World) stockRow {
	r := stockRow{Kind: it.Target.Kind, Engine: it.Target.Scope, Name: it.Target.Name, Use: it.Use, NeededBy: it.Why, Containers: []string{}, Nameless: it.Nameless, item: it}
	for _, c := range it.Users {
		r.Containers = append(r.Containers, c.Name)
	}
	if it.Size >= 0 {
		r.Size = &it.Size
	}
	if !it.Created.IsZero() {
		r.Created = &it.Created
	}
	if !it.Bound {
		r.Frees = stock.Remove([]*stock.Item{it}).Total
	}
	if img := it.Image; img != nil {
		r.ID, r.Tags, r.Digests, r.Base = img.ID, img.Tags, img.Digests, w.Base(img)
	}
	return r
}

func stockColumns(kind string) []cli.Column[stockRow] {
	now := time.Now()
	out := []cli.Column[stockRow]{
		{Title: "ENGINE", Cell: cli.TextCell(func(r stockRow) string { return r.Engine })},
		{Title: strings.ToUpper(kind), Flex: true, Cell: cli.TextCell(func(r stockRow) string { return r.item.Short() })},
		{Title: "SIZE", Right: true, Cell: cli.TextCell(func(r stockRow) string { return human.Size(r.item.Size) })},
		{Title: "USE", Cell: cli.TextCell(func(r stockRow) string { return string(r.Use) })},
		{Title: "NEEDED BY", Flex: true, Cell: cli.TextCell(func(r stockRow) string { return r.NeededBy })},
		{Title: "AGE", Right: true, Drop: 1, Cell: cli.TextCell(func(r stockRow) string { return screen.Since(r.item.Created, now) })},
	}
	if kind == fleet.KindImage {
		out = append(out, cli.Column[stockRow]{Title: "BASE", Drop: 2, Cell: cli.TextCell(func(r stockRow) string { return docker.ShortImage(r.Base) })})
	}
	return out
}

// StockChoice selects images or volumes by name or, for a prune, by engine.
type StockChoice struct {
	Kind          string
	prune, all    bool
	engines, only []string
	args          []actions.Arg
	cmd           *cobra.Command
}

func (c *StockChoice) Flags(a *cli.App, cmd *cobra.Command) {
	c.cmd = cmd
	cmd.Flags().Var((*cli.NarrowingFlag)(&c.engines), "engine", "only on this `ENGINE` (repeatable)")
	_ = cmd.RegisterFlagCompletionFunc("engine", a.Complete.Engines)
	if cmd.ValidArgsFunction = cobra.NoFileCompletions; c.prune {
		cmd.Flags().BoolVar(&c.all, "all", false, "on all engines")
		cmd.Flags().Var((*cli.NarrowingFlag)(&c.only), "only", "consider only this `ENGINE/NAME` (repeatable)")
	}
}

func (c *StockChoice) Check(args []string) error {
	switch {
	case c.prune && len(args) > 0:
		return cli.Usagef("prune takes no names; choose engines with --engine, or use \"remove\" instead")
	case c.prune && c.all == (c.engines != nil):
		return cli.Usagef("on which engines? Use either --engine or --all")
	case !c.prune && len(args) == 0:
		return cli.Usagef("which %ss? Give NAME or ENGINE/NAME", c.Kind)
	}
	return nil
}

func (c *StockChoice) Targets(ctx context.Context, a *cli.App, args []string) (out []fleet.Target, state *watch.State, err error) {
	sources, err := StockSources(a, c.Kind, c.engines, false)
	if err != nil {
		return nil, nil, err
	}
	if state, err = readSources(ctx, a, sources); err != nil {
		return nil, nil, cli.Exitf(cli.ExitFailed, "not every engine answered, so nothing was started; select engines with --engine")
	}
	items := StockItems(ctx, a, state)
	if c.prune {
		items = slices.DeleteFunc(items, func(it *stock.Item) bool { return c.only != nil && !slices.Contains(c.only, it.Target.String()) })
		out, err = c.candidates(items)
		return out, state, err
	}
	for _, arg := range args {
		var found []string
		for _, it := range items {
			name := strings.TrimPrefix(arg, it.Target.Scope+"/")
			if name == it.Target.Name || name == it.Short() || it.Image != nil && it.Image.Is(name) {
				out, found = append(out, it.Target), append(found, it.Target.Scope+"/"+it.Short())
			}
		}
		if len(found) == 0 {
			return nil, nil, cli.Usagef("there is no %s %q; see ringside %ss list", c.Kind, arg, c.Kind)
		} else if len(found) > 1 {
			return nil, nil, cli.Usagef("%q is ambiguous: %s; use ENGINE/NAME", arg, cli.SomeNames(found))
		}
	}
	return out, state, nil
}

// candidates returns all items, so that the plan can report which ones it keeps. A prune
// run from cron does not fail if there is nothing to remove.
func (c *StockChoice) candidates(items []*stock.Item) (out []fleet.Target, err error) {
	args := actions.Args{}
	for _, arg := range c.args {
		args[arg.Name] = c.cmd.Flag(arg.Name).Value.String()
	}
	if !slices.ContainsFunc(items, plans.Rule(args, time.Now()).Takes) {
		return nil, fmt.Errorf("prune: %w: it would keep %s", actions.ErrNothingToDo, human.Count(len(items), c.Kind))
	}
	for _, it := range items {
		out = append(out, it.Target)
	}
	return out, nil
}
