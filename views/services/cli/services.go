package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/planning/livestate"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/backup"
	"ringside/actions/services/deploy"
	"ringside/actions/services/removal"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/summary"
	view "ringside/views/services"
)

// servicesCommand returns the `services` command: the read-only subcommands and settle.
func servicesCommand(a *cli.App) *cobra.Command {
	c := cli.Group("services", "Services: releases, logs, backups", "service", "s")
	c.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Manage:"})
	c.AddCommand(cli.Grouped("look", servicesList(a), servicesShow(a), servicesHistory(a), logsCommand(a))...)
	c.AddCommand(a.CommandsOf("service.promote", "service.abort", "service.settle", backup.BackupID, backup.RestoreID, deploy.ReplaceID, removal.ID)...)
	c.AddCommand(execCommand(a))
	for _, sub := range c.Commands() {
		if slices.Contains([]string{"backup", "logs", "show"}, sub.Name()) {
			defaultToOnlyService(a, sub)
		}
	}
	return c
}

// releases returns the top-level release commands: deploy, swap, rollback and retire.
func releases(a *cli.App) []*cobra.Command {
	commands := a.CommandsOf("service.deploy", "service.swap", "service.rollback", "service.retire")
	defaultToCompose(a, commands[0])
	refuseNamedRollback(commands[2])
	for _, c := range commands[:3] {
		defaultToOnlyService(a, c)
	}
	commands[0].Long = deployHelp
	for _, c := range commands[1:3] {
		c.Long = c.Short + ".\n\nA service with \"strategy: in-place\" is down while its releases are switched."
	}
	return commands
}

const deployHelp = `Deploy a release of a service. With --swap, also switch users to it.

By default, Ringside starts the release in the idle colour and tests it there.
Users stay on the live colour until the swap, so there is no downtime.

A service with "strategy: in-place" runs only one release at a time. A deploy
only prepares the new release on the server. The swap causes downtime: Ringside
stops the old release, saves the data, then starts and tests the new release.

If the release is already live and healthy, a deploy with --swap changes nothing
and exits with 0. To deploy it again, give @live as the image.`

// defaultToCompose lets deploy go without an image for a service with "release: compose", or with
// machines. For any other, that stays an error: it may come from a script's empty variable.
func defaultToCompose(a *cli.App, c *cobra.Command) {
	c.Use = "deploy SERVICE [IMAGE]"
	image := c.Flags().Lookup("image")
	image.Usage = strings.TrimSuffix(image.Usage, ")") + " without release: compose)"

	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) != 1 || image.Changed {
			return run(c, args)
		}
		if name, tag, hasTag := strings.Cut(args[0], ":"); hasTag { // no service's name has a colon
			return run(c, []string{name, tag})
		}

		action, _ := a.Actions.Get("service.deploy")
		a.BeginPlanning(action)
		named, err := namedServices(a, args)
		if err != nil {
			return cli.WithCode(err)
		}
		if named[0].FromCompose {
			args = append(args, deployed.ComposeImage)
		} else if named[0].Machines != nil {
			args = append(args, deployed.NewestImage)
		}
		return run(c, args)
	}
}

// defaultToOnlyService lets a command go without the name of a fleet's only service.
func defaultToOnlyService(a *cli.App, c *cobra.Command) {
	complete := func(args []string) []string {
		if len(args) > 0 {
			return args
		}
		if f, err := a.Load(); err == nil && len(f.Services) == 1 { // without a name, the command fails anyway
			return []string{f.Services[0].Name}
		}
		return nil
	}

	run, check := c.RunE, c.Args
	c.RunE = func(c *cobra.Command, args []string) error { return run(c, complete(args)) }
	if check != nil {
		c.Args = func(c *cobra.Command, args []string) error { return check(c, complete(args)) }
	}
}

// refuseNamedRollback answers "rollback shop v1" with the command that returns to any release.
func refuseNamedRollback(c *cobra.Command) {
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) != 2 {
			return run(c, args)
		}
		deploy := advice.Command("deploy", args...).WithFlag("swap")
		return cli.Usagef("rollback takes one service, and returns to its previous release; if %s is a release, run: %s", args[1], deploy)
	}
}

