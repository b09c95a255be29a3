// Package cli has the commands for sandboxes, and the entry that registers the system.
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	plans "ringside/actions/sandboxes"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/sandboxes"
	"ringside/views/screen"
)

// System returns the system's pages, actions and commands.
func System(a *cli.App) cli.System {
	s := sandboxes.System(a.Sandboxes)
	s.Actions, s.Guards = plans.Actions(func() *sandbox.Set { return a.Sandboxes }), plans.Guards()
	for _, t := range fleet.Templates.Of(a.Fleet) {
		s.Checks = append(s.Checks, screen.Check{Kind: fleet.KindTemplate, Name: t.Name, Do: func(ctx context.Context) (string, error) {
			makes, err := a.Sandboxes.Check(ctx, t)
			if errors.Is(err, compose.ErrUnset) {
				return "checked only when it is used: " + err.Error(), screen.ErrCaveat
			}
			return makes, err
		}})
	}
	choose := func(x actions.Action) cli.Chooser {
		return &SandboxChoice{tidies: x.Verb == "drop" || x.Verb == "done"}
	}
	return cli.System{
		System:   s,
		Jobs:     plans.Jobs(a.Sandboxes),
		Choosers: cli.Choosers{fleet.KindSandbox: choose, fleet.KindTemplate: choose}, // up has its own command
		Commands: func() []*cobra.Command {
			c := cli.Group("sandbox", "Sandboxes: environments with an owner and an end time", "sandboxes")
			c.AddGroup(&cobra.Group{ID: "look", Title: "Monitor:"}, &cobra.Group{ID: "act", Title: "Manage:"})
			c.AddCommand(cli.Grouped("look", sandboxList(a), sandboxShow(a))...)
			c.AddCommand(sandboxUp(a), sandboxReap(a))
			for _, x := range a.Actions.All(fleet.KindSandbox) {
				if x.ID != plans.ReapID {
					c.AddCommand(a.ActionCommand(x))
				}
			}
			return []*cobra.Command{c}
		},
		Status: func(snap *screen.Snapshot) cli.Section {
			return cli.SectionOf(a.Output, sandboxRows(plans.Rows(snap.State, snap.Now)), sandboxColumns, nil)
		},
	}
}

// sandboxRow is one sandbox in list output.
type sandboxRow struct {
	Kind      string            `json:"kind"` // sandbox
	Name      string            `json:"name"`
	ID        string            `json:"id"`
	Owner     string            `json:"owner"`
	Purpose   string            `json:"purpose"`
	Template  string            `json:"template"`
	Job       string            `json:"job"`
	Where     string            `json:"where"`
	State     sandbox.State     `json:"state"`
	Ends      time.Time         `json:"ends,omitzero"`
	Deleted   time.Time         `json:"deleted_after,omitzero"`
	LastUsed  time.Time         `json:"last_used,omitzero"`
	Memory    *int64            `json:"memory_bytes"` // null if it is unknown
	Disk      *int64            `json:"disk_bytes"`
	Addresses []sandbox.Address `json:"addresses"`
	Parts     []sandbox.Part    `json:"parts"`

	row *plans.Row
}

func sandboxRows(rows []*plans.Row) (out []sandboxRow) {
	for _, r := range rows {
		x := sandboxRow{fleet.KindSandbox, r.Name, r.ID, r.Owner, r.Purpose, r.Template, r.Job, r.RunsOn.Name, r.State(r.Now),
			r.Ends, time.Time{}, r.Use.Last, r.Use.Memory, r.Use.Disk, append([]sandbox.Address{}, r.Addresses()...), append([]sandbox.Part{}, r.Parts...), r}
		if r.Lost == "" && !r.Shared {
			x.Deleted = r.Deletion(r.Now).Truncate(time.Second)
		}
		out = append(out, x)
	}
	return out
}

var sandboxColumns = []cli.Column[sandboxRow]{
	{Title: "SANDBOX", Cell: cli.TextCell(func(r sandboxRow) string { return r.Name })},
	{Title: "OWNER", Cell: cli.TextCell(func(r sandboxRow) string { return r.Owner })},
	{Title: "STATE", Drop: 3, Cell: cli.TextCell(func(r sandboxRow) string { return string(r.State) })},
	{Title: "ENDS", Cell: cli.TextCell(func(r sandboxRow) string { return r.row.When() })},
	{Title: "LAST USED", Right: true, Drop: 2, Cell: cli.TextCell(func(r sandboxRow) string { return sandboxes.LastUsed(r.row) })},
	{Title: "MEMORY", Right: true, Drop: 1, Cell: cli.TextCell(func(r sandboxRow) string { return sandboxes.Amount(r.Memory) })},
	{Title: "DISK", Right: true, Cell: cli.TextCell(func(r sandboxRow) string { return sandboxes.Amount(r.Disk) })},
	{Title: "WHERE", Cell: cli.TextCell(func(r sandboxRow) string { return r.Where })},
	{Title: "PURPOSE", Flex: true, Drop: 4, Cell: cli.TextCell(func(r sandboxRow) string { return r.Purpose })},
}

