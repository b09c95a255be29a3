package command

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/fleet/safe"
	"ringside/backends/swift"
	"ringside/backends/watch"
	"ringside/keymap"
	"ringside/views/screen"
)

// checkLimit bounds the check of one target.
const checkLimit = 5 * time.Second

// checkRow is what the check of one thing said.
type checkRow struct {
	Kind   string  `json:"kind"` // file, keys, ledger, credential, engine, service, bmc, cluster, cluster api
	Name   string  `json:"name"`
	OK     bool    `json:"ok"`
	Detail string  `json:"detail"`
	Took   float64 `json:"took_seconds"`
}

func (a *app) check() *cobra.Command {
	return &cobra.Command{Use: "check", Short: "Test the configuration and every target in it", Args: cobra.NoArgs,
		Long: `Test the configuration and every target in it, side by side, each with a time
limit of its own (--read-timeout, default 5s). Nothing is changed. The exit code is
3 when a target fails, and 2 when the file is not valid.`,
		RunE: a.run(func(ctx context.Context, _ []string) error {
			f, err := a.load()
			if err != nil {
				return err
			}
			for _, n := range f.Notices { // what discovery could not use
				a.complain("%s", n)
			}
			rows := a.checkAll(ctx, f)
			shown := rows
			if a.flags.output == "table" {
				shown = foldChecks(rows)
			}
			if err := emit(a, shown, a.checkColumns()); err != nil {
				return err
			}
			failed := 0
			for _, r := range rows {
				if !r.OK {
					failed++
				}
			}
			if failed > 0 {
				return exit(ExitFailed, "%d of %d checks failed", failed, len(rows))
			}
			return nil
		})}
}

// checkAll checks everything side by side.
func (a *app) checkAll(ctx context.Context, f *fleet.Fleet) []checkRow {
	a.env(f, func() *watch.State { return nil }, "command") // for all of them: it opens the ledger, once
	tests := []screen.Check{
		{Kind: "file", Name: source(f), Do: func(context.Context) (string, error) {
			return counts(f), a.some(f)
		}},
		{Kind: "keys", Do: func(context.Context) (string, error) {
			_, faults := keymap.New(keymap.Table, f.Keys)
			return fmt.Sprintf("%d of your own", len(f.Keys)), errors.Join(faults...)
		}},
		{Kind: "ledger", Name: a.ledgerPath(), Do: func(ctx context.Context) (string, error) {
			_, err := a.open().Locks(ctx)
			var alone *actions.AloneError
			if errors.As(err, &alone) {
				return "can be read and written; " + alone.Error(), nil
			}
			return "can be read and written", err
		}},
	}
	for _, name := range slices.Sorted(maps.Keys(f.Credentials)) {
		tests = append(tests, screen.Check{Kind: "credential", Name: name, Do: func(ctx context.Context) (string, error) {
			_, err := f.Credentials[name].Secret(ctx)
			return "its secret can be read", err
		}})
	}
	for _, y := range a.systems() {
		tests = append(tests, y.Checks...)
	}
	rows := make([]checkRow, len(tests))
	turn := make(chan struct{}, sweepParallel) // a thousand BMCs at once would be too many packets for a switch
	var wg sync.WaitGroup
	for i, t := range tests {
		wg.Add(1)
		safe.Go("check "+t.Kind, func() {
			defer wg.Done()
			if t.Kind == "bmc" {
				turn <- struct{}{}
				defer func() { <-turn }()
			}
			ctx, cancel := a.limited(ctx, checkLimit)
			defer cancel()
			began := time.Now()
			detail, err := t.Do(ctx)
			if err != nil {
				detail = strings.ReplaceAll(fleet.Short(err), "\n", "; ") // of joined errors
			}
			rows[i] = checkRow{t.Kind, t.Name, err == nil, fleet.Clean(detail), time.Since(began).Seconds()}
		})
	}
	wg.Wait()
	return rows
}

// count is "1 engine", "2 engines".
func count(n int, what string) string {
	stem, y := strings.CutSuffix(what, "y")
	switch {
	case n == 1:
	case y:
		what = stem + "ies"
	default:
		what += "s"
	}
	return fmt.Sprintf("%d %s", n, what)
}

// counts says how much a fleet has of everything: engines and hosts in any case.
func counts(f *fleet.Fleet) string {
	text := count(len(f.Engines), "engine") + ", " + count(len(f.Hosts), "host")
	for _, c := range []struct {
		n    int
		what string
	}{{len(f.Clusters), "cluster"}, {len(f.Registries), "registry"}, {len(f.Syncs), "sync"}, {len(f.Services), "service"}} {
		if c.n > 0 {
			text += ", " + count(c.n, c.what)
		}
	}
	f.Sections(func(name string, entries int) { text += ", " + count(entries, strings.TrimSuffix(name, "s")) })
	return text
}

// some is an error for a fleet of nothing.
func (a *app) some(f *fleet.Fleet) error {
	if len(a.systems().Sources())+len(f.Registries) == 0 {
		return errors.New("there is nothing to watch: no configuration with hosts that have a BMC, no Docker context, no DOCKER_HOST, no local socket and no ring file in " + swift.Usual)
	}
	return nil
}

// foldChecks puts the BMCs that are well and alike on one line, with the longest
// time of theirs.
func foldChecks(rows []checkRow) []checkRow {
	var out []checkRow
	at, names := map[string]int{}, map[int][]string{}
	for _, r := range rows {
		if r.Kind != "bmc" || !r.OK {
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
			out[i].Name = count(len(list), "BMC")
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

func (a *app) checkColumns() []column[checkRow] {
	g := a.glyphs()
	return []column[checkRow]{
		{title: "CHECK", cell: func(r checkRow) cell {
			if r.OK {
				return cell{g.Good + " well", good}
			}
			return cell{g.Bad + " fails", bad}
		}},
		{title: "KIND", cell: text(func(r checkRow) string { return r.Kind })},
		{title: "NAME", cell: text(func(r checkRow) string { return r.Name })},
		{title: "TOOK", right: true, cell: text(func(r checkRow) string { return fmt.Sprintf("%.0fms", r.Took*1000) })},
		{title: "DETAIL", flex: true, cell: text(func(r checkRow) string { return r.Detail })},
	}
}

func (a *app) initFile() *cobra.Command {
	return &cobra.Command{Use: "init [FILE]", Short: "Write what was found as a commented ringside.yaml; never overwrites", Args: cobra.MaximumNArgs(1),
		RunE: a.run(func(_ context.Context, args []string) error {
			path := fleet.FileName
			if len(args) == 1 {
				path = args[0]
			}
			f := a.discover()
			if a.demo != nil {
				f = a.demo.Fleet
			}
			text := fleet.Starter(f)
			if a.flags.dryRun {
				if _, err := a.Out.Write(text); err != nil {
					return err
				}
				return said(ExitPlanned)
			}
			if err := a.writeNew(path, text); err != nil {
				return err
			}
			a.printf("wrote %s with %s; ringside check tests it\n", path, count(len(f.Engines), "engine"))
			for _, n := range f.Notices {
				a.complain("%s", n)
			}
			return nil
		})}
}