// serviceChoice selects services and can wait for other runs on them to finish.
type serviceChoice struct{ wait time.Duration }

func (c *serviceChoice) Flags(a *cli.App, cmd *cobra.Command) {
	cmd.Flags().DurationVar(&c.wait, "wait", 0, "how long to wait for another run on the service, such as 10m")
	_ = cmd.RegisterFlagCompletionFunc("wait", cobra.NoFileCompletions)
	cmd.ValidArgsFunction = a.Completion(completeServices)
}

func (c *serviceChoice) Check(args []string) error {
	if len(args) == 0 {
		return cli.Usagef("which service? See %s", advice.Command("services list"))
	}
	return nil
}

func (c *serviceChoice) Targets(ctx context.Context, a *cli.App, args []string) ([]fleet.Target, *watch.State, error) {
	list, err := namedServices(a, args)
	if err != nil {
		return nil, nil, err
	}
	var targets []fleet.Target
	for _, s := range list {
		if err := c.newQueue(a, s).Await(ctx); err != nil {
			return nil, nil, err
		}
		targets = append(targets, s.Target())
	}
	return targets, &watch.State{}, nil
}

// namedServices returns the named services, or all services if names is empty.
func namedServices(a *cli.App, names []string) ([]fleet.Service, error) {
	f, err := a.Load()
	if err != nil {
		return nil, err
	}
	if len(f.Services) == 0 {
		return nil, cli.Usagef("no services configured; %s writes an example", advice.Command("init"))
	}
	if len(names) == 0 {
		return f.Services, nil
	}
	var out []fleet.Service
	for _, n := range names {
		s, ok := f.Service(n)
		if _, isHost := f.Host(n); isHost && !ok {
			return nil, cli.Usagef("%s is a host, not a service; see %s", n, advice.Command("hosts show", n))
		}
		if !ok {
			var all []string
			for _, s := range f.Services {
				all = append(all, s.Name)
			}
			return nil, cli.Usagef("unknown service %q; the fleet has %s", n, cli.SomeNames(all))
		}
		out = append(out, s)
	}
	return out, nil
}

func completeServices(a *cli.App, _ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	a.Silence()
	f, err := a.Load()
	if err != nil || len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var out []cobra.Completion
	for _, s := range f.Services {
		out = append(out, cobra.CompletionWithDesc(s.Name, strings.TrimSpace(s.Environment+" "+s.Image)))
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}

// rateGap is the interval between the two samples used to compute rates.
const rateGap = 300 * time.Millisecond

// readServices reads services in parallel. If rates is set, it samples each proxy twice.
func readServices(ctx context.Context, a *cli.App, names []string, rates bool) ([]deployed.Service, []actions.Hold, error) {
	list, err := namedServices(a, names)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()
	// Read the ledger first: a hung proxy would use up the whole timeout.
	holds, err := a.Stores.Ledger().Holds(ctx)
	late, also := a.Stores.Ledger().MissedSwitches(ctx)
	var runs []actions.RunRecord
	for _, s := range list {
		runs = append(runs, services.Runs(ctx, a.Stores.LatestEnv, s)...)
	}
	if err = cmp.Or(err, also); err != nil {
		a.Complain("%v", err) // without the ledger, only the rollback window and missed switches are unknown
	}
	if rates {
		var wg safe.Group
		for _, s := range list {
			for _, p := range a.Traffic.Proxies(s.Name) {
				wg.Go("sample "+p.Name(), func() { p.Read(ctx) })
			}
		}
		wg.Wait()
		time.Sleep(rateGap)
	}
	out := make([]deployed.Service, len(list))
	var wg safe.Group
	for i, s := range list {
		wg.Go("read "+s.Name, func() {
			out[i] = services.Look(ctx, a, s)
			out[i].NotePrices(a.Fleet)
		})
	}
	wg.Wait()
	services.Mark(out, late, runs)
	return out, holds, nil
}

func servicesList(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "list [SERVICE...]", Aliases: []string{"ls", "status"}, Short: "List services with both colours",
		ValidArgsFunction: a.Completion(completeServices),
		RunE: a.Handle(func(ctx context.Context, args []string) error {
			list, holds, err := readServices(ctx, a, args, true)
			if err != nil {
				return err
			}
			rows := view.Rows(list, holds, time.Now())
			if a.Flags.Output == "table" && a.ShowsAnswers() {
				states := examineServices(ctx, a, list).States()
				for i := range rows {
					rows[i].Health = view.DescribeHealth(rows[i].Health, states.SignOf(list[i].Target()))
				}
			}
			if err := cli.Emit(a.Output, rows, serviceColumns(a)); err != nil {
				return err
			}
			cli.MentionHolds(ctx, a, list, deployed.Service.Target)
			return incomplete(a, rows)
		})}
}

