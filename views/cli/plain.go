package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
	"ringside/views/screen"
	"ringside/views/screen/plain"
)

// PlainEntry derives a system's whole entry from its Items: a command named after the system,
// its table in status, a check for each source, and choosers.
func (a *App) PlainEntry(y screen.System) System {
	if y.Items == nil || len(y.Kinds) == 0 {
		return System{System: y} // checkEntries reports what is missing
	}
	for _, src := range y.Sources {
		y.Checks = append(y.Checks, screen.Check{Kind: y.Kinds[0], Name: src.Name()[strings.Index(src.Name(), "/")+1:], Do: func(ctx context.Context) (string, error) {
			e, _ := watch.Once(ctx, src).Entry(src.Name())
			return "readable", e.Err
		}})
	}
	s := System{
		System: y, Choosers: Choosers{},
		Commands: func() []*cobra.Command { return []*cobra.Command{a.plainCommand(y)} },
		Status: func(snap *screen.Snapshot) Section {
			list := y.Items(snap)
			out := SectionOf(a.Output, itemRows(list), a.itemColumns(strings.ToUpper(y.Kinds[0])), nil)
			out.Partial = unread(list) != nil
			return out
		},
	}
	for _, kind := range y.Kinds {
		s.Choosers[kind] = func(actions.Action) Chooser { return ItemChoice{y.Name, kind} }
	}
	return s
}

// plainCommand returns a plain system's command, with a list subcommand and one subcommand
// per action.
func (a *App) plainCommand(y screen.System) *cobra.Command {
	c := Group(y.Name, y.About)
	c.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"})
	c.AddCommand(&cobra.Command{Use: "list [NAME...]", Aliases: []string{"ls"}, GroupID: "look", Short: "Show the current state of the named items (default: all)",
		ValidArgsFunction: a.completeItems(y.Name, ""), RunE: a.Handle(func(ctx context.Context, args []string) error {
			list, _, err := a.readItems(ctx, y.Name, args)
			if err != nil {
				return err
			}
			if err := Emit(a.Output, itemRows(list), a.itemColumns("NAME")); err != nil {
				return err
			}
			MentionHolds(ctx, a, list, func(it screen.Item) fleet.Target { return it.Target })
			return unread(list)
		})})
	for _, kind := range y.Kinds {
		c.AddCommand(a.ActionCommands(kind)...)
	}

	if hasActions := len(c.Commands()) > 1; hasActions {
		c.AddGroup(&cobra.Group{ID: "act", Title: "Manage:"})
	}
	return c
}

// unread returns the result of a read-only command: exit code 3 if something could not be
// read.
func unread(list []screen.Item) error {
	if slices.ContainsFunc(list, func(t screen.Item) bool { return t.Entry.Err != nil }) {
		return ExitQuietly(ExitFailed)
	}
	return nil
}

// PlainSystem returns the named plain system of the loaded fleet, or the zero System if
// there is none.
func (a *App) PlainSystem(name string) (out screen.System) {
	for _, y := range a.Systems() {
		if y.Name == name && y.Items != nil {
			out = y
		}
	}
	return out
}

// readItems reads a plain system once and returns the named items, or all of them.
func (a *App) readItems(ctx context.Context, system string, names []string) ([]screen.Item, *watch.State, error) {
	f, err := a.Load()
	if err != nil {
		return nil, nil, err
	}
	y := a.PlainSystem(system)
	known := y.Items(&screen.Snapshot{Fleet: f, Now: time.Now()})
	none := func(name string) error {
		return Usagef("%s: %q not found; see %s", system, name, advice.Command(system+" list"))
	}
	if n := missing(known, names); n != "" && !slices.ContainsFunc(known, plain.Source) {
		return nil, nil, none(n)
	}
	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()
	state := watch.Once(ctx, y.Sources...)
	list := y.Items(&screen.Snapshot{Fleet: f, State: state, Now: time.Now()})
	if n := missing(list, names); n != "" && unread(list) != nil {
		return nil, nil, Exitf(ExitFailed, "%s: %q was not found, but not everything could be read; see %s", system, n, advice.Command(system+" list"))
	} else if n != "" {
		return nil, nil, none(n)
	}
	return slices.DeleteFunc(list, func(t screen.Item) bool { return len(names) > 0 && !slices.Contains(names, t.Target.String()) }), state, nil
}

// missing returns the first name that is not in list, or "" if all are.
func missing(list []screen.Item, names []string) string {
	for _, n := range names {
		if !slices.ContainsFunc(list, func(t screen.Item) bool { return t.Target.String() == n }) {
			return n
		}
	}
	return ""
}

// completeItems completes the names in a plain system, optionally of one kind. It queries
// the sources only if the names are not in the configuration.
func (a *App) completeItems(system, kind string) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		a.Silence()
		f, err := a.Load()
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		list := a.PlainSystem(system).Items(&screen.Snapshot{Fleet: f, Now: time.Now()})
		if slices.ContainsFunc(list, plain.Source) {
			ctx, cancel := context.WithTimeout(c.Context(), CompleteLimit)
			defer cancel()
			list, _, _ = a.readItems(ctx, system, nil)
		}
		var out []cobra.Completion
		for _, t := range list {
			if name := t.Target.String(); !slices.Contains(args, name) && (kind == "" || t.Target.Kind == kind) {
				out = append(out, cobra.CompletionWithDesc(name, t.Target.Site))
			}
		}
		return out, cobra.ShellCompDirectiveNoFileComp
	}
}

// ItemChoice selects a plain system's items of one kind by name.
type ItemChoice struct{ System, Kind string }

func (c ItemChoice) Flags(a *App, cmd *cobra.Command) {
	cmd.ValidArgsFunction = a.completeItems(c.System, c.Kind)
}

func (c ItemChoice) Check(args []string) error {
	if len(args) == 0 {
		return Usagef("which %s? Name at least one", c.System)
	}
	return nil
}

func (c ItemChoice) Targets(ctx context.Context, a *App, args []string) (out []fleet.Target, state *watch.State, err error) {
	list, state, err := a.readItems(ctx, c.System, args)
	for _, t := range list {
		if t.Target.Kind != c.Kind {
			return nil, nil, Usagef("%s is a %s, not a %s", t.Target, t.Target.Kind, c.Kind)
		}
		out = append(out, t.Target)
	}
	return out, state, err
}
