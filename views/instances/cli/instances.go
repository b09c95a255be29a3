package cli

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"
	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/backends/base/match"
	"ringside/backends/base/selector"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/instances"
	"ringside/views/kit"
	"ringside/views/screen"
)

const instanceNames = `An instance is NAME, CLOUD/NAME or its ID. Filters such as owner:mika, owner:none,
project:shop, cloud:aws-tokyo, tag:KEY=VALUE, site:, host:, kind:, state:, size:, env:,
build: and name: must all match. Filters accept a|b, * and !; see ringside help choosing.`

// InstanceChoice selects instances by name and by filter.
type InstanceChoice struct{}

func (InstanceChoice) Flags(a *cli.App, c *cobra.Command) {
	c.Long = strings.TrimSpace(cmp.Or(c.Long, c.Short+".") + "\n\n" + instanceNames)
	c.ValidArgsFunction = func(*cobra.Command, []string, string) (out []cobra.Completion, _ cobra.ShellCompDirective) {
		a.Silence()
		if f, err := a.Load(); err == nil { // use the saved lists, since a cloud may be slow
			for _, m := range instances.Machines(a.Clouds, &screen.Snapshot{Fleet: f, State: recalled(a).State()}, false) {
				out = append(out, cobra.CompletionWithDesc(m.Target.String(), m.Owner))
			}
		}
		return out, cobra.ShellCompDirectiveNoFileComp
	}
}

func (InstanceChoice) Check(args []string) error {
	if len(args) == 0 {
		return cli.Usagef("which instances? Name them, or use a filter such as owner:mika")
	}
	return nil
}

func (InstanceChoice) Targets(ctx context.Context, a *cli.App, args []string) (out []fleet.Target, state *watch.State, err error) {
	list, err := findInstances(ctx, a, args)
	if err != nil {
		return nil, nil, err
	}
	for _, m := range list {
		out = append(out, m.Target)
	}
	state, err = a.ReadAround(ctx, out)
	return out, state, err
}

// IsNamed implements cli.Filterer. A name with a wildcard is a filter.
func (InstanceChoice) IsNamed(t fleet.Target, args []string) bool {
	names, _ := parseArguments(args)
	return slices.ContainsFunc(names, func(name string) bool {
		return !isWildcard(name) && (name == t.ID || match.Wildcard(name, t.Name) || match.Wildcard(name, t.String()))
	})
}

// recalled returns a store with each cloud's last saved list. It sends no requests.
func recalled(a *cli.App) *watch.Store {
	store := watch.NewStore()
	for _, s := range a.Clouds.Sources() {
		s.Recall(store.Put)
	}
	return store
}

// cloudsFor returns the sources for the clouds that the arguments could refer to.
func cloudsFor(a *cli.App, args []string) (out []*cloud.Source, err error) {
	if _, err := a.Load(); err != nil {
		return nil, err
	}
	if len(a.Clouds.All()) == 0 {
		return nil, cli.Usagef("the fleet has no clouds; add them under clouds: in ringside.yaml")
	}
	names, filter := parseArguments(args)
	if err := filter.Check(); err != nil {
		return nil, cli.Usagef("%w", err)
	}

	for i, c := range a.Clouds.All() {
		wanted := filter.Only("cloud").Match(&instances.Machine{Cloud: c.Spec.Name})
		here := func(name string) bool {
			scope, _, _ := strings.Cut(name, "/")
			_, scoped := a.Clouds.Client(scope)
			return !scoped || scope == name || scope == c.Spec.Name
		}
		if wanted && (len(names) == 0 || slices.ContainsFunc(names, here)) {
			out = append(out, a.Clouds.Sources()[i])
		}
	}
	return out, nil
}

// parseArguments separates names from filters such as owner:mika and '!db'.
func parseArguments(args []string) (names []string, filter selector.Filter[*instances.Machine]) {
	var queries []string
	for _, arg := range args {
		switch query, namesField := instances.Language.Argument(arg); {
		case namesField:
			queries = append(queries, query)
		case strings.HasPrefix(arg, "!"):
			queries = append(queries, arg)
		default:
			names = append(names, selector.Alternatives(arg)...)
		}
	}
	return names, instances.Language.Parse(queries...)
}

