// Package cli has the commands for changes, and the entry that registers the system.
package cli

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	plans "ringside/actions/changes"
	"ringside/actions/planning/livestate"
	"ringside/actions/planning/summary"
	"ringside/actions/running/verdict"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh/change"
	"ringside/backends/watch"
	"ringside/views/changes"
	"ringside/views/cli"
	"ringside/views/screen"
)

// System returns the system's pages, actions and commands.
func System(a *cli.App) cli.System {
	s := changes.System(a.Changes, a.Flags.ReadOnly)
	s.Actions = plans.Actions(func() *plans.Set { return a.Changes })
	s.Guards = plans.Guards()
	for _, b := range a.Changes.Stores {
		s.Checks = append(s.Checks, screen.Check{Kind: fleet.KindChange, Name: b.Change.Name, Do: func(ctx context.Context) (string, error) {
			f, err := b.Facts(ctx)
			if err != nil {
				return "", err
			}
			remark, err := checkAnsible(ctx, b)
			return "revision " + change.Short(f.Revision) + remark, err
		}})
	}
	return cli.System{
		System: s,
		Commands: func() []*cobra.Command {
			c, units := cli.Group("changes", "Changes: previews and results of ringside apply, by host"), cli.Group("units", "Units: list, start, restart, reload or stop daemons; their logs")
			c.AddCommand(changesList(a), changesShow(a), changesScript(a))
			units.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Manage:"})
			units.AddCommand(unitsList(a), unitsLogs(a))
			units.AddCommand(a.ActionCommands(fleet.KindUnit)...)
			return []*cobra.Command{applyCommand(a), c, units}
		},
		Choosers: cli.Choosers{
			fleet.KindChange: func(actions.Action) cli.Chooser { return cli.ItemChoice{System: s.Name, Kind: fleet.KindChange} }, // apply selects its own targets
			fleet.KindUnit:   func(actions.Action) cli.Chooser { return unitChoice{} },
		},
		Status: func(snap *screen.Snapshot) cli.Section {
			return cli.SectionOf(a.Output, changeRows(a, snap), changeColumns, func(r changeRow) bool { return r.Error != "" })
		},
	}
}

// changeRow is one change in list output.
type changeRow struct {
	Kind string `json:"kind"` // change
	changes.Summary
	State    string `json:"says"`
	Ready    int    `json:"ready"`
	UpToDate int    `json:"up_to_date"`
	Owed     int    `json:"restart_owed"`
	Failed   int    `json:"failed"`
}

var changeColumns = []cli.Column[changeRow]{
	{Title: "CHANGE", Cell: cli.TextCell(func(r changeRow) string { return r.Name })},
	{Title: "FOR", Cell: cli.TextCell(func(r changeRow) string { return r.Environment })},
	{Title: "HOSTS", Right: true, Cell: cli.NumberCell(func(r changeRow) int { return r.Hosts })},
	{Title: "REVISION", Cell: cli.TextCell(func(r changeRow) string { return strings.TrimSpace(change.Short(r.Revision) + " " + r.VCS) })},
	{Title: "STATE", Flex: true, Cell: cli.TextCell(changeRow.Says)},
}

func changeRows(a *cli.App, snap *screen.Snapshot) (out []changeRow) {
	for _, b := range a.Changes.Stores {
		s := changes.Summarize(a.Changes, b, snap)
		out = append(out, changeRow{fleet.KindChange, s, s.Says(), s.States[change.Ready], s.States[change.Current], s.States[change.Owing], s.States[change.Failed]})
	}
	return out
}

