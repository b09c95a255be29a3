package cli

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/registry"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/kit"
	view "ringside/views/registries"
	"ringside/views/runs"
	"ringside/views/screen"
)

// compareLimit is the timeout for comparing one sync; --read-timeout overrides it.
const compareLimit = 5 * time.Minute

// syncCommand returns the `sync` command.
func syncCommand(a *cli.App) *cobra.Command {
	c := cli.Group("sync", "Registry syncs: status, copy missing tags", "syncs")
	c.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Manage:"}, &cobra.Group{ID: "set", Title: "Set up:"})
	c.AddCommand(cli.Grouped("look", syncStatus(a), syncHistory(a))...)
	c.AddCommand(syncActs(a)...)
	c.AddCommand(cli.Grouped("set", syncImport(a))...)
	return c
}

// syncActs returns the commands for sync actions, adding --watch to `run`.
func syncActs(a *cli.App) []*cobra.Command {
	out := a.ActionCommands(fleet.KindSync)
	for _, c := range out {
		if c.Name() == "run" {
			keepGoing(a, c)
		}
	}
	return out
}

// pickSyncs returns the named syncs, or all syncs if names is empty.
func pickSyncs(a *cli.App, names []string) ([]*registry.Sync, error) {
	f, err := a.Load()
	switch {
	case err != nil:
		return nil, err
	case len(f.Syncs) == 0:
		return nil, cli.Usagef("no syncs configured; add registries and syncs to ringside.yaml, or convert a regsync file with %s", advice.Command("sync import", "FILE"))
	case len(names) == 0:
		return a.Registries.Syncs(), nil
	}
	var out []*registry.Sync
	for _, n := range names {
		s, ok := a.Registries.Sync(n)
		if !ok {
			return nil, cli.Usagef("unknown sync %q; the fleet has %s", n, cli.SomeNames(syncNames(f)))
		}
		out = append(out, s)
	}
	return out, nil
}

func syncNames(f *fleet.Fleet) []string {
	var names []string
	for _, s := range f.Syncs {
		names = append(names, s.Name)
	}
	return names
}

// syncRow is one sync in status output.
type syncRow struct {
	Sync        string   `json:"sync"`
	From        string   `json:"from"`
	To          string   `json:"to"`
	Environment string   `json:"environment"`
	Reachable   bool     `json:"reachable"`
	Tags        *int     `json:"tags"`
	Equal       *int     `json:"equal"`
	Missing     *int     `json:"missing"`
	Moved       *int     `json:"moved"`
	Extra       *int     `json:"extra"`
	Unknown     *int     `json:"unknown"`
	Unmatched   []string `json:"unmatched"` // the entries that find nothing at the source
	Requests    int      `json:"requests"`  // number made during the comparison
	Took        float64  `json:"took_seconds"`
	Unverified  string   `json:"unverified"` // why a connection is not verified
	Trouble     string   `json:"trouble"`
	Error       string   `json:"error"`

	unmatchedText string
}

// syncTagRow is one tag that differs between source and target.
type syncTagRow struct {
	Sync       string `json:"sync"`
	Repository string `json:"repository"`
	Tag        string `json:"tag"`
	State      string `json:"state"` // equal, missing, moved, extra, unknown
	Source     string `json:"source_digest"`
	Target     string `json:"target_digest"`
	Name       string `json:"target_repository"`
	Error      string `json:"error"`
}