// pickMachines returns the machines that match all filters and, if names are given, one of
// the names. A name without a wildcard must identify exactly one machine.
func pickMachines(a *cli.App, all []*instances.Machine, args []string) (out []*instances.Machine, err error) {
	names, filter := parseArguments(args)
	for _, note := range filter.Explain(all) {
		a.Complain("%s", note)
	}

	all = filter.Select(all)
	if names == nil {
		return all, nil
	}
	for _, name := range names {
		found := slices.DeleteFunc(slices.Clone(all), func(m *instances.Machine) bool {
			isQualified := strings.Contains(name, "/") && match.Wildcard(name, m.Target.String())
			return !match.Wildcard(name, m.Name) && !isQualified && name != m.ID
		})
		switch {
		case len(found) == 0:
			return nil, cli.Usagef("no instance matches %q; see %s", name, advice.Command("instances list"))
		case len(found) > 1 && !isWildcard(name):
			use := "CLOUD/NAME or the ID"
			if found[0].Target.Scope == found[1].Target.Scope {
				use = "the ID"
			}
			return nil, cli.Usagef("%q is ambiguous: %s is %s, and %s is %s; use %s", name, found[0].Target, found[0].ID, found[1].Target, found[1].ID, use)
		}
		out = append(out, slices.DeleteFunc(found, func(m *instances.Machine) bool { return slices.Contains(out, m) })...)
	}
	return out, nil
}

func isWildcard(name string) bool { return strings.Contains(name, "*") }

// readOnce reads sources within --read-timeout, and reports the clouds that do not answer
// and those whose list is partial.
func readOnce(ctx context.Context, a *cli.App, sources []watch.Source) (state *watch.State, silent, partial bool) {
	ctx, cancel := a.Flags.WithReadLimit(ctx, 45*time.Second)
	defer cancel()
	if len(a.Builds.Builds) > 0 && !slices.Contains(sources, watch.Source(a.Builds)) {
		sources = append(slices.Clip(sources), a.Builds)
	}
	state = watch.Once(ctx, sources...)
	for e := range state.All() {
		if e.Err != nil && strings.HasPrefix(e.Source, fleet.KindCloud+"/") {
			silent = true
			a.Complain("%v", e.Err)
		} else if f, ok := e.Facts.(*cloud.Facts); ok && f.Instances.Missing != "" {
			partial = true
			a.Complain("%s: the list is incomplete: %s", e.Source, f.Instances.Missing)
		}
	}
	return state, silent, partial
}

// findInstances resolves arguments to at least one instance. Every cloud that they could
// refer to must answer; otherwise a name could be ambiguous or a filter incomplete. From a
// partial list, instances can be chosen only by name, and the plan says what was not seen.
func findInstances(ctx context.Context, a *cli.App, args []string) ([]*instances.Machine, error) {
	sources, err := cloudsFor(a, args)
	if err != nil {
		return nil, err
	}
	names, filter := parseArguments(args)
	if err := filter.CheckChange(); err != nil {
		return nil, cli.Usagef("%w", err)
	}

	state, silent, partial := readOnce(ctx, a, narrowSources(a, sources, args))
	if silent && len(sources) == 1 {
		return nil, cli.ExitQuietly(cli.ExitFailed)
	} else if silent {
		return nil, cli.Exitf(cli.ExitFailed, "not every cloud answered; use CLOUD/NAME or cloud:CLOUD to exclude the others")
	}

	reportUnreadNodes(a, state)
	all := instances.Machines(a.Clouds, &screen.Snapshot{Fleet: a.Fleet, State: state}, false)
	if err := checkHostFilter(all, args); err != nil {
		return nil, err
	}

	list, err := pickMachines(a, all, args)
	switch named := names != nil && !slices.ContainsFunc(names, isWildcard); {
	case partial && err != nil:
		return nil, cli.Exitf(cli.ExitFailed, "%v", err)
	case partial && !named:
		return nil, cli.Exitf(cli.ExitFailed, "the list is incomplete, so a filter could miss instances; name them instead")
	case err == nil && len(list) == 0:
		err = cli.Usagef("no instance matches")
	}
	return list, err
}