func changesList(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List changes and their progress", Args: cobra.NoArgs,
		RunE: a.Handle(func(ctx context.Context, _ []string) error {
			a.HostList.Wait = livestate.WaitIfOld
			f, err := a.Load()
			if err != nil {
				return err
			}
			ctx, cancel := a.Flags.WithReadLimit(ctx, time.Minute)
			defer cancel()
			snap := &screen.Snapshot{Fleet: f, State: watch.Once(ctx, changes.System(a.Changes, true).Sources...), Holds: a.Stores.Holds(ctx), Now: time.Now()}
			if snap.Runs, err = a.Stores.Ledger().Runs(ctx, actions.RunQuery{Kind: plans.ApplyID, Limit: 20}); err != nil {
				return err
			}
			rows := changeRows(a, snap)
			if err := cli.Emit(a.Output, rows, changeColumns); err != nil || !slices.ContainsFunc(rows, func(r changeRow) bool { return r.Error != "" }) {
				return err
			}
			return cli.ExitQuietly(cli.ExitFailed)
		})}
}

// chosenChange is a change and some of its hosts.
type chosenChange struct {
	*change.Store
	hosts []fleet.Host
	at    change.Situation

	options change.Options
	reveals bool // the user wants the diffs of private files, which no stored preview has
}

// changeCommand sets up a command that takes CHANGE [HOST...].
func changeCommand(a *cli.App, c *cobra.Command, do func(context.Context, chosenChange) error) *cobra.Command {
	c.ValidArgsFunction = func(_ *cobra.Command, args []string, begun string) (out []cobra.Completion, _ cobra.ShellCompDirective) {
		if len(args) > 0 {
			return (&cli.HostChoice{Ssh: true}).Complete(a.Complete, args, begun)
		}
		a.Silence()
		f, _ := a.Load()
		for _, c := range fleet.Changes.Of(f) {
			out = append(out, cobra.CompletionWithDesc(c.Name, c.Environment))
		}
		return out, cobra.ShellCompDirectiveNoFileComp
	}
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if len(args) == 0 {
			return cli.Usagef("which change? See %s", advice.Command("changes list"))
		}
		a.HostList.Wait = max(a.HostList.Wait, livestate.WaitIfOld)
		f, err := a.Load()
		if err != nil {
			return err
		}
		b, err := a.Changes.Store(args[0])
		if err != nil {
			return cli.Usagef("%w", err)
		}
		named, _, err := cli.FindHosts(f, args[1:])
		if err != nil {
			return err
		}
		x := chosenChange{Store: b, hosts: slices.DeleteFunc(slices.Clone(b.Hosts), func(h fleet.Host) bool { return len(args) > 1 && !named[h.Name] })}
		if len(x.hosts) == 0 {
			return cli.Usagef("none of these hosts belongs to %s; nothing was started", args[0])
		}
		if x.at, err = plans.Present(ctx, a.Env(f, func() *watch.State { return &watch.State{} }, "command"), b); err != nil {
			return err
		}
		return do(ctx, x)
	})
	return c
}

func (x chosenChange) judge(ctx context.Context) ([]change.Group, error) {
	f, err := x.Facts(ctx)
	if err != nil {
		return nil, err
	}
	f.Options = x.options
	return x.Judge(x.Reveal(*f), x.hosts, x.at), nil
}

func printGroups(a *cli.App, groups []change.Group) error {
	if a.Flags.Output != "table" {
		return cli.Emit(a.Output, groups, nil)
	}
	a.Printf("%s\n", strings.Join(changes.Picture(a.Theme(), groups), "\n"))
	return nil
}

func changesShow(a *cli.App) *cobra.Command {
	return changeCommand(a, &cobra.Command{Use: "show CHANGE [HOST...]", Short: "Show the last preview or result for each host, without logging in"},
		func(ctx context.Context, x chosenChange) error {
			groups, err := x.judge(ctx)
			if err != nil {
				return err
			}
			return printGroups(a, groups)
		})
}