// examineServices returns a snapshot with the problems of some services. It probes their sites.
func examineServices(ctx context.Context, a *cli.App, list []deployed.Service) *screen.Snapshot {
	var sites []endpoint.Target
	for i := range list {
		sites = append(sites, endpointrules.SitesOf(a.Fleet, list[i].Name)...)
	}

	var wg safe.Group
	wg.Go("read the engines", func() { markStoppedParts(ctx, a, list) })
	state := watch.Once(ctx, watch.Sources(endpoint.Sources(sites))...)
	wg.Wait()

	problems := append(endpointrules.Problems(a.Fleet, sites, state), servicerules.Problems(list)...)
	problem.Sort(problems)
	return a.SnapshotOf(ctx, state, problems)
}

// markStoppedParts reads the services' engines whole, since a database has none of its service's labels.
func markStoppedParts(ctx context.Context, a *cli.App, list []deployed.Service) {
	engines := slices.DeleteFunc(slices.Clone(a.Fleet.Engines), func(e fleet.Engine) bool {
		return !slices.ContainsFunc(list, func(s deployed.Service) bool { return slices.Contains(s.Engines, e.Name) })
	})
	state := a.Reader().ReadEngines(ctx, engines)

	for i := range list {
		list[i].FindStoppedPartsIn(state)
	}
	deployed.ExcuseStoppedParts(a.Fleet, state, list, a.Stores.Holds(ctx), a.Stores.RecentRuns(ctx), time.Now())
}

// incomplete reports the services that could not be read and returns the exit code.
func incomplete(a *cli.App, rows []view.Row) error {
	code := cli.ExitDone
	for _, r := range rows {
		if r.Error != "" {
			a.Complain("%s: %s", r.Service, r.Error)
			code = cli.ExitFailed
		}
	}
	return cli.ExitQuietly(code)
}

var healthStyles = map[string]kit.Style{"healthy": cli.GoodStyle, "running": cli.GoodStyle, "starting": cli.WarnStyle, "warning": cli.WarnStyle,
	"critical": cli.BadStyle, "unhealthy": cli.BadStyle, "missing": cli.BadStyle, "stopped": cli.BadStyle, "unknown": cli.DimStyle}

