package command

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions/reading/setup"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/views/cli"
)

// initFromHosts is init for the hosts and inventories on the command line.
func initFromHosts(ctx context.Context, a *cli.App, q initRequest) error {
	sources, err := listSources(ctx, a, q)
	if err != nil {
		return err
	}

	if q.inventories == nil {
		mentionCompose(a)
	}

	switch {
	case a.Flags.Yes:
	case !a.Prompt.CanAsk() && a.Flags.DryRun:
		return cli.Exitf(cli.ExitPlanned, "no host was contacted; add --yes to log in and print the file")
	case !a.Prompt.CanAsk():
		return cli.Usagef("init asks before it logs in, but there is no terminal: add --yes; no host was contacted")
	default:
		if agreed, err := askYes(ctx, a, "Log in?"); !agreed {
			return cmp.Or(err, cli.Exitf(cli.ExitCancelled, "not confirmed; no host was contacted"))
		}
	}
	return writeProposal(ctx, a, q, sources)
}

func askYes(ctx context.Context, a *cli.App, question string) (bool, error) {
	answer, err := a.Prompt.Ask(ctx, question+" [y/N] ")
	return strings.EqualFold(answer, "y") || strings.EqualFold(answer, "yes"), err
}

// listSources finds the hosts and prints them. It contacts none.
func listSources(ctx context.Context, a *cli.App, q initRequest) (*setup.Sources, error) {
	here, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	if q.sshConfig != "" && q.sshConfig != fleet.NoSSHConfig && !filepath.IsAbs(q.sshConfig) {
		q.sshConfig = filepath.Join(here, q.sshConfig)
	}

	sources := &setup.Sources{}
	if sources.Named, err = fleet.NamedHosts(q.hosts); err != nil {
		return nil, cli.Usagef("--host: %w", err)
	}
	for _, h := range sources.Named {
		h.SSH.Config = q.sshConfig
	}

	var inventories []fleet.HostsFrom
	for _, path := range q.inventories {
		entries, err := setup.Inventories(here, path)
		if err != nil {
			return nil, cli.Usagef("--inventory: %w", err)
		}
		for _, from := range entries {
			from.SSH.Config = q.sshConfig
			inventories = append(inventories, from)
		}
	}
	for _, warning := range sources.List(ctx, inventories) {
		a.Complain("%s", warning)
	}
	if skipped := sources.Listed.Skipped; skipped != nil {
		a.Complain("skipped because of an unusable name or SSH setting: %s", human.Few(skipped, 5))
	}

	hosts := len(sources.Hosts())
	if hosts == 0 {
		return nil, cli.Usagef("%s lists no host with an SSH connection", strings.Join(q.inventories, ", "))
	}
	fmt.Fprintf(a.Err, "%s to read over SSH:\n  %s\nRingside changes nothing there. It tries sudo -n, which a host may log.\n",
		human.Count(hosts, "host"), sanitize.Lines(strings.Join(sources.Describe(), "\n  ")))
	return sources, nil
}

// writeProposal reads the hosts and writes their configuration.
func writeProposal(ctx context.Context, a *cli.App, q initRequest, sources *setup.Sources) error {
	dir, err := filepath.Abs(filepath.Dir(q.path))
	if err != nil {
		return err
	}

	pool := ssh.NewPool(sources.Hosts(), "")
	defer pool.Close()
	readings := setup.Read(ctx, &fleet.Fleet{}, pool, survey.Thorough, cmp.Or(a.Flags.ReadTimeout, time.Minute))
	proposal := setup.Propose(ctx, sources, readings, q.environment)
	if ctx.Err() != nil {
		return ctx.Err()
	}

	failures := setup.Failures(readings)
	if !slices.ContainsFunc(readings, func(r *setup.Reading) bool { return r.Err == nil }) {
		return cli.Exitf(cli.ExitFailed, "%s was not written, because no host could be read:\n  %s", q.path, strings.Join(failures, "\n  "))
	}

	if _, err := os.Lstat(q.path); err == nil && a.Flags.DryRun && !a.IsUntouchedStarter(q.path) {
		proposal.DropDefault()
	}
	text := proposal.Text(dir)
	f, err := fleet.Parse(q.path, text)
	if err != nil {
		return cli.Usagef("%s was not written, because it would be invalid: %w", q.path, err)
	}
	if err := writeConfiguration(a, q.path, text, a.WriteOverStarter); err != nil {
		return err
	}

	baseline := setup.Baseline{FromInit: true}
	baseline.Advance(f.With(sources.Listed.Hosts), readings)
	saveBaseline(a, &baseline, q.path)

	printProposal(a, proposal, q.path)
	if failures != nil || sources.Incomplete() {
		return cli.Exitf(cli.ExitFailed, "%s is incomplete, because not all hosts could be read", q.path)
	}
	return nil
}

func printProposal(a *cli.App, p *setup.Proposal, path string) {
	a.Sayf("wrote %s\n", path)
	for _, row := range p.Found() {
		a.Sayf("  %-10s %s\n", row[0], sanitize.Line(row[1]))
	}
	if left := p.Left(); left != nil {
		a.Sayf("Left to fill in:\n  - %s\n", strings.Join(left, "\n  - "))
	}
	a.Sayf("To test it: %s\n", checkAdvice(path))
}