func changesScript(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "script CHANGE HOST", Annotations: cli.UsesOnly("config", "dry-run"), Short: "Print the commands that apply a change to one host",
		Long: `Print a shell script that sends a change to one host and applies it as Ringside would, with
the marker check and the current holds. With --dry-run, the script only previews it.`}
	return changeCommand(a, c, func(ctx context.Context, x chosenChange) error {
		if len(x.hosts) != 1 {
			return cli.Usagef("name one host of %s", x.Change.Name)
		}
		f, err := x.Facts(ctx)
		if err != nil {
			return err
		}
		name := x.hosts[0].Name
		if x.Change.Playbook != "" {
			a.Printf("%s", x.ByHand(name, a.Flags.DryRun))
			return nil
		}
		h, _ := a.SSH.Host(name)
		run := plans.NewRun(x.Store, h, f.Revision, actions.NewID(x.at.Now), x.Judge(f, x.hosts, x.at)[0].Effects)
		run.Held, _ = x.at.Holds.Units(name, x.Units[name])
		run.Preview = a.Flags.DryRun
		a.Printf("%s", run.ByHand(x.Dir, f.Files.Unsent))
		return nil
	})
}

func applyCommand(a *cli.App) *cobra.Command {
	action, _ := a.Actions.Get(plans.ApplyID)
	c := &cobra.Command{Use: "apply CHANGE [HOST...]", Annotations: cli.RunsPlans(), Short: "Preview a change on its hosts, then apply it in waves",
		Example: "  ringside apply base --dry-run\n  ringside apply base rack:r12 --wave 4\n  ringside apply shop -e release=2 --tags app",
		Long: `Preview a change with Puppet, Ansible or a script on all its hosts, show what would
happen, and ask before applying it: canaries first, then in waves. A host whose marker
does not match the change's environment is skipped. Afterwards, Ringside checks that held
units are still stopped, and that other units have read their new files and stay up.

The preview is a separate run; it may send the files to a staging directory on the hosts.
--dry-run stops after the preview. Otherwise, previews less than 15 minutes old are
reused. The exit code is 3 if a host is left out, even for a hold, or if it fails or needs
a restart.

-e, --tags and --skip-tags go to Ansible, in the preview and in the run. Ringside masks the
secrets that it recognises in -e, and does not record them.`}
	var vars []string
	for _, arg := range action.Args[1:] { // skip the hosts, which are positional arguments
		if arg.Name == plans.ExtraVarsArg {
			c.Flags().StringArrayVarP(&vars, arg.Name, "e", nil, arg.Help+" (repeatable)")
		} else {
			cli.AddArgFlag(c, arg)
		}
	}
	reveal := c.Flags().Bool("reveal", false, "preview again, and show the diffs of private files without storing them")
	c.PreRun = func(*cobra.Command, []string) { a.HostList.Wait = livestate.WaitAlways }
	return changeCommand(a, c, func(ctx context.Context, x chosenChange) (ending error) {
		a.Planning = action.ID
		args := actions.Args{}
		for _, arg := range action.Args[1:] {
			if flag := c.Flag(arg.Name); flag.Changed || !arg.OnlyIfGiven {
				args[arg.Name] = flag.Value.String()
			}
		}
		if err := cli.CheckArgs(c, action, nil, args); err != nil {
			return err
		}
		if err := x.takeOptions(args, vars); err != nil {
			return err
		}
		if a.Flags.ReadOnly {
			return actions.ErrReadOnly
		}
		var names []string
		for _, h := range x.hosts {
			names = append(names, h.Name)
		}
		args["hosts"] = fleet.Fold(names)
		if x.reveals = *reveal; x.reveals {
			defer x.KeepDiffs()()
		}
		if err := preview(ctx, a, &x, args); err != nil {
			return err
		}
		x.at.Partial, x.at.Unchanged = args["partial"] == "true", args["unchanged"] == "true"
		groups, err := x.judge(ctx)
		if err != nil {
			return err
		}
		ready := groups[0].State == change.Ready
		var outcome error
		for _, g := range groups {
			onlyOwesRestart := !ready && g.State == change.Owing
			isHeldInDryRun := g.State == change.Held && a.Flags.DryRun // which leaves nothing undone
			if (g.IsLeftOut() && !isHeldInDryRun) || onlyOwesRestart {
				outcome = cli.ExitQuietly(cli.ExitFailed)
			}
		}

		opensWithPlan := ready && a.IsBrief() && !a.HandsOver()
		showsGroups := a.Flags.Output == "table" || a.Flags.DryRun || !ready // otherwise the run's result is the only output
		if showsGroups && !opensWithPlan {
			if err := printGroups(a, groups); err != nil {
				return err
			}
		}
		suggestStamp(a, x)
		if !ready || !a.Flags.DryRun {
			defer func() { suggestRollback(ctx, a, x, ending) }()
		}
		if !ready {
			suggestUnits(a, x)
			return outcome
		}

		store := watch.NewStore()
		a.Reader().ReadClusters(ctx, a.Swift.All(), store)
		if opensWithPlan {
			if err := applyOnTerminal(ctx, a, x, a.Env(a.Fleet, store.State, "command"), args, groups); err != nil || !a.Flags.DryRun {
				return cmp.Or(err, outcome)
			}
			return cmp.Or(outcome, cli.ExitQuietly(cli.ExitPlanned))
		}

		if a.Flags.Output == "table" && (a.Flags.DryRun || a.Flags.Yes) {
			printCourse(ctx, a, x, store, args)
		}
		if a.Flags.DryRun && a.IsStrict() {
			plan, err := a.Actions.Build(ctx, a.Env(a.Fleet, store.State, "command"), action.ID, []fleet.Target{x.Target()}, args)
			if err != nil {
				return err
			}
			outcome = cmp.Or(a.CheckWouldStart(plan), outcome)
		}
		if a.Flags.DryRun {
			return cmp.Or(outcome, cli.ExitQuietly(cli.ExitPlanned))
		}
		return cmp.Or(a.Act(ctx, action, []fleet.Target{x.Target()}, store.State(), args), outcome)
	})
}

