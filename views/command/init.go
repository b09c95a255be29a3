package command

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions/reading/setup"
	"ringside/backends/base/human"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/views/cli"
	servicescli "ringside/views/services/cli"
)

// initRequest is the command line of init.
type initRequest struct {
	path                   string
	hosts, inventories     []string
	environment, sshConfig string
}

func initCommand(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "init [FILE]", Annotations: cli.UsesOnly("config", "read-timeout", "dry-run", "yes"), Short: "Write ringside.yaml for your existing setup; never overwrites your edits", Args: cobra.MaximumNArgs(1),
		Long: `Write ringside.yaml, or FILE, for your existing setup. Only an unedited starter file is
ever replaced.

With --inventory or --host, init lists the hosts and asks before it logs in. It reads
what runs on each, changes nothing there, and proposes environments, engines, Swift
clusters and BMC addresses. --yes skips the question, and --dry-run prints the file.

With --host and --domain, init prepares a first deploy of the local Compose file. If
the server has no proxy, init also writes a Compose file for Traefik with certificates.

Without flags, init writes a starter file for this machine. At a terminal it first
offers to use the hosts of an ansible.cfg in this directory or in ./ansible.`}

	var q initRequest
	c.Flags().StringArrayVar(&q.hosts, "host", nil, "read this `HOST` over SSH: [USER@]NAME[:PORT], or a range such as 'ops@web[1-3]' (repeatable)")
	c.Flags().StringArrayVarP(&q.inventories, "inventory", "i", nil, "read the hosts of the Ansible inventory or ansible.cfg at `PATH` (repeatable)")
	c.Flags().StringVar(&q.environment, "environment", "", "`NAME` of the environment for hosts that have none, such as production")
	c.Flags().StringVar(&q.sshConfig, "ssh-config", "", "use this ssh_config `FILE` instead of your own")
	var site servicescli.InitFlags
	site.Register(c)

	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		q.path = strings.Join(args, "")
		if q.hosts == nil && q.inventories == nil && !site.Given() {
			q.path = cmp.Or(q.path, fleet.FileName)
			return initFromHere(ctx, a, q)
		}

		if ext := filepath.Ext(q.path); q.path != "" && ext != ".yaml" && ext != ".yml" {
			return cli.Usagef("%s is not the name of a YAML file to write; repeat --host or --inventory for each value", q.path)
		}
		q.path = cmp.Or(q.path, a.Flags.Config, fleet.FileName)
		if err := checkWritable(a, q.path); err != nil && (a.Flags.ReadOnly || !a.IsUntouchedStarter(q.path)) {
			return err
		}
		if !site.Given() {
			return initFromHosts(ctx, a, q)
		}
		if q.inventories != nil || q.sshConfig != "" { // docker build reads only the user's own ssh_config
			return cli.Usagef("--domain cannot be used with --inventory or --ssh-config: name the servers with --host, and put their settings in ~/.ssh/config")
		}
		return servicescli.Init(ctx, a, q.path, q.hosts, q.environment, site)
	})
	return c
}

// checkWritable spares the hosts a login for a file that cannot be written.
func checkWritable(a *cli.App, path string) error {
	if a.Flags.DryRun {
		return nil
	}
	if a.Flags.ReadOnly {
		return cli.Exitf(cli.ExitBlocked, "%s was not written: ringside is in read-only mode", path)
	}

	if _, err := os.Lstat(path); err == nil {
		return cli.Usagef("%s exists; it was not changed. To add to it, print the entries with --dry-run and copy them in; or name another file", path)
	}
	return checkOtherName(path)
}

func checkOtherName(path string) error {
	if _, err := os.Lstat(fleet.OtherName(path)); err == nil && filepath.Base(path) == fleet.FileName {
		return cli.Usagef("%s exists, and %s would be read instead of it", fleet.OtherName(path), path)
	}
	return nil
}

// initFromHere is init without hosts. Scripts rely on it to write a starter file and to log in
// nowhere, also with --yes. So only a person is offered the hosts of an ansible.cfg.
func initFromHere(ctx context.Context, a *cli.App, q initRequest) error {
	config := cmp.Or(setup.FindAnsible("."), setup.FindAnsible(filepath.Dir(q.path)))
	if a.Embedded != nil {
		config = ""
	}

	attended := a.Prompt.CanAsk() && a.IsTerminal(a.Out) && !a.Flags.Yes && !a.Flags.DryRun
	if config != "" && attended && checkWritable(a, q.path) == nil {
		q.inventories = []string{config}
		sources, err := listSources(ctx, a, q)
		if ctx.Err() != nil {
			return ctx.Err()
		}

		if err != nil {
			a.Complain("%s", err)
		} else if agreed, err := askYes(ctx, a, "Log in? If not, Ringside writes a starter file instead."); err != nil {
			return err
		} else if agreed {
			return writeProposal(ctx, a, q, sources)
		}
	}

	if err := writeStarter(a, q); err != nil {
		return err
	}
	if config != "" {
		a.Sayf("To start from your Ansible hosts instead, run: %s\n", advice.Command("init").With("inventory", config))
	}
	mentionCompose(a)
	return nil
}

func writeStarter(a *cli.App, q initRequest) error {
	f := a.Discover()
	f.Environment = q.environment
	if a.Embedded != nil {
		f = a.Embedded.Fleet
	}
	if err := writeConfiguration(a, q.path, fleet.Starter(f), a.WriteNew); err != nil {
		return err
	}

	if len(f.Engines)+len(f.Clusters)+len(f.Hosts) == 0 {
		a.Sayf("wrote %s with examples only: there is no Docker engine or Swift ring on this machine\n"+
			"Add your hosts or engines to it, then run: %s\nTo look around first: ringside demo\n", q.path, checkAdvice(q.path))
	} else {
		a.Sayf("wrote %s with %s; to test it: %s\n", q.path, human.Count(len(f.Engines), "engine"), checkAdvice(q.path))
	}
	for _, n := range f.Notices {
		a.Complain("%s", n)
	}
	return nil
}

// writeConfiguration writes a new file. A dry run prints it, and ends the command.
func writeConfiguration(a *cli.App, path string, text []byte, write func(path string, text []byte) error) error {
	a.Complain("proposing strict_warnings: with --yes, a warning needs --accept")
	text = append(text, fleet.StrictWarningsSection...)
	if a.Flags.DryRun {
		if _, err := a.Out.Write(text); err != nil {
			return err
		}
		return cli.ExitQuietly(cli.ExitPlanned)
	}

	if err := checkOtherName(path); err != nil {
		return err
	}
	return write(path, text)
}

func checkAdvice(path string) *advice.Advice {
	if path == fleet.FileName {
		return advice.Command("check")
	}
	return advice.Command("check").With("config", path)
}

// mentionCompose points to the other use of init, which needs flags.
func mentionCompose(a *cli.App) {
	if file := compose.Find("."); file != "" && !a.Flags.DryRun {
		a.Sayf("To deploy %s instead, run: %s\n", file, advice.Command("init").Needing("host").Needing("domain"))
	}
}
