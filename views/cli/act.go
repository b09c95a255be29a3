package cli

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/custom"
	"ringside/actions/planning/guards"
	"ringside/actions/running/schedule"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/screen"
)

// ActionCommands builds a command for each action on a kind of target. The action's arguments become
// flags.
func (a *App) ActionCommands(takes string) []*cobra.Command {
	var out []*cobra.Command
	for _, x := range a.Actions.All(takes) {
		if x.ID != custom.IDs[takes] { // "ringside do" serves all kinds
			out = append(out, a.ActionCommand(x))
		}
	}
	return out
}

func (a *App) ActionCommand(x actions.Action) *cobra.Command {
	noun := strings.ToUpper(x.Takes)
	if x.Many {
		noun += "..."
	}
	word := lastWord(x) // the argument that can be given positionally after the target
	use := x.Verb + " " + noun
	if word != "" {
		use += " " + strings.ToUpper(word)
	}
	c := &cobra.Command{Use: use, Annotations: RunsPlans(), Short: strings.TrimSuffix(x.Help, "."), GroupID: "act"}
	for _, arg := range x.Args {
		if arg.Required {
			arg.Help += " (required)"
		}
		AddArgFlag(c, arg)
		_ = c.RegisterFlagCompletionFunc(arg.Name, cobra.FixedCompletions(arg.OneOf, cobra.ShellCompDirectiveNoFileComp))
	}
	choice := a.ChooserFor(x)
	choice.Flags(a, c)
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		a.BeginPlanning(x)
		values := actions.Args{}
		for _, arg := range x.Args {
			if f := c.Flags().Lookup(arg.Name); f.Changed {
				values[arg.Name] = f.Value.String()
			}
		}
		if word != "" && values[word] == "" && len(args) == 2 {
			args, values[word] = args[:1], args[1]
		}
		if err := choice.Check(args); err != nil {
			return err
		}
		if err := CheckArgs(c, x, args, values); err != nil {
			return err
		}
		targets, state, err := choice.Targets(ctx, a, args)
		if errors.Is(err, actions.ErrNothingToDo) {
			a.Complain("%v", err)
			return a.PrintResults(nil)
		}
		if err != nil {
			return err
		}

		if filter, hasFilters := choice.(Filterer); hasFilters && x.JudgesOneByOne {
			ctx = a.withFiltered(ctx, filter, targets, args)
		}

		act := func(ctx context.Context) error { return a.Act(ctx, x, targets, state, values) }
		if queue, takesTurns := choice.(TurnTaker); takesTurns {
			return queue.InTurn(ctx, a, targets[0], values, act)
		}
		if finisher, hasSay := choice.(Finisher); hasSay {
			return finisher.Finish(a, act(ctx))
		}
		return act(ctx)
	})
	return c
}

// ChooserFor returns what selects the targets of an action.
func (a *App) ChooserFor(x actions.Action) Chooser { return a.choosers[x.Takes](x) }

// lastWord returns the name of a single-target action's only required argument, as in
// `rename CONTAINER NAME`.
func lastWord(x actions.Action) string {
	name := ""
	for _, arg := range x.Args {
		if arg.Required && !x.Many {
			if name != "" {
				return ""
			}
			name = arg.Name
		}
	}
	return name
}

// CheckArgs validates the command line before anything is read.
func CheckArgs(c *cobra.Command, x actions.Action, args []string, values actions.Args) error {
	if len(args) > 1 && !x.Many {
		return Usagef("%s takes one %s, got %d", c.Name(), x.Takes, len(args))
	}
	for _, arg := range x.Args {
		v := values[arg.Name]
		if arg.Required && v == "" {
			return Usagef("%s needs --%s: %s", c.Name(), arg.Name, arg.Help)
		}
		if arg.Check != nil && (v != "" || c.Flags().Changed(arg.Name)) { // the value may come from an unset script variable
			if err := arg.Check(v); err != nil {
				return Usagef("--%s %q: %w", arg.Name, v, err)
			}
		}
	}
	return nil
}

// Act builds the plan and runs it.
func (a *App) Act(ctx context.Context, x actions.Action, targets []fleet.Target, state *watch.State, values actions.Args) error {
	f, err := a.Load()
	if err != nil {
		return err
	}
	env := a.Env(f, func() *watch.State { return state }, "command")
	if a.Flags.ReadOnly {
		return actions.ErrReadOnly
	}
	if a.HandsOver() {
		return a.HandOver(screen.Act{Action: x.ID, Targets: targets, Args: values})
	}
	if err := a.Stores.NeedLedger(ctx); err != nil && !x.Urgent && !guards.NeedsNoLedger(x.ID) {
		return err
	}

	if rule := actions.UnattendedIn(ctx); rule != nil && x.JudgesOneByOne {
		plan, err := schedule.PlanOneByOne(a.TellWaits(ctx), env, a.Actions, actions.Order{Action: x.ID, Targets: targets, Args: values}, rule)
		return a.carryOutIfAny(actions.WithUnattended(ctx, nil), env, Job{Plan: plan, Asked: targets}, err)
	}

	isSweep := x.Sweeps != nil && x.Sweeps(values)
	if a.isScripted() && isSweep {
		return a.sweep(ctx, env, actions.Order{Action: x.ID, Targets: targets, Args: values})
	}
	plan, err := a.Actions.Build(a.TellWaits(ctx), env, x.ID, targets, values)
	return a.carryOutIfAny(ctx, env, Job{Plan: plan, Asked: targets, isSweep: isSweep}, err)
}

// carryOutIfAny takes the result of building a plan.
func (a *App) carryOutIfAny(ctx context.Context, env *actions.Env, j Job, err error) error {
	if errors.Is(err, actions.ErrNothingToDo) {
		a.Complain("%v", err)
		if j.isSweep && a.Flags.Output == "table" && !a.Flags.Verbose {
			return nil // cron would mail a row for each target
		}
		return a.PrintResults(SkippedRows(j.Asked))
	}
	if err != nil {
		return err
	}
	return a.CarryOut(ctx, env, j)
}

// BeginPlanning notes the action of a new plan, before the fleet is loaded.
func (a *App) BeginPlanning(x actions.Action) {
	a.Planning = x.ID
	a.HostList.PrepareFor(x)
}
