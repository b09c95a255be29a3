package command

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/custom"
	"ringside/actions/planning/livestate"
	"ringside/backends/base/bound"
	"ringside/backends/base/proc"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
)

// withOwnCommands adds the actions behind "ringside do" to a system.
func withOwnCommands(a *cli.App, s cli.System) cli.System {
	s.Actions = slices.Concat(s.Actions, custom.Actions(a))
	return s
}

func doCommand(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "do NAME TARGET...", Annotations: cli.RunsPlans(), Short: "Run one of your own commands for hosts, containers or services", Args: cobra.MinimumNArgs(2),
		Long: `Run a command from "commands:" on this machine, once for each target. Unless the command is
declared read-only, Ringside asks first and records the run, and holds block it.`,
		Example: "  ringside do ticket sw021", ValidArgsFunction: a.Completion(completeOwnCommand)}

	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		a.HostList.Wait = livestate.WaitAlways
		f, err := a.Load()
		if err != nil {
			return err
		}
		own, err := custom.Find(f, args[0])
		if err != nil {
			return cli.Usagef("%w", err)
		}

		action, _ := a.Actions.Get(custom.IDs[own.For])
		a.Planning = action.ID
		targets, state, err := chooseOwnTargets(ctx, a, action, args[1:])
		if err != nil {
			return err
		}
		if own.ReadOnly {
			return runWithoutPlan(ctx, a, own, targets)
		}
		return a.Act(ctx, action, targets, state, actions.Args{"name": own.Name})
	})
	return c
}

func completeOwnCommand(a *cli.App, _ *cobra.Command, args []string, _ string) (names []cobra.Completion, _ cobra.ShellCompDirective) {
	a.Silence()
	f, _ := a.Load()
	for _, own := range fleet.Commands.Of(f) {
		if len(args) == 0 {
			names = append(names, cobra.CompletionWithDesc(own.Name, own.Title))
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// chooseOwnTargets also takes hosts that have neither a BMC nor an SSH address.
func chooseOwnTargets(ctx context.Context, a *cli.App, action actions.Action, args []string) (targets []fleet.Target, _ *watch.State, _ error) {
	if action.Takes != fleet.KindHost {
		return a.ChooserFor(action).Targets(ctx, a, args)
	}

	chosen, _, err := cli.FindHosts(a.Fleet, args)
	for _, h := range a.Fleet.Hosts {
		if chosen[h.Name] {
			targets = append(targets, h.Target())
		}
	}
	return targets, &watch.State{}, err
}

func runWithoutPlan(ctx context.Context, a *cli.App, own fleet.Command, targets []fleet.Target) (result error) {
	if a.Flags.Output != "table" {
		return cli.Usagef("%s prints only text; leave out --output", own.Name)
	}

	for _, t := range targets {
		if len(targets) > 1 {
			a.Printf("== %s\n", t)
		}
		if err := runForTarget(ctx, a, own, t); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil && own.Terminal {
			return cli.Exitf(cli.ExitFailed, "%s for %s: %w", own.Name, t, err)
		} else if err != nil {
			a.Complain("%s for %s: %v", own.Name, t, err)
			result = cli.ExitQuietly(cli.ExitFailed)
		}
	}
	return result
}

func runForTarget(ctx context.Context, a *cli.App, own fleet.Command, t fleet.Target) error {
	call, err := custom.Prepare(a.Fleet, own, t)
	if err != nil {
		return err
	}
	if a.Flags.DryRun {
		a.Complain("%s is read-only and would run immediately: %s", own.Name, call)
		return nil
	}

	if terminal, isFile := cli.FileOf(a.Out); own.Terminal && isFile && a.IsTerminal(a.Out) {
		cmd := call.Process(context.WithoutCancel(ctx)) // it gets ctrl-c from the terminal, and decides itself
		cmd.Stdin, cmd.Stdout, cmd.Stderr = a.Prompt.In, terminal, terminal
		return proc.Run(cmd)
	}

	out := &bound.LineWriter{Line: func(line string) { a.Printf("%s\n", sanitize.Lines(line)) }}
	defer out.Flush()
	return call.Run(ctx, out)
}