// takeOptions adds the values of -e to args, and checks all that goes to Ansible.
func (x *chosenChange) takeOptions(args actions.Args, vars []string) (err error) {
	for _, name := range []string{plans.TagsArg, plans.SkipTagsArg} {
		if tags, isGiven := args[name]; isGiven && strings.Trim(tags, ", ") == "" {
			return cli.Usagef("--%s is empty; if you used a shell variable, check that it is set", name)
		}
	}

	for i, value := range vars {
		if file, isFile := strings.CutPrefix(value, "@"); isFile && x.Change.Playbook != "" {
			vars[i] = "@" + locate(file)
		}
	}
	if vars != nil {
		args[plans.ExtraVarsArg] = plans.JoinVars(vars)
	}
	x.options, err = plans.ParseOptions(x.Store, args)
	return err
}

// locate returns the whole path of a file in the current directory, since Ansible runs in another one.
// A file that is not there keeps its name.
func locate(file string) string {
	whole, err := filepath.Abs(file)
	if _, missing := os.Stat(whole); err != nil || missing != nil {
		return file
	}
	return whole
}

// applyOnTerminal shows the plan with the diff below it and, unless this is a dry run, carries it out.
func applyOnTerminal(ctx context.Context, a *cli.App, x chosenChange, env *actions.Env, args actions.Args, groups []change.Group) error {
	targets := []fleet.Target{x.Target()}
	plan, err := a.Actions.Build(ctx, env, plans.ApplyID, targets, args)
	if err != nil {
		return errors.Join(printGroups(a, groups), err)
	}

	j := cli.Job{Plan: plan, Asked: targets, Diff: changes.Picture(a.Theme(), groups)}
	if a.Flags.DryRun {
		a.PrintBriefPlan(a.Out, j)
		return a.CheckWouldStart(plan)
	}
	return a.CarryOut(ctx, env, j)
}

// printCourse says how a change would proceed, for those who are not shown its plan.
func printCourse(ctx context.Context, a *cli.App, x chosenChange, store *watch.Store, args actions.Args) {
	plan, err := a.Changes.Course(ctx, a.Env(a.Fleet, store.State, "command"), x.Change.Name, args)
	if err != nil { // the plan itself reports it
		return
	}

	if a.Flags.DryRun {
		a.SayTof(a.Err, "%s\n", strings.Join(summary.Of(plan), "\n"))
	}
	for _, f := range plan.Findings {
		isLeftToRun := f.Level > actions.Note || f.Leads // which prints those as it starts
		if a.Flags.DryRun || !isLeftToRun {
			a.Complain("%s: %s", f.Level, f.Line())
		}
	}
}

