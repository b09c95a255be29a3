package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/views/cli"
	"ringside/views/screen/serial"
)

// consoleLine is one line of a serial console.
type consoleLine struct {
	Host string `json:"host"`
	Line string `json:"line"`
}

func serialConsole(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "console HOST", Annotations: cli.Uses("dry-run"), Short: "Open a host's serial console; ctrl+] closes it", Args: cobra.ExactArgs(1),
		Long: `Connect the terminal to a host's serial console, using IPMI serial over LAN. Press ctrl+]
to close it. If someone else is using the console, the exit code is 4.`}
	choice := &bmcChoice{}
	choice.addRetryFlag(c)
	c.ValidArgsFunction = func(_ *cobra.Command, args []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return choice.Complete(a.Complete, args, begun)
	}
	look := c.Flags().Bool("look", false, "print the host's output briefly, then exit; send no input")
	length := c.Flags().Duration("for", 2*time.Second, "how long --look listens")
	take := c.Flags().Bool("take", false, "disconnect whoever is using the console")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		hosts, err := choice.Choose(a, args)
		switch {
		case err != nil:
			return err
		case len(hosts) > 1:
			return cli.Usagef("console takes one host, got %d", len(hosts))
		case a.Flags.ReadOnly && (*take || !*look):
			return actions.ErrReadOnly
		case a.Flags.DryRun:
			a.Complain("would open the serial console of %s", hosts[0].Name)
			return cli.ExitQuietly(cli.ExitPlanned)
		}
		controller, _ := a.BMCs.Controller(hosts[0].Name)
		if out, isFile := cli.FileOf(a.Out); *look {
			err = lookAtConsole(ctx, a, controller, *length, *take)
		} else if !isFile || !a.IsTerminal(a.Prompt.In) {
			return cli.Usagef("the serial console needs a terminal; use --look in a script")
		} else {
			s := &serial.Session{Context: ctx, BMC: controller, Take: *take}
			s.SetStdin(a.Prompt.In)
			s.SetStdout(out)
			err = s.Run()
		}
		if fleet.TroubleOf(err) == bmc.Taken {
			return cli.Exitf(cli.ExitBlocked, "%w; ask your colleagues, or disconnect them with --take", err)
		}
		return err
	})
	return c
}

func lookAtConsole(ctx context.Context, a *cli.App, c *bmc.Controller, length time.Duration, take bool) error {
	listening, stop := context.WithCancel(ctx)
	defer stop()
	var seen bmc.Transcript
	if err := c.Console(listening, bmc.Serial{Out: &seen, Take: take, Opened: func() { time.AfterFunc(length, stop) }}); err != nil {
		return err
	}
	var rows []consoleLine
	for _, line := range seen.Lines() {
		rows = append(rows, consoleLine{c.Host().Name, line})
	}
	if a.Flags.Output != "table" {
		return cli.Emit(a.Output, rows, nil)
	}
	if rows == nil {
		a.Complain("%s printed nothing in %s", c.Host().Name, human.Span(length))
	}
	for _, r := range rows {
		a.Printf("%s\n", r.Line)
	}
	return ctx.Err()
}