func serviceColumns(a *cli.App) []cli.Column[view.Row] {
	g, now := a.Glyphs(), time.Now()
	return []cli.Column[view.Row]{
		{Title: "SERVICE", Cell: cli.TextCell(func(r view.Row) string { return r.Service })},
		{Title: "LIVE", Cell: func(r view.Row) cli.Cell {
			switch {
			case r.Live == "" && r.Seen != "":
				return cli.Cell{Text: g.Unknown + " " + r.Seen + ", a proxy is not responding", Style: cli.WarnStyle}
			case r.Live == "":
				return cli.Cell{Text: g.Unknown + " unknown", Style: cli.BadStyle}
			case r.Health == summary.Bad.String():
				return cli.Cell{Text: g.Bad + " " + r.Live, Style: cli.BadStyle}
			case r.Unsaved != "":
				return cli.Cell{Text: g.Warn + " " + r.Live + ", not saved", Style: cli.WarnStyle}
			case !r.Settled:
				return cli.Cell{Text: g.Warn + " " + r.Live + ", saved config differs", Style: cli.WarnStyle}
			}
			return cli.Cell{Text: g.Good + " " + r.Live, Style: cli.BoldStyle}
		}},
		{Title: "VERSION", Flex: true, Cell: cli.TextCell(func(r view.Row) string { return r.Release.Name() })},
		{Title: "HEALTH", Cell: func(r view.Row) cli.Cell { return cli.Cell{Text: r.Health, Style: healthStyles[r.Health]} }},
		{Title: "OPEN", Right: true, Drop: 3, Cell: cli.TextCell(func(r view.Row) string { return orNothing(r.Sessions) })},
		{Title: "RPS", Right: true, Drop: 2, Cell: cli.TextCell(func(r view.Row) string { return perSecond(r.Requests) })},
		{Title: "ERRORS", Right: true, Drop: 4, Cell: cli.TextCell(func(r view.Row) string { return perSecond(r.Errors) })},
		{Title: "IDLE", Cell: func(r view.Row) cli.Cell {
			if r.Other == "" {
				return cli.Cell{}
			}
			if r.Strategy == fleet.InPlace {
				return cli.Cell{Text: "none: in place", Style: cli.DimStyle}
			}
			style := map[string]kit.Style{"ready": cli.GoodStyle, "held": cli.GoodStyle, "canary": cli.WarnStyle, "not ready": cli.BadStyle, "gate failed": cli.BadStyle,
				"canary failed": cli.BadStyle, "watch failed": cli.BadStyle, "unknown": cli.DimStyle, "empty": cli.DimStyle, "stopped": cli.DimStyle}[r.OtherState]
			return cli.Cell{Text: g.Off + " " + r.Other + " " + r.OtherStatus(), Style: style}
		}},
		{Title: "VERSION", Flex: true, Cell: cli.TextCell(func(r view.Row) string { return r.OtherRelease.Name() })},
		{Title: "KEPT", Right: true, Drop: 1, Cell: cli.TextCell(func(r view.Row) string {
			if r.HeldUntil == nil {
				return ""
			}
			return kit.Age(r.HeldUntil.Sub(now))
		})},
	}
}

func orNothing(n *int) string {
	if n == nil {
		return ""
	}
	return fmt.Sprint(*n)
}

func perSecond(f *float64) string {
	if f == nil {
		return ""
	}
	return fmt.Sprintf("%.1f", *f)
}

func servicesShow(a *cli.App) *cobra.Command {
	var onlyData, onlyBackups bool
	c := &cobra.Command{Use: "show SERVICE", Short: "Show a service's containers, proxies and data", Args: cobra.ExactArgs(1), ValidArgsFunction: a.Completion(completeServices),
		RunE: a.Handle(func(ctx context.Context, args []string) error {
			if onlyBackups {
				return emitBackups(ctx, a, args)
			}

			list, holds, err := readServices(ctx, a, args, false)
			if err != nil {
				return err
			}
			if onlyData {
				return emitData(ctx, a, list[0])
			}

			now := time.Now()
			if a.Flags.Output != "table" {
				if err := cli.Emit[view.Part](a.Output, view.Parts(list[0], holds, now), nil); err != nil {
					return err
				}
			} else {
				if a.ShowsAnswers() {
					snap := examineServices(ctx, a, list)
					a.Printf("%s", a.FormatAnswer(view.AnswerFor(a.Theme(), *snap, list[0])))
				}
				printService(a, list[0], holds, now)
				printData(ctx, a, list[0], now)
			}
			return incomplete(a, view.Rows(list, holds, now))
		})}
	c.Flags().BoolVar(&onlyData, "data", false, "list only its data, with the state of each one's backup")
	c.Flags().BoolVar(&onlyBackups, "backups", false, "list only its backups, on this machine and off-site")
	c.MarkFlagsMutuallyExclusive("data", "backups")
	return c
}

