package command

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/console"
	powercli "ringside/views/power/cli"
	"ringside/views/screen"
	servecli "ringside/views/serve/cli"
	teamcli "ringside/views/team/cli"
)

// checkRow is the result of one check.
type checkRow struct {
	Kind   string  `json:"kind"` // file, keys, ledger, credential, engine, service, bmc, cluster, cluster api
	Name   string  `json:"name"`
	OK     bool    `json:"ok"`
	Detail string  `json:"detail"`
	Took   float64 `json:"took_seconds"`

	Optional bool `json:"optional,omitempty"` // a failure does not change the exit code

	hasCaveat bool
}

func checkCommand(a *cli.App) *cobra.Command {
	var forServe bool
	c := &cobra.Command{Use: "check", Short: "Test the configuration and every target in it", Args: cobra.NoArgs,
		Long: `Test the configuration and every target in it, in parallel, each with its own timeout
(--read-timeout, default 5s). Nothing is changed. The exit code is 3 if a target fails,
and 2 if the file is invalid. A failed login to a host that is not monitored is shown,
but does not count.

It also lists what was added to or removed from the monitored hosts: engines, Swift rings,
BMCs, units and the inventory's hosts. These changes never affect the exit code.`,
		RunE: a.Handle(func(ctx context.Context, _ []string) error {
			a.HostList.Wait = livestate.WaitIfOld
			if writtenByInit(a) {
				a.HostList.Wait = livestate.WaitAlways
			}
			f, err := a.Load()
			if err != nil {
				return err
			}
			for _, n := range f.Notices { // anything that discovery could not use
				a.Complain("%s", n)
			}

			tests := listChecks(a, f)
			if forServe {
				tests = servecli.ChecksForServe(a, tests)
			} else {
				tests = append(servecli.ChecksForOperator(tests), listOtherLogins(a)...)
			}
			rows, drift := checkAll(ctx, a, tests)
			if err := printChecks(a, rows, drift); err != nil {
				return err
			}
			failed := 0
			for _, r := range rows {
				if !r.OK && !r.Optional {
					failed++
				}
			}
			if failed > 0 {
				return cli.Exitf(cli.ExitFailed, "%d of %d checks failed", failed, len(rows))
			}
			return nil
		})}
	c.Flags().BoolVar(&forServe, "serve", false, "test what serve needs: its receivers' secrets, but no Compose file or other source")
	return c
}

func listChecks(a *cli.App, f *fleet.Fleet) []screen.Check {
	a.Env(f, func() *watch.State { return nil }, "command") // open the ledger once, before the checks share it
	tests := []screen.Check{
		{Kind: "file", Name: source(f), Do: func(context.Context) (string, error) {
			if slices.ContainsFunc(f.Hosts, func(h fleet.Host) bool { return h.SSH != nil }) { // commands work on them, also without watch
				return counts(f), nil
			}
			return counts(f), some(a, f)
		}},
		{Kind: "keys", Do: func(context.Context) (string, error) {
			keys, faults := console.ReadKeys(f)
			if faults != nil {
				return "", errors.Join(faults...)
			}
			return strings.Join(append([]string{fmt.Sprintf("%d customised", len(f.Keys))}, keys.Yielded()...), "; "), screen.CaveatIf(len(keys.Yielded()) > 0)
		}},
		{Kind: "ledger", Name: a.LedgerPath(), Do: func(ctx context.Context) (string, error) {
			_, err := a.Stores.Ledger().Locks(ctx)
			var alone *actions.AloneError
			if errors.As(err, &alone) {
				return "readable and writable; " + alone.Error(), screen.ErrCaveat
			}
			return "readable and writable", err
		}},
	}
	tests = append(tests, teamcli.Checks(a)...)
	tests = append(tests, servecli.Checks(a)...)
	for _, name := range slices.Sorted(maps.Keys(f.Credentials)) {
		if f.IsForMessages(name) { // the receiver's check reads it
			continue
		}
		tests = append(tests, screen.Check{Kind: "credential", Name: name, Do: func(ctx context.Context) (string, error) {
			_, err := f.Credentials[name].Secret(ctx)
			return "secret readable", err
		}})
	}
	for _, y := range a.Systems() {
		tests = append(tests, y.Checks...)
	}
	return tests
}

// listOtherLogins tests the hosts that have ssh:, but are not monitored.
func listOtherLogins(a *cli.App) (tests []screen.Check) {
	for _, h := range a.Survey.Hosts {
		if h.Watched {
			continue
		}
		tests = append(tests, screen.Check{Kind: "ssh", Name: h.Spec().Name, Optional: true, Do: func(ctx context.Context) (string, error) {
			_, err := h.Marker(ctx)
			return "logged in with the " + h.Via(), err
		}})
	}
	return tests
}