func syncStatus(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "status [SYNC...]", Short: "Compare registries: missing, moved and extra tags",
		Long: `Compare the source and target of each sync, using one HEAD request per tag on each
side. Print one line per sync, then the tags that differ. --output json or yaml lists
the syncs, or the tags with --each. The exit code is 3 if a registry or one of its
tags cannot be read, or if an entry of the sync finds nothing at the source; differing
tags do not affect the exit code.`,
		ValidArgsFunction: a.Completion(completeSyncs)}
	tags := c.Flags().Bool("each", false, "list all tags, including matching ones")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		picked, err := pickSyncs(a, args)
		if err != nil {
			return err
		}
		rows, all, failed := compare(ctx, a, picked)
		switch {
		case *tags:
			err = cli.Emit(a.Output, all, syncTagColumns(a))
		case a.Flags.Output != "table":
			err = cli.Emit(a.Output, rows, nil)
		default:
			printAnswer(a, rows)
			err = cli.Emit(a.Output, rows, syncColumns(a))
			different := slices.DeleteFunc(all, func(r syncTagRow) bool { return r.State == string(registry.Equal) })
			if err == nil && len(different) > 0 {
				a.Printf("\n")
				err = cli.Emit(a.Output, different, syncTagColumns(a))
			}
		}
		if err != nil {
			return err
		}
		if failed {
			return cli.ExitQuietly(cli.ExitFailed)
		}
		return ctx.Err()
	})
	return c
}

// printAnswer says how far each sync is behind, if a person reads it.
func printAnswer(a *cli.App, rows []syncRow) {
	var answer screen.Answer
	for _, r := range rows {
		if r.Reachable && len(r.Unmatched) == 0 {
			sign, text := view.DescribeLag(r.From, r.To, registry.Counts{Equal: *r.Equal, Missing: *r.Missing, Moved: *r.Moved, Unknown: *r.Unknown})
			answer.Say(sign, r.Sync+": "+text)
		}
	}

	if a.ShowsAnswers() && answer.Points != nil {
		a.Printf("%s", a.FormatAnswer(answer))
	}
}

// compare compares syncs in parallel and reports those that cannot be read.
func compare(ctx context.Context, a *cli.App, picked []*registry.Sync) (rows []syncRow, tags []syncTagRow, failed bool) {
	rows = make([]syncRow, len(picked))
	all := make([][]syncTagRow, len(picked))
	var wg safe.Group
	for i, s := range picked {
		wg.Go("compare "+s.Name(), func() {
			ctx, cancel := a.Flags.WithReadLimit(ctx, compareLimit)
			defer cancel()
			began := time.Now()
			f, err := s.Compare(a.TellWaits(ctx))
			a.Log.Info("compare", "sync", s.Spec().Name, "took", time.Since(began), "error", err)
			rows[i], all[i] = syncRows(s, f, err, time.Since(began))
		})
	}
	wg.Wait()
	for i, r := range rows {
		if r.Error != "" {
			a.Complain("%s", r.Error)
		}
		if len(r.Unmatched) > 0 {
			a.Complain("sync %s: %s", r.Sync, r.unmatchedText)
		}
		failed = failed || !r.Reachable || *r.Unknown > 0 || len(r.Unmatched) > 0
		tags = append(tags, all[i]...)
	}
	return rows, tags, failed
}

func syncRows(s *registry.Sync, f *registry.Facts, err error, took time.Duration) (r syncRow, tags []syncTagRow) {
	spec := s.Spec()
	r = syncRow{Sync: spec.Name, From: spec.From, To: spec.To, Environment: spec.Environment, Took: took.Seconds()}
	for _, reg := range []*registry.Registry{s.From(), s.To()} {
		if why := reg.Insecure(); why != "" {
			r.Unverified = strings.TrimPrefix(r.Unverified+"; "+reg.Spec().Name+": "+why, "; ")
		}
	}
	if err != nil {
		r.Error, r.Trouble = sanitize.Line(err.Error()), string(fleet.TroubleOf(err))
		return r, nil
	}
	n := f.Counts
	sum := n.Tags()
	r.Reachable, r.Requests = true, f.Requests
	r.Unmatched = append([]string{}, f.Unmatched...)
	r.unmatchedText = f.DescribeUnmatched()
	r.Tags, r.Equal, r.Missing, r.Moved, r.Extra, r.Unknown = &sum, &n.Equal, &n.Missing, &n.Moved, &n.Extra, &n.Unknown
	for _, repository := range f.Repositories {
		for _, t := range repository.Tags {
			tags = append(tags, syncTagRow{spec.Name, repository.Name, t.Name, string(t.State), t.Source, t.Target, repository.Target, sanitize.Line(t.Why)})
		}
	}
	return r, tags
}