// printService prints containers and proxies as two tables.
func printService(a *cli.App, s deployed.Service, holds []actions.Hold, now time.Time) {
	var containers, proxies []view.Part
	leftovers := 0
	live, _ := s.Colour(s.Live).Release()
	for _, p := range view.Parts(s, holds, now) {
		switch {
		case p.Type == "proxy":
			proxies = append(proxies, p)
		case p.IsLeftover(live.Run) && !a.Flags.Verbose:
			leftovers++
		default:
			containers = append(containers, p)
		}
	}
	_ = cli.Emit(a.Output, containers, partColumns(a, s.Service, now)) // the next write detects a closed pipe
	if leftovers > 0 {
		a.Sayf("Not listed: %s of replaced releases; --verbose lists all.\n", human.Count(leftovers, "stopped container"))
	}
	if proxies != nil {
		a.Printf("\n")
		_ = cli.Emit(a.Output, proxies, proxyColumns(a))
	}
	if text := view.DescribeStrategy(&s); text != "" {
		a.SayTof(a.Err, "\n%s\n", text)
	}
}

func partColumns(a *cli.App, s fleet.Service, now time.Time) []cli.Column[view.Part] {
	location, replica := "ENGINE", "CONTAINER"
	if s.Machines != nil {
		location, replica = "CLOUD", "MACHINE"
	}

	g := a.Glyphs()
	return []cli.Column[view.Part]{
		{Title: "COLOUR", Cell: func(p view.Part) cli.Cell {
			switch {
			case p.Live:
				return cli.Cell{Text: g.Good + " " + p.Colour + " live", Style: cli.BoldStyle}
			case p.Failed != "":
				return cli.Cell{Text: g.Off + " " + p.Colour + " " + record.Trial(p.Failed).State()}
			case p.Replaced:
				return cli.Cell{Text: g.Off + " " + p.Colour + " replaced", Style: cli.DimStyle}
			}
			return cli.Cell{Text: g.Off + " " + p.Colour, Style: cli.DimStyle}
		}},
		{Title: location, Cell: cli.TextCell(func(p view.Part) string { return p.Engine })},
		{Title: replica, Flex: true, Cell: cli.TextCell(func(p view.Part) string { return a.Names().NameParts(p.Name) })},
		{Title: "VERSION", Cell: cli.TextCell(func(p view.Part) string { return cmp.Or(p.Release, p.Version, services.Short(p.Digest)) })},
		{Title: "STATE", Cell: func(p view.Part) cli.Cell {
			switch {
			case p.Kind != string(fleet.Job) || p.ExitCode == nil:
				return cli.Cell{Text: p.State, Style: cli.StateStyles[p.State]}
			case *p.ExitCode != 0:
				return cli.Cell{Text: fmt.Sprintf("failed (%d)", *p.ExitCode), Style: cli.BadStyle}
			}
			return cli.Cell{Text: "done"}
		}},
		{Title: "HEALTH", Cell: func(p view.Part) cli.Cell { return cli.Cell{Text: p.Health, Style: healthStyles[p.Health]} }},
		{Title: "ADDRESS", Drop: 2, Cell: cli.TextCell(func(p view.Part) string { return p.Address })},
		{Title: "BY", Drop: 3, Cell: cli.TextCell(func(p view.Part) string { return p.By })},
		{Title: "AGE", Right: true, Drop: 1, Cell: cli.TextCell(func(p view.Part) string {
			if p.Created == nil {
				return ""
			}
			return screen.Since(*p.Created, now)
		})},
		{Title: "KEPT", Right: true, Cell: cli.TextCell(func(p view.Part) string {
			if p.HeldUntil == nil {
				return ""
			}
			return kit.Age(p.HeldUntil.Sub(now))
		})},
	}
}