// surveySandboxes reads every engine and cloud, since a template that was removed from the
// configuration may have left sandboxes anywhere. It reports the engines and clouds that do
// not answer.
func surveySandboxes(ctx context.Context, a *cli.App) (survey sandbox.Survey, partial, err error) {
	if _, err := a.Load(); err != nil {
		return survey, nil, err
	}
	survey = a.Sandboxes.SurveyWithin(ctx, a.Sandboxes.Providers, a.Flags.WithReadLimit)
	for _, err := range survey.Silent {
		a.Complain("%v", err)
		partial = cli.ExitQuietly(cli.ExitFailed)
	}
	return survey, partial, ctx.Err()
}

// findSandboxes resolves names of the form NAME or PLACE/NAME.
func findSandboxes(survey sandbox.Survey, names []string) (out []*sandbox.Sandbox, err error) {
	for _, name := range names {
		found := slices.DeleteFunc(slices.Clone(survey.Sandboxes), func(s *sandbox.Sandbox) bool { return s.Name != name && s.Target().String() != name })
		switch {
		case len(found) == 0 && survey.Silent != nil:
			return nil, cli.Exitf(cli.ExitFailed, "no sandbox named %q was found, but some engines or clouds did not answer", name)
		case len(found) == 0:
			return nil, cli.Usagef("there is no sandbox named %q; see %s", name, advice.Command("sandbox list"))
		case slices.ContainsFunc(found, func(s *sandbox.Sandbox) bool { return s.RunsOn != found[0].RunsOn }):
			return nil, cli.Usagef("%q exists in several places; name one, as in %s", name, found[0].Target())
		}
		out = append(out, found...)
	}
	return out, nil
}

func measured(ctx context.Context, a *cli.App, list []*sandbox.Sandbox) (out []*plans.Row) {
	ctx, cancel := a.Flags.WithReadLimit(ctx, 30*time.Second)
	defer cancel()
	uses := a.Sandboxes.Measure(ctx, list)
	for _, s := range list {
		out = append(out, &plans.Row{Sandbox: s, Use: uses[s.ID], Now: a.Sandboxes.Now()})
	}
	return out
}

func sandboxList(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List sandboxes with their owner, end time, last use, memory and disk", Args: cobra.NoArgs}
	owner := cli.AddAnyOf(c, "owner", "only sandboxes owned by `NAME`")
	c.RunE = a.Handle(func(ctx context.Context, _ []string) error {
		survey, partial, err := surveySandboxes(ctx, a)
		if err != nil {
			return err
		}
		list := slices.DeleteFunc(survey.Sandboxes, func(s *sandbox.Sandbox) bool { return !owner.Selects(s.Owner) })
		err = cli.Emit(a.Output, sandboxRows(measured(ctx, a, list)), sandboxColumns)
		cli.MentionHolds(ctx, a, list, (*sandbox.Sandbox).Target)
		return cmp.Or(err, partial)
	})
	return c
}

func sandboxShow(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "show SANDBOX", Short: "Show a sandbox: its end time, addresses and resources", Args: cobra.ExactArgs(1), ValidArgsFunction: a.Completion(completeSandboxes)}
	allowEnv(a, c)
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		survey, _, err := surveySandboxes(ctx, a)
		if err != nil {
			return err
		}
		found, err := findSandboxes(survey, args)
		if err != nil {
			return err
		}
		return printSandboxes(a, measured(ctx, a, found))
	})
	return c
}

// printSandboxes prints sandboxes in full.
func printSandboxes(a *cli.App, rows []*plans.Row) error {
	if a.Flags.Output != "table" && a.Flags.Output != "env" {
		return cli.Emit(a.Output, sandboxRows(rows), nil)
	}
	for _, r := range rows {
		if a.Flags.Output == "env" {
			if a.Printf("%s", variables(r.Sandbox)); len(r.Addresses()) == 0 {
				a.Complain("%s has no address, so only the variable with its name is set; if it is still booting, try: %s", r.Target(), advice.Command("sandbox show", r.Name).With("output", "env"))
			}
			for _, at := range r.Addresses() {
				if at.Tunnel != "" {
					a.Complain("this machine may need a tunnel to reach %s: %s", at.Service, at.Tunnel)
				}
			}
			continue
		}
		a.Printf("%s: %s\n", r.Target(), strings.TrimSuffix(string(r.State(r.Now))+"; "+r.Purpose, "; "))
		for _, fact := range sandboxes.Facts(r) {
			a.Printf("  %-13s %s\n", fact[0], fact[1])
		}
	}
	return nil
}