// maybe returns a column for a count that may be unknown.
func maybe[T any](title string, of func(T) *int, wrong kit.Style) cli.Column[T] {
	return cli.Column[T]{Title: title, Right: true, Cell: func(r T) cli.Cell {
		n := of(r)
		switch {
		case n == nil:
			return cli.Cell{Text: "?", Style: cli.DimStyle}
		case *n > 0:
			return cli.Cell{Text: fmt.Sprint(*n), Style: wrong}
		}
		return cli.Cell{Text: fmt.Sprint(*n)}
	}}
}

func syncColumns(a *cli.App) []cli.Column[syncRow] {
	g := a.Glyphs()
	return []cli.Column[syncRow]{
		{Title: "SYNC", Cell: cli.TextCell(func(r syncRow) string { return r.Sync })},
		{Title: "FROM", Drop: 2, Cell: cli.TextCell(func(r syncRow) string { return r.From })},
		{Title: "TO", Drop: 2, Cell: cli.TextCell(func(r syncRow) string { return r.To })},
		{Title: "STATUS", Cell: func(r syncRow) cli.Cell {
			switch {
			case !r.Reachable:
				return cli.Cell{Text: g.Bad + " " + r.Trouble, Style: cli.BadStyle}
			case *r.Missing+*r.Moved > 0:
				return cli.Cell{Text: fmt.Sprintf("%s %d behind", g.Warn, *r.Missing+*r.Moved), Style: cli.WarnStyle}
			case len(r.Unmatched) > 0:
				return cli.Cell{Text: g.Warn + " incomplete", Style: cli.WarnStyle}
			case *r.Unknown > 0:
				return cli.Cell{Text: g.Unknown + " partly read", Style: cli.WarnStyle}
			}
			return cli.Cell{Text: g.Good + " equal", Style: cli.GoodStyle}
		}},
		maybe("EQUAL", func(r syncRow) *int { return r.Equal }, ""),
		maybe("MISSING", func(r syncRow) *int { return r.Missing }, cli.WarnStyle),
		maybe("MOVED", func(r syncRow) *int { return r.Moved }, cli.WarnStyle),
		maybe("EXTRA", func(r syncRow) *int { return r.Extra }, cli.DimStyle),
		maybe("UNKNOWN", func(r syncRow) *int { return r.Unknown }, cli.WarnStyle),
		{Title: "TOOK", Drop: 1, Right: true, Cell: cli.TextCell(func(r syncRow) string { return fmt.Sprintf("%.0fms", r.Took*1000) })},
	}
}

var tagStyles = map[string]kit.Style{string(registry.Equal): cli.GoodStyle, string(registry.Gone): cli.WarnStyle, string(registry.Moved): cli.WarnStyle, string(registry.Extra): cli.DimStyle, string(registry.Unknown): cli.WarnStyle}

func syncTagColumns(a *cli.App) []cli.Column[syncTagRow] {
	return []cli.Column[syncTagRow]{
		{Title: "SYNC", Drop: 2, Cell: cli.TextCell(func(r syncTagRow) string { return r.Sync })},
		{Title: "TAG", Flex: true, Cell: cli.TextCell(func(r syncTagRow) string { return r.Repository + ":" + r.Tag })},
		{Title: "STATE", Cell: func(r syncTagRow) cli.Cell { return cli.Cell{Text: r.State, Style: tagStyles[r.State]} }},
		{Title: "SOURCE", Drop: 1, Cell: cli.TextCell(func(r syncTagRow) string { return registry.Short(r.Source) })},
		{Title: "TARGET", Drop: 1, Cell: cli.TextCell(func(r syncTagRow) string { return registry.Short(r.Target) })},
		{Title: "ERROR", Flex: true, Wrap: true, Drop: 3, Cell: cli.TextCell(func(r syncTagRow) string { return r.Error })},
	}
}