func proxyColumns(a *cli.App) []cli.Column[view.Part] {
	g := a.Glyphs()
	return []cli.Column[view.Part]{
		{Title: "PROXY", Cell: cli.TextCell(func(p view.Part) string { return p.Name })},
		{Title: "KIND", Cell: cli.TextCell(func(p view.Part) string { return p.Kind })},
		{Title: "LIVE", Cell: func(p view.Part) cli.Cell {
			if p.Error != "" {
				return cli.Cell{Text: g.Unknown + " no answer", Style: cli.BadStyle}
			}
			if p.BlueShare != nil && *p.BlueShare%100 != 0 {
				return cli.Cell{Text: fmt.Sprintf("blue %d %%, green %d %%", *p.BlueShare, *p.GreenShare), Style: cli.WarnStyle}
			}
			return cli.Cell{Text: cmp.Or(p.LiveIs, g.Unknown+" unknown"), Style: cli.BoldStyle}
		}},
		{Title: "SAVED", Cell: func(p view.Part) cli.Cell {
			if p.Error == "" && p.KeptIs == "" {
				return cli.Cell{Text: g.Warn + " not saved", Style: cli.WarnStyle}
			}
			if p.Error == "" && !p.Settled {
				return cli.Cell{Text: g.Warn + " " + p.KeptIs, Style: cli.BadStyle}
			}
			return cli.Cell{Text: p.KeptIs, Style: cli.DimStyle}
		}},
		{Title: "BLUE", Right: true, Cell: cli.TextCell(func(p view.Part) string { return orNothing(p.Blue) })},
		{Title: "GREEN", Right: true, Cell: cli.TextCell(func(p view.Part) string { return orNothing(p.Green) })},
		{Title: "NOTES", Flex: true, Wrap: true, Drop: 1, Cell: cli.TextCell(func(p view.Part) string { return p.Notes })},
	}
}

func servicesHistory(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "history [SERVICE]", Short: "List deploys, swaps and rollbacks, newest first", Args: cobra.MaximumNArgs(1), ValidArgsFunction: a.Completion(completeServices)}
	limit := c.Flags().Int("limit", 50, "maximum number to list (0 for all)")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		list, err := namedServices(a, args)
		if err != nil {
			return err
		}
		ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
		defer cancel()
		var runs []actions.RunRecord
		for _, s := range list {
			some, err := a.Stores.Ledger().Runs(ctx, actions.RunQuery{Limit: *limit, Target: s.Target().Key()})
			if err != nil {
				return err
			}
			runs = append(runs, some...)
		}
		rows := view.History(runs)
		recorded := make([]deployed.Service, len(list))
		safe.Each("read a service's record", list, safe.AllAtOnce, func(i int, s fleet.Service) {
			recorded[i] = services.Look(ctx, a, s)
		})
		for _, st := range recorded {
			rows = view.WithReleases(rows, st.Name, st.History)
			if !slices.ContainsFunc(st.Locations(), func(engine string) bool { return st.EngineErr(engine) == nil }) {
				a.Complain("note: %s: its engines do not answer, so other people's releases are missing", st.Name)
			}
		}
		if *limit > 0 && len(rows) > *limit {
			rows = rows[:*limit]
		}
		return cli.Emit(a.Output, rows, historyColumns(a))
	})
	return c
}

func historyColumns(a *cli.App) []cli.Column[view.Event] {
	now := time.Now()
	return []cli.Column[view.Event]{
		{Title: "RUN", Cell: cli.TextCell(func(e view.Event) string { return e.Run })},
		{Title: "SERVICE", Cell: cli.TextCell(func(e view.Event) string { return e.Service })},
		{Title: "WHAT", Cell: cli.TextCell(func(e view.Event) string { return e.What })},
		{Title: "STATUS", Cell: func(e view.Event) cli.Cell {
			return cli.Cell{Text: a.StatusGlyph(e.Status) + " " + e.Status, Style: cli.StatusStyle(e.Status)}
		}},
		{Title: "FROM", Drop: 2, Cell: cli.TextCell(func(e view.Event) string { return strings.TrimSpace(e.From + " " + e.Previous.Name()) })},
		{Title: "TO", Flex: true, Wrap: true, Cell: cli.TextCell(func(e view.Event) string { return strings.TrimSpace(e.To + " " + e.Release.Name()) })},
		{Title: "WHO", Cell: cli.TextCell(func(e view.Event) string { return e.User })},
		{Title: "AGE", Right: true, Cell: cli.TextCell(func(e view.Event) string { return screen.Since(e.Created, now) })},
		{Title: "ERROR", Flex: true, Wrap: true, Drop: 1, Cell: cli.TextCell(func(e view.Event) string { return e.Error })},
	}
}