// checkAll runs all checks in parallel. It looks for drift as soon as the logins are tested.
func checkAll(ctx context.Context, a *cli.App, tests []screen.Check) (rows, drift []checkRow) {
	rows = make([]checkRow, len(tests))
	turn := make(chan struct{}, powercli.SweepParallel) // querying a thousand BMCs at once could flood a switch
	var logins, others safe.Group
	for i, t := range tests {
		group := &others
		if t.Kind == "ssh" {
			group = &logins
		}
		group.Go("check "+t.Kind, func() {
			if t.Kind == "bmc" || t.Optional {
				turn <- struct{}{}
				defer func() { <-turn }()
			}
			ctx, cancel := a.Flags.WithReadLimit(ctx, cli.CheckLimit)
			defer cancel()
			rows[i] = runCheck(ctx, t)
		})
	}

	logins.Wait()
	failedLogins := map[string]bool{}
	for i, t := range tests {
		if t.Kind == "ssh" && !rows[i].OK {
			failedLogins[t.Name] = true
		}
	}
	drift = findDrift(ctx, a, failedLogins)

	others.Wait()
	return rows, drift
}

func runCheck(ctx context.Context, check screen.Check) checkRow {
	began := time.Now()
	detail, err := check.Do(ctx)

	hasCaveat := errors.Is(err, screen.ErrCaveat)
	passed := err == nil || hasCaveat
	if !passed {
		detail = strings.ReplaceAll(fleet.Short(err), "\n", "; ") // joined errors span several lines
	}
	if !passed && check.Optional {
		detail += "; it is not monitored, so this does not count as a failure"
	}
	return checkRow{Kind: check.Kind, Name: check.Name, OK: passed, Optional: check.Optional, Detail: sanitize.Line(detail), Took: time.Since(began).Seconds(), hasCaveat: hasCaveat}
}

// counts summarises the size of a fleet. It always includes engines and hosts.
func counts(f *fleet.Fleet) string {
	text := human.Count(len(f.Engines), "engine") + ", " + human.Count(len(f.Hosts), "host")
	for _, c := range []struct {
		n    int
		what string
	}{{len(f.Clusters), "cluster"}, {len(f.Registries), "registry"}, {len(f.Syncs), "sync"}, {len(f.Services), "service"}} {
		if c.n > 0 {
			text += ", " + human.Count(c.n, c.what)
		}
	}
	f.Sections(func(name string, entries int) {
		if entries == 1 {
			name = strings.TrimSuffix(strings.Replace(name, "boxes", "box", 1), "s")
		}
		text += fmt.Sprintf(", %d %s", entries, name)
	})
	return text
}

// some returns an error if the fleet is empty.
func some(a *cli.App, f *fleet.Fleet) error {
	if len(a.Systems().Sources())+len(f.Registries) == 0 {
		return errors.New("nothing to monitor: " + missing(f))
	}
	return nil
}

// missing says why a fleet has nothing to monitor, and what to do.
func missing(f *fleet.Fleet) string {
	if f.File != "" {
		return "in " + f.File + `, add "bmc:" to a host, or set "watch: true" under its "ssh:"`
	}
	return "no configuration, no Docker context, no DOCKER_HOST, no local socket and no ring file in " + swift.Usual +
		`; try "ringside demo", or add your hosts to the file that "ringside init" writes`
}

// foldChecks merges healthy BMCs with the same details into one row, showing the slowest
// time.
func foldChecks(rows []checkRow) []checkRow {
	var out []checkRow
	at, names := map[string]int{}, map[int][]string{}
	for _, r := range rows {
		if r.Kind != "bmc" && r.Kind != "ssh" || !r.OK {
			out = append(out, r)
			continue
		}
		i, known := at[r.Detail]
		if !known {
			i = len(out)
			at[r.Detail] = i
			out = append(out, r)
		}
		out[i].Took = max(out[i].Took, r.Took)
		names[i] = append(names[i], r.Name)
	}
	const room = 60
	for i, list := range names {
		if out[i].Name = fleet.Fold(list); len(out[i].Name) > room {
			out[i].Name = human.Count(len(list), map[string]string{"bmc": "BMC", "ssh": "host"}[out[i].Kind])
		}
	}
	return out
}

func source(f *fleet.Fleet) string {
	if f.File == "" {
		return "(discovered)"
	}
	return f.File
}

func checkColumns(a *cli.App) []cli.Column[checkRow] {
	g := a.Glyphs()
	return []cli.Column[checkRow]{
		{Title: "CHECK", Cell: func(r checkRow) cli.Cell {
			if r.OK {
				return cli.Cell{Text: g.Good + " OK", Style: cli.GoodStyle}
			}
			return cli.Cell{Text: g.Bad + " failed", Style: cli.BadStyle}
		}},
		{Title: "KIND", Cell: cli.TextCell(func(r checkRow) string { return r.Kind })},
		{Title: "NAME", Cell: cli.TextCell(func(r checkRow) string { return r.Name })},
		{Title: "TOOK", Right: true, Cell: cli.TextCell(func(r checkRow) string { return fmt.Sprintf("%.0fms", r.Took*1000) })},
		{Title: "DETAIL", Flex: true, Wrap: true, Cell: cli.TextCell(func(r checkRow) string { return r.Detail })},
	}
}