// instanceRow is one machine in list output.
type instanceRow struct {
	Kind        string `json:"kind"` // openstack, ec2, kvm or metal
	Cloud       string `json:"cloud"`
	Site        string `json:"site"`
	Environment string `json:"environment"`
	cloud.Instance
	PerDay *float64  `json:"cost_per_day"` // null if there is no price
	Unit   string    `json:"unit"`
	Runs   []string  `json:"runs"`
	Read   time.Time `json:"read,omitzero"`
	Stale  bool      `json:"stale"` // the cloud did not answer, so this is the last known state

	Foreign  bool   `json:"other_project,omitempty"`
	Build    string `json:"build,omitempty"` // that made its image
	BuildRun string `json:"build_run,omitempty"`

	m *instances.Machine
}

func printMachines(a *cli.App, list []*instances.Machine, extra ...cli.Column[instanceRow]) error {
	var rows []instanceRow
	for _, m := range list {
		r := instanceRow{m.Kind, m.Cloud, m.Target.Site, m.Target.Environment, m.Instance, nil, m.Unit, m.Runs, m.Entry.At, m.Stale(), m.Foreign, m.Origin.Build, m.Origin.Run, m}
		if m.Priced {
			r.PerDay = &m.PerDay
		}
		rows = append(rows, r)
	}
	now := time.Now()
	columns := []cli.Column[instanceRow]{
		{Title: "NAME", Flex: true, Cell: cli.TextCell(func(r instanceRow) string { return r.Name })},
		{Title: "CLOUD", Cell: cli.TextCell(func(r instanceRow) string { return r.Cloud })},
		{Title: "PROJECT", Drop: 4, Cell: cli.TextCell(func(r instanceRow) string { return r.Project })},
		{Title: "STATE", Cell: func(r instanceRow) cli.Cell {
			if r.Stale && !r.Read.IsZero() {
				return cli.Cell{Text: r.m.Says() + " " + screen.Since(r.Read, now) + " ago", Style: cli.WarnStyle}
			}
			if trouble := r.m.Trouble(); trouble != "" {
				return cli.Cell{Text: r.m.Says() + " (" + trouble + ")", Style: cli.WarnStyle}
			}
			return cli.Cell{Text: r.m.Says()}
		}},
		{Title: "SIZE", Drop: 1, Cell: cli.TextCell(func(r instanceRow) string { return r.Size })},
		{Title: "ADDRESS", Drop: 3, Cell: cli.TextCell(func(r instanceRow) string { return r.m.Address() })},
		{Title: "OWNER", Cell: func(r instanceRow) cli.Cell {
			if r.m.Unowned() {
				return cli.Cell{Text: "none", Style: cli.WarnStyle}
			}
			return cli.Cell{Text: r.Owner}
		}},
		{Title: "ENDS", Cell: cli.TextCell(func(r instanceRow) string { return r.m.Ends(now) })},
		{Title: "A DAY", Right: true, Cell: cli.TextCell(func(r instanceRow) string { return r.m.Cost() })},
		{Title: "AGE", Right: true, Drop: 2, Cell: cli.TextCell(func(r instanceRow) string { return screen.Since(r.Created, now) })},
		{Title: "CARRIES", Flex: true, Drop: 5, Cell: cli.TextCell(func(r instanceRow) string { return strings.Join(r.Runs, ", ") })},
	}
	if slices.ContainsFunc(rows, func(r instanceRow) bool { return r.Build != "" }) {
		extra = append(extra, cli.Column[instanceRow]{Title: "BUILD", Cell: cli.TextCell(func(r instanceRow) string { return r.m.Origin.String() })})
	}
	return cli.Emit(a.Output, rows, slices.Insert(columns, 3, extra...))
}

