package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	plans "ringside/actions/hosts"
	"ringside/actions/planning/livestate"
	"ringside/backends/base/human"
	"ringside/backends/base/redact"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/hosts"
)

// hostAction sets up the command for an action on hosts. The split function separates the
// hosts from the other arguments, which it stores in values. The direct function may do the
// work without a plan.
func hostAction(a *cli.App, c *cobra.Command, id string, split func(args []string, values actions.Args) []string,
	direct func(context.Context, []fleet.Host, actions.Args) (done bool, err error)) *cobra.Command {
	x, _ := a.Actions.Get(id)
	c.Short = strings.TrimSuffix(x.Help, ".")
	c.Annotations = cli.RunsPlans()
	for _, arg := range x.Args {
		cli.AddArgFlag(c, arg)
	}
	choice := &cli.HostChoice{Ssh: true}
	choice.Flags(a, c)
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		values := actions.Args{}
		for _, arg := range x.Args {
			values[arg.Name] = c.Flags().Lookup(arg.Name).Value.String()
		}
		if split != nil {
			args = split(args, values)
		}
		if slices.ContainsFunc(x.Args, func(arg actions.Arg) bool { return arg.Required && values[arg.Name] == "" }) {
			return cli.Usagef("usage: ringside hosts %s", c.Use)
		}
		if err := cmp.Or(cli.CheckArgs(c, x, args, values), choice.Check(args)); err != nil {
			return err
		}
		if !plans.ReadOnly(&fleet.Fleet{}, values["command"]) || (a.Flags.Yes && plans.MayRunLong(values["command"])) {
			a.HostList.Wait = livestate.WaitAlways
		}
		picked, err := choice.PickForRun(a, args)
		if err != nil {
			return err
		}
		if id == plans.RunID {
			input, err := takeInput(ctx, a, c, values["command"])
			if err != nil {
				return err
			}
			ctx = plans.WithInput(ctx, input)
		}
		if direct != nil {
			if done, err := direct(ctx, picked, values); done {
				return choice.Finish(a, err)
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

func hostsStamp(a *cli.App) *cobra.Command {
	return hostAction(a, &cobra.Command{Use: "stamp HOST...", Long: `Write each host's environment, role and name into ` + fleet.MarkerFile + `. A host whose
marker differs blocks the plan; --override WHY replaces that marker.`}, plans.StampID, nil, nil)
}

func hostsCopy(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "copy HOST... FILE PATH", Example: "  ringside hosts copy tag:swift swiftd.conf /etc/",
		Long: `Copy a local file to an absolute path on hosts. Hosts that already have it are skipped.
The file is written atomically, and "ringside runs rollback" restores the old one. An
existing file keeps its owner and mode; if that needs root, the copy fails without --sudo.`}
	return hostAction(a, c, plans.CopyID, func(args []string, values actions.Args) []string {
		if n := len(args) - 2; n >= 0 && values["from"]+values["to"] == "" {
			values["from"], values["to"], args = args[n], args[n+1], args[:n]
		}
		return args
	}, nil)
}

func hostsRun(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "run HOST... -- COMMAND",
		Example: "  ringside hosts run 'h[001-100]' -- uname -r\n  ringside hosts run --rack r12 --parallel 2 --max-failures 1 --sudo -- apt-get -y upgrade",
		Long: `Run a shell command on hosts and print the output, with identical outputs merged.

Commands that only read, such as df and "ps aux | grep x", run immediately. Any other
command becomes a plan that you must confirm. Such a command runs detached on the
hosts, so it survives a lost connection. "ringside runs resume" reconnects to the
command, and does not run it twice.

With "<FILE", every host gets that file as its input; a pipe needs --stdin. The input
may have up to ` + inputLimit + `, and is not recorded.

Passwords that Ringside recognises in the command are neither shown nor recorded.

The exit code is 3 unless the command succeeded on every host.`}
	c.Flags().Bool("stdin", false, "read standard input to its end, and send it to the command on every host")
	return hostAction(a, c, plans.RunID, func(args []string, values actions.Args) []string {
		if n := c.ArgsLenAtDash(); n >= 0 {
			values["command"], args = strings.TrimSpace(strings.Join(args[n:], " ")), args[:n]
		}
		return args
	}, func(ctx context.Context, picked []fleet.Host, values actions.Args) (bool, error) {
		if !plans.ReadOnly(a.Fleet, values["command"]) || (plans.MayRunLong(values["command"]) && confirmsPlan(a, picked)) {
			return false, nil
		}
		return true, runReadOnly(ctx, a, picked, values)
	})
}

// confirmsPlan reports whether the flags are enough to start a plan on the hosts.
func confirmsPlan(a *cli.App, hosts []fleet.Host) bool {
	var plan actions.Plan
	for _, h := range hosts {
		plan.Targets = append(plan.Targets, h.Target())
	}
	return a.Flags.Yes && !a.Flags.ReadOnly && (a.Flags.Reason != "" || plan.ConfirmWithoutWarnings().Kind != actions.TypeOut)
}

func sshHosts(a *cli.App, picked []fleet.Host) (out []*ssh.Host, names []string) {
	for _, spec := range picked {
		h, _ := a.SSH.Host(spec.Name)
		out, names = append(out, h), append(names, spec.Name)
	}
	return out, names
}

func runReadOnly(ctx context.Context, a *cli.App, picked []fleet.Host, values actions.Args) error {
	list, names := sshHosts(a, picked)
	shown, _ := redact.Shell(values["command"])
	if a.Flags.DryRun {
		a.Complain("%s is read-only and would run immediately on %s", shown, fleet.Fold(names))
		return nil
	}
	limit, _ := human.ParseSpan(values["timeout"])
	parallel, _ := strconv.Atoi(values["parallel"])
	outcomes := make([]plans.Outcome, len(list))
	for i := range outcomes {
		outcomes[i].State = plans.Waiting
	}
	var mu sync.Mutex
	status := func(text string) {
		if a.IsTerminal(a.Err) {
			fmt.Fprintf(a.Err, "\r%-40s\r", text)
			_ = cli.Flush(a.Err)
		}
	}
	plans.Ask(ctx, list, values["command"], values["sudo"] == "true", cmp.Or(limit, plans.AskLimit), parallel, func(i int, o plans.Outcome) {
		mu.Lock()
		defer mu.Unlock()
		outcomes[i] = o
		status(hosts.Tally(outcomes))
	})
	status("")
	err := a.PrintOutcomes(outcomes)
	names = nil
	for _, o := range outcomes {
		if o.State != plans.Succeeded && !o.FoundNothing() {
			names = append(names, o.Host)
		}
	}
	if len(names) > 0 && len(names) < len(list) {
		flags := ""
		if values["sudo"] == "true" {
			flags = " --sudo"
		}
		a.Complain("to retry the failed hosts:\n  %s hosts run '%s'%s -- %s", a.SameFleet(), fleet.Fold(names), flags, shown)
	}
	return err
}

func hostsFetch(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "fetch HOST... PATH DIRECTORY", Annotations: cli.Uses("dry-run"), Short: "Copy a file from hosts", Args: cobra.MinimumNArgs(2),
		Example: "  ringside hosts fetch 'h[001-010]' /etc/swiftd.conf saved",
		Long:    "Copy a file of up to 64 MB from hosts to DIRECTORY/HOST/. Existing files are never overwritten."}
	choice := &cli.HostChoice{Ssh: true}
	choice.Flags(a, c)
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		n := len(args) - 2
		from, dir := args[n], args[n+1]
		if err := choice.Check(args[:n]); err != nil {
			return err
		}
		picked, err := choice.Pick(a, args[:n])
		if err != nil {
			return err
		}
		list, names := sshHosts(a, picked)
		if a.Flags.DryRun {
			a.Complain("%s would be fetched from %s", from, fleet.Fold(names))
			return nil
		}
		ctx, cancel := a.Flags.WithReadLimit(ctx, 10*time.Minute)
		defer cancel()
		return a.PrintOutcomes(plans.Fetch(ctx, list, from, func(host string, content []byte) error {
			if !a.Flags.ReadOnly {
				_ = os.MkdirAll(filepath.Join(dir, host), 0o700) // the file may be secret; WriteNew reports any failure
			}
			return a.WriteNew(filepath.Join(dir, host, path.Base(from)), content)
		}))
	})
	return c
}