// Cost returns the command `cost sandboxes`.
func Cost(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "sandboxes", Short: "Show monthly sandbox hours and cost by owner", Args: cobra.NoArgs,
		Long: `Show how many hours sandboxes were awake in a month (UTC), and what they cost. The bill
includes every sandbox that exists, and those that this account deleted on this machine.`}
	month := c.Flags().String("month", "", "the `MONTH`, such as 2026-11 (default: this one)")
	each := c.Flags().Bool("each", false, "list each sandbox instead of each owner")
	c.RunE = a.Handle(func(ctx context.Context, _ []string) error {
		if _, err := time.Parse(sandbox.MonthLayout, *month); *month != "" && err != nil {
			return cli.Usagef("--month %q: expected a month such as 2026-11", *month)
		}
		survey, partial, err := surveySandboxes(ctx, a)
		if err != nil {
			return err
		}
		now := a.Sandboxes.Now()
		*month = cmp.Or(*month, now.UTC().Format(sandbox.MonthLayout))
		past, err := a.Sandboxes.EarlierCharges(*month)
		if err != nil {
			return err
		}
		bill := sandbox.Bill(*month, survey.Sandboxes, past, now)
		if *each {
			return cmp.Or(cli.Emit(a.Output, bill, chargeColumns), partial)
		}
		return cmp.Or(cli.Emit(a.Output, sandbox.Accounts(a.Fleet, survey.Sandboxes, bill), accountColumns), partial)
	})
	return c
}

func decimal[T any](title string, f func(T) float64) cli.Column[T] {
	return cli.Column[T]{Title: title, Right: true, Cell: func(x T) cli.Cell { return cli.Cell{Text: fmt.Sprintf("%.2f", f(x))} }}
}

var accountColumns = []cli.Column[sandbox.Account]{
	{Title: "OWNER", Cell: cli.TextCell(func(r sandbox.Account) string { return r.Owner })},
	{Title: "SANDBOXES NOW", Right: true, Cell: cli.TextCell(sandboxes.Quota)},
	decimal("HOURS", func(r sandbox.Account) float64 { return r.Hours }),
	decimal("COST", func(r sandbox.Account) float64 { return r.Units }),
}

var chargeColumns = []cli.Column[sandbox.Charge]{
	{Title: "OWNER", Cell: cli.TextCell(func(r sandbox.Charge) string { return r.Owner })},
	{Title: "SANDBOX", Cell: cli.TextCell(func(r sandbox.Charge) string { return r.Sandbox })},
	{Title: "TEMPLATE", Drop: 1, Cell: cli.TextCell(func(r sandbox.Charge) string { return r.Template })},
	decimal("HOURS", func(r sandbox.Charge) float64 { return r.Hours }),
	decimal("PRICE", func(r sandbox.Charge) float64 { return r.Price }),
	decimal("COST", func(r sandbox.Charge) float64 { return r.Units }),
}