func instanceList(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "list [INSTANCE...]", Aliases: []string{"ls"}, Short: "List instances with their owner, end date and cost",
		Example: "  ringside instances list owner:none\n  ringside instances list --metal site:tokyo --output json"}
	metal := c.Flags().Bool("metal", false, "include physical hosts, and check what runs on each machine")
	known := c.Flags().Bool("known", false, "show the last known lists without querying the clouds")
	allProjects := c.Flags().Bool("all-projects", false, "include OpenStack's other projects, and show each instance's host")
	InstanceChoice{}.Flags(a, c)
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if *known && *allProjects {
			return cli.Usagef("--known cannot show other projects, because their lists are not saved")
		}
		sources, err := cloudsFor(a, args)
		if err != nil {
			return err
		}
		snap, partial := &screen.Snapshot{Fleet: a.Fleet}, false
		switch {
		case *known:
			snap.State = recalled(a).State()
		case *metal:
			state, silent, cut := readOnce(ctx, a, a.Systems().Sources())
			*snap, partial = screen.NewPainter(a.Fleet, a.Systems()).Paint(state, screen.Ledger{}, time.Now()), silent || cut
		case *allProjects:
			state, silent, cut := readOnce(ctx, a, watch.Sources(sources))
			snap.State, partial = state, silent || cut
		default:
			state, silent, cut := readOnce(ctx, a, narrowSources(a, sources, args))
			reportUnreadNodes(a, state)
			snap.State, partial = state, silent || cut
		}

		all := instances.Machines(a.Clouds, snap, *metal)
		var extra []cli.Column[instanceRow]
		if *allProjects {
			all = instances.WithOtherProjects(all, snap)
			extra = append(extra, cli.Column[instanceRow]{Title: "HOST", Cell: cli.TextCell(func(r instanceRow) string { return r.Host })})
			partial = reportHiddenProjects(a, snap.State) || partial
		}

		list, err := pickMachines(a, all, args)
		if err == nil {
			err = cmp.Or(printMachines(a, list, extra...), checkHostFilter(all, args))
			cli.MentionHolds(ctx, a, list, func(m *instances.Machine) fleet.Target { return m.Target })
		}
		if partial {
			return cli.ExitQuietly(cli.ExitFailed)
		}
		return err
	})
	return c
}

// oneInstance sets up a command that reads one instance.
func oneInstance(a *cli.App, use, short string, run func(context.Context, *cloud.Client, *instances.Machine) error) *cobra.Command {
	c := &cobra.Command{Use: use + " INSTANCE", Short: short, Args: cobra.ExactArgs(1), RunE: a.Handle(func(ctx context.Context, args []string) error {
		list, err := findInstances(ctx, a, args)
		if err != nil {
			return err
		} else if len(list) > 1 {
			return cli.Usagef("%s takes one instance, but %d match", use, len(list))
		}
		client, _ := a.Clouds.Client(list[0].Cloud)
		return run(ctx, client, list[0])
	})}
	InstanceChoice{}.Flags(a, c)
	return c
}

func showInstance(_ context.Context, a *cli.App, _ *cloud.Client, m *instances.Machine) error {
	if a.Flags.Output != "table" {
		return printMachines(a, []*instances.Machine{m})
	}
	sheet := &kit.Sheet{Theme: kit.NewTheme(true, a.Flags.Ascii)}
	instances.Describe(sheet, m, time.Now())
	a.Printf("%s\n", ansi.Strip(strings.Join(sheet.Lines, "\n")))
	return nil
}

func instanceLog(ctx context.Context, a *cli.App, c *cloud.Client, m *instances.Machine) error {
	text, err := c.ConsoleLog(ctx, m.ID)
	if err != nil {
		return err
	}
	if a.Flags.Output != "table" {
		return cli.Emit(a.Output, strings.Split(text, "\n"), nil)
	}
	a.Printf("%s\n", text)
	return nil
}

func instanceHistory(ctx context.Context, a *cli.App, c *cloud.Client, m *instances.Machine) error {
	events, err := c.History(ctx, m.ID)
	if fleet.TroubleOf(err) == cloud.Unsupported {
		a.Complain("%s", fleet.Reason(err))
	} else if err != nil {
		return err
	}
	runs, err := a.Stores.Ledger().Runs(ctx, actions.RunQuery{Target: m.Key(), Limit: 100})
	if err != nil {
		return err
	}
	if s := sandbox.OfInstance(m.Instance); s != nil {
		more, err := a.Stores.Ledger().Runs(ctx, actions.RunQuery{Target: s.Target().Key(), Limit: 100})
		if err != nil {
			return err
		}
		runs = append(runs, more...)
	}
	return cli.Emit(a.Output, instances.Timeline(m, events, runs), []cli.Column[instances.Entry]{
		{Title: "WHEN", Cell: cli.TextCell(func(e instances.Entry) string { return e.At.Local().Format(time.DateTime) })},
		{Title: "SOURCE", Cell: cli.TextCell(func(e instances.Entry) string { return e.Source })},
		{Title: "ACTION", Flex: true, Cell: cli.TextCell(instances.Entry.Text)},
	})
}
