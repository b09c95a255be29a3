// Package cli has the commands for registries, and the entry that registers the system.
package cli

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/containers/updates"
	"ringside/actions/problem"
	plans "ringside/actions/registries"
	"ringside/actions/running/schedule"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/views/cli"
	"ringside/views/registries"
	"ringside/views/screen"
)

// System returns the system's pages, actions and commands.
func System(a *cli.App) cli.System {
	for _, y := range a.Registries.Syncs() {
		y.FindCurrent = updates.NewChecker(a, a.Fleet).FindCurrent
	}

	s := registries.System(a.Registries)
	s.Actions, s.Guards, s.Checks = plans.Actions(a), plans.Guards(a), registryChecks(a)

	ofReadings, skipped := s.Problems, &schedule.Skipped{Dir: a.StateDir(), SharedDir: a.SharedDir(), Kind: fleet.KindSync}
	s.Problems = func(snap *screen.Snapshot) []problem.Problem {
		return skipped.AddProblems(ofReadings(snap), plans.AddSkipped, snap.State, snap.Memory.Open)
	}

	return cli.System{
		System:   s,
		Jobs:     plans.Jobs(a.Registries.Syncs()),
		Commands: func() []*cobra.Command { return []*cobra.Command{syncCommand(a), registryCommand(a)} },
		Choosers: cli.Choosers{
			fleet.KindSync: func(actions.Action) cli.Chooser { return &syncChoice{} },
			fleet.KindTag:  func(actions.Action) cli.Chooser { return tagChoice{} },
		},
		Status: func(snap *screen.Snapshot) cli.Section {
			var rows []statusSync
			for _, y := range a.Registries.Syncs() {
				facts, e := registry.Latest(snap.State, y.Spec().Name)
				r, _ := syncRows(y, facts, e.Err, e.Took)
				rows = append(rows, statusSync{"sync", r})
			}
			columns := cli.ColumnsOf(syncColumns(a), func(r statusSync) syncRow { return r.syncRow })
			return cli.SectionOf(a.Output, rows, columns, func(r statusSync) bool { return !r.Reachable })
		},
	}
}

// statusSync is a row of "sync status" as it appears in "status".
type statusSync struct {
	Kind string `json:"kind"` // sync
	syncRow
}

func registryChecks(a *cli.App) (out []screen.Check) {
	for _, r := range a.Registries.Registries() {
		out = append(out, screen.Check{Kind: "registry", Name: r.Spec().Name, Do: func(ctx context.Context) (string, error) {
			if err := r.Ping(ctx); err != nil {
				return "", err
			}
			return strings.TrimSuffix(r.Spec().Address+", "+r.Insecure(), ", "), screen.CaveatIf(r.Insecure() != "")
		}})
	}
	for _, s := range a.Registries.Syncs() {
		out = append(out, screen.Check{Kind: "sync", Name: s.Spec().Name, Do: func(ctx context.Context) (string, error) { return checkSync(ctx, s) }})
	}
	return out
}

// checkSync fails if an entry finds nothing at the source. The source's own check reports if it cannot be reached.
func checkSync(ctx context.Context, s *registry.Sync) (string, error) {
	f, err := s.ReadSource(ctx)
	switch {
	case err != nil:
		return "its entries are not checked: " + fleet.Reason(err), screen.ErrCaveat
	case f.Unmatched != nil:
		return "", errors.New(f.DescribeUnmatched() + "; correct the sync's entry, or push the images")
	}
	return s.Spec().From + " to " + s.Spec().To, nil
}