func completeSandboxes(a *cli.App, c *cobra.Command, _ []string, _ string) (out []cobra.Completion, _ cobra.ShellCompDirective) {
	a.Silence()
	ctx, cancel := context.WithTimeout(c.Context(), cli.CompleteLimit)
	defer cancel()
	survey, _, _ := surveySandboxes(ctx, a)
	for _, s := range survey.Sandboxes {
		out = append(out, cobra.CompletionWithDesc(s.Name, s.Owner))
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}

// SandboxChoice selects sandboxes by name, or those of a CI job.
type SandboxChoice struct {
	job    string
	tidies bool // a job cleans up even if it failed before creating a sandbox
}

func (c *SandboxChoice) Flags(a *cli.App, cmd *cobra.Command) {
	cmd.ValidArgsFunction = a.Completion(completeSandboxes)
	cmd.Flags().StringVar(&c.job, "job", "", "select the sandboxes of the CI job with this `ID`; implies --yes")
	cli.RefuseRepeats(cmd, "job")
}

func (c *SandboxChoice) Check(args []string) error {
	if (len(args) == 0) == (c.job == "") {
		return cli.Usagef("which sandboxes? Name them, or use --job")
	}
	return nil
}

func (c *SandboxChoice) Targets(ctx context.Context, a *cli.App, args []string) ([]fleet.Target, *watch.State, error) {
	survey, partial, err := surveySandboxes(ctx, a)
	if err != nil {
		return nil, nil, err
	}
	found, err := findSandboxes(survey, args)
	if c.job != "" {
		forJob(a, c.job)
		if found = c.selectOfJob(ctx, a, survey.Sandboxes); len(found) == 0 {
			if partial != nil {
				return nil, nil, cli.Exitf(cli.ExitFailed, "no sandbox for job %q was found, but some engines or clouds did not answer", c.job)
			}
			if !c.tidies {
				return nil, nil, cli.Usagef("job %q has no sandbox; see %s", c.job, advice.Command("sandbox list"))
			}
			a.Complain("job %s has no sandbox", sanitize.Line(c.job))
			err = &cli.CodedError{Code: cli.ExitDone}
		}
	}
	return sandboxTargets(found), &watch.State{}, err
}

// selectOfJob names those that it leaves to a job with the same ID in another repository.
func (c *SandboxChoice) selectOfJob(ctx context.Context, a *cli.App, all []*sandbox.Sandbox) (own []*sandbox.Sandbox) {
	repository := a.Sandboxes.FindRepository(ctx, c.job)
	for _, s := range all {
		switch {
		case s.Job != c.job:
		case s.IsOfOther(repository):
			a.Complain("left out %s: it belongs to the repository %s", s.Name, sanitize.Line(s.Repository))
		default:
			own = append(own, s)
		}
	}
	return own
}

func sandboxTargets(list []*sandbox.Sandbox) (out []fleet.Target) {
	for _, s := range list {
		out = append(out, s.Target())
	}
	return out
}

func sandboxReap(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "reap", Annotations: cli.RunsPlans(), GroupID: "act", Args: cobra.NoArgs, Short: "Warn owners, then stop and delete expired sandboxes; a dry run unless --yes is given",
		Long: `Warn the owners of sandboxes that expire soon, and stop expired sandboxes. Delete a
sandbox if its grace period is over, or if it is marked as done. Ringside reads each
sandbox's lease again just before it acts on that sandbox.

Without --yes, this only shows the plan. Run it every few minutes from cron or a timer,
on as many machines as you like. It exits with 3 if an engine or cloud did not answer or
a step failed.`,
		RunE: a.Handle(func(ctx context.Context, _ []string) error {
			survey, partial, err := surveySandboxes(ctx, a)
			if err != nil {
				return err
			}
			for _, f := range survey.Facts {
				if f.Skewed() != "" && len(f.Sandboxes) > 0 {
					a.Complain("no sandbox is stopped or deleted on %s: %s", f.Provider.Name, f.Skewed())
					partial = cli.ExitQuietly(cli.ExitFailed)
				}
			}
			a.Flags.DryRun, a.Flags.Reason = a.Flags.DryRun || !(a.Flags.Yes || a.HandsOver()), cmp.Or(a.Flags.Reason, "required by their leases")
			plan, err := (*actions.Plan)(nil), actions.ErrNothingToDo
			env := a.Env(a.Fleet, func() *watch.State { return &watch.State{} }, "command")
			if len(survey.Sandboxes) > 0 {
				plan, err = sandboxPlan(ctx, a, env, plans.ReapID, sandboxTargets(survey.Sandboxes), nil)
			}
			if errors.Is(err, actions.ErrNothingToDo) || errors.Is(err, actions.ErrNoWay) {
				if err != actions.ErrNothingToDo || a.Flags.DryRun { // cron emails any output
					a.Complain("%v", err)
				}
				return cmp.Or(a.PrintResults(nil), partial)
			}
			if err != nil {
				return err
			}
			tellNotes(a, plan)
			err = a.CarryOut(ctx, env, cli.Job{Plan: plan})
			if a.Flags.DryRun {
				a.Complain("nothing was changed; to run this plan, add --yes")
				return cmp.Or(partial, err)
			}
			return cmp.Or(err, partial)
		})}
}

// sandboxPlan builds a plan for a command that does more than just run the plan.
func sandboxPlan(ctx context.Context, a *cli.App, env *actions.Env, id string, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
	a.Planning = id
	if a.Flags.ReadOnly {
		return nil, actions.ErrReadOnly
	}
	if err := a.Stores.NeedLedger(ctx); err != nil {
		return nil, err
	}
	return a.Actions.Build(ctx, env, id, targets, args)
}

// tellNotes prints the plan's notes, which --yes would otherwise hide. They list what is
// deleted and what is kept.
func tellNotes(a *cli.App, p *actions.Plan) {
	if !a.Flags.Yes || a.Flags.DryRun || p.Blocked() {
		return
	}
	for _, f := range p.Findings {
		isOfSandbox := f.Guard == "sandbox" || (f.Guard == "instances" && f.Key != "where")
		if isHidden := f.Level == actions.Note && !f.Leads; isHidden && isOfSandbox {
			a.Complain("%s: %s", f.Subject, f.Text)
		}
	}
}