func syncHistory(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "history [SYNC]", Short: "List sync runs, newest first", Args: cobra.MaximumNArgs(1), ValidArgsFunction: a.Completion(completeSyncs)}
	limit := c.Flags().Int("limit", 50, "maximum number to list (0 for all)")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		q := actions.RunQuery{Limit: *limit, Kind: "sync.run"}
		if len(args) == 1 {
			picked, err := pickSyncs(a, args)
			if err != nil {
				return err
			}
			q.Target = a.Fleet.SyncTarget(picked[0].Spec()).Key()
		}
		ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
		defer cancel()
		list, err := a.Stores.Ledger().Runs(ctx, q)
		if err != nil {
			return err
		}
		return cli.Emit(a.Output, runs.Rows(list, time.Now()), a.RunColumns())
	})
	return c
}

func syncImport(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "import FILE", Annotations: cli.UsesOnly(), Short: "Convert a regsync file to ringside.yaml format", Args: cobra.ExactArgs(1),
		Long: `Read a regclient regsync configuration and print its registries and syncs for
ringside.yaml. Settings that cannot be converted are listed on stderr. Passwords are
never copied.`,
		RunE: a.Handle(func(_ context.Context, args []string) error {
			file, err := os.Open(args[0])
			if err != nil {
				return cli.Usagef("%w", err)
			}
			defer file.Close()
			f, notices, err := registry.ImportRegsync(file)
			if err != nil {
				return cli.Usagef("%s: %w", args[0], err)
			}
			for _, n := range notices {
				a.Complain("%s", n)
			}
			_, err = a.Out.Write(fleet.Registries(f))
			return err
		})}
}

// syncChoice selects syncs.
type syncChoice struct {
	all bool
	cmd *cobra.Command
}

func (c *syncChoice) Flags(a *cli.App, cmd *cobra.Command) {
	c.cmd = cmd
	cmd.Flags().BoolVar(&c.all, "all", false, "all syncs")
	cmd.ValidArgsFunction = a.Completion(completeSyncs)
}

func (c *syncChoice) Check(args []string) error {
	switch {
	case len(args) > 0 && c.all:
		return cli.Usagef("name syncs or use --all, not both")
	case len(args) == 0 && !c.all:
		return cli.Usagef("which syncs? Name them, or use --all")
	}
	return nil
}

func (c *syncChoice) Targets(ctx context.Context, a *cli.App, args []string) ([]fleet.Target, *watch.State, error) {
	picked, err := pickSyncs(a, args)
	if err != nil {
		return nil, nil, err
	}
	extra := c.cmd.Flags().Lookup("delete-extra")
	state, err := whatRuns(ctx, a, extra != nil && extra.Value.String() == "true")
	return syncTargets(a.Fleet, picked), state, err
}

// whatRuns finds the images in use by reading every engine. It does so only if the run may
// delete tags.
func whatRuns(ctx context.Context, a *cli.App, deletes bool) (*watch.State, error) {
	if !deletes {
		return &watch.State{}, nil
	}
	return a.ReadAround(ctx, []fleet.Target{{Kind: fleet.KindTag}})
}

func syncTargets(f *fleet.Fleet, picked []*registry.Sync) (out []fleet.Target) {
	for _, s := range picked {
		out = append(out, f.SyncTarget(s.Spec()))
	}
	return out
}

// completeSyncs completes sync names.
func completeSyncs(a *cli.App, _ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	a.Silence()
	f, err := a.Load()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var out []cobra.Completion
	for _, s := range f.Syncs {
		if !slices.Contains(args, s.Name) {
			out = append(out, cobra.CompletionWithDesc(s.Name, s.From+" to "+s.To))
		}
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}