const slowPreview = 10 * time.Second

// preview runs the preview, if any host needs one, and updates x. Errors on individual
// hosts are not returned; they are shown with the hosts' results.
func preview(ctx context.Context, a *cli.App, x *chosenChange, args actions.Args) error {
	env := a.Stores.LatestEnv
	say := a.Complain
	if a.IsBrief() { // the plan comes first, unless it is a long time coming
		say = func(string, ...any) {}
		defer time.AfterFunc(slowPreview, func() { a.Complain("still previewing %s on %s", x.Change.Name, args["hosts"]) }).Stop()
	}

	err := plans.Preview(ctx, env, a.Actions, a.NewRunner(env, nil), x.Target(), args, !a.Flags.DryRun && !x.reveals, a.Flags.Reason, say)
	if errors.Is(err, plans.ErrPreviewCancelled) {
		return cli.Exitf(cli.ExitCancelled, "%w", err)
	} else if err != nil {
		return err
	}
	x.at, err = plans.Present(ctx, env, x.Store)
	return err
}

// suggestStamp prints the command that writes the markers which a change's hosts lack.
func suggestStamp(a *cli.App, x chosenChange) {
	var unmarked []string
	for _, h := range x.hosts {
		if r, _ := x.Record(h.Name); r.Preview != nil && r.Preview.Refused == change.NoMarker {
			unmarked = append(unmarked, h.Name)
		}
	}
	if unmarked != nil {
		a.Complain("to write the missing markers:\n  %s", advice.Command("hosts stamp", fleet.Fold(unmarked)).Line(a.SameFleet()))
	}
}

// suggestRollback prints the commands that take back the runs that failed on a change's hosts.
// It leaves out the run that the command's ending is about, since that names its own ways on.
func suggestRollback(ctx context.Context, a *cli.App, x chosenChange, ending error) {
	var runs []string
	for _, h := range x.hosts {
		r, _ := x.Record(h.Name)
		isSaid := slices.Contains(runs, r.Run) || (ending != nil && strings.Contains(ending.Error(), r.Run))
		if r.Failed+r.Lost != "" && r.Run != "" && !isSaid {
			runs = append(runs, r.Run)
			if run, err := a.Stores.Ledger().Run(ctx, r.Run); err == nil && !run.Back && !verdict.UndoingHelps(&run) {
				continue
			}
			a.Complain("to go back:\n  %s", advice.Command("runs rollback", r.Run).Line(a.SameFleet()))
		}
	}
}

// suggestUnits prints the commands that stop or restart units left in the wrong state by
// earlier runs.
func suggestUnits(a *cli.App, x chosenChange) {
	units := map[string][]fleet.Target{}
	for _, h := range x.hosts {
		r, _ := x.Record(h.Name) // the record was just read
		for verb, list := range map[string][]string{"stop": r.Started, "restart": x.at.Holds.Free(h.Name, r.Owed)} {
			for _, unit := range list {
				units[verb] = append(units[verb], plans.UnitTarget(h, unit))
			}
		}
	}
	for _, verb := range []string{"stop", "restart"} {
		if units[verb] != nil {
			a.Complain("to fix this:\n  %s", advice.Action("units."+verb, units[verb]...).Line(a.SameFleet()))
		}
	}
}

// checkAnsible fails only if a playbook's Ansible is known not to work. A machine that only monitors needs none.
func checkAnsible(ctx context.Context, b *change.Store) (remark string, _ error) {
	if b.Change.Playbook == "" {
		return "", nil
	}

	version, err := b.TryAnsible(ctx)
	switch {
	case errors.As(err, new(change.Declined)):
		return "", err
	case err != nil:
		return "; Ansible not checked: " + err.Error(), screen.ErrCaveat
	case !change.IsTestedAnsible(version):
		return "; ansible-core " + version + " is untested, but has what Ringside needs", screen.ErrCaveat
	}
	return ", ansible-core " + version, nil
}
