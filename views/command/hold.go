package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/screen"
)

// holdRow is one hold in list output.
type holdRow struct {
	Target string     `json:"target"`
	Kind   string     `json:"kind"`
	Engine string     `json:"engine"`
	Name   string     `json:"name"`
	By     string     `json:"by"`
	Why    string     `json:"why"`
	Since  time.Time  `json:"since"`
	Until  *time.Time `json:"until"` // null means until removed
	Key    string     `json:"key"`   // of the target
	ID     string     `json:"id"`
	Loud   bool       `json:"loud"` // it silences no alerts

	Account string `json:"account"` // the owning account, if it is not ours
}

var holdColumns = []cli.Column[holdRow]{
	{Title: "TARGET", Flex: true, Cell: cli.TextCell(func(r holdRow) string { return r.Target })},
	{Title: "BY", Cell: cli.TextCell(func(r holdRow) string { return r.By })},
	{Title: "WHY", Flex: true, Wrap: true, Cell: cli.TextCell(func(r holdRow) string {
		if r.Loud {
			return "[loud] " + r.Why
		}
		return r.Why
	})},
	{Title: "UNTIL", Cell: cli.TextCell(func(r holdRow) string {
		if r.Until == nil {
			return "no end"
		}
		return cli.Stamp(r.Until)
	})},
	{Title: "AGE", Right: true, Drop: 1, Cell: cli.TextCell(func(r holdRow) string { return screen.Since(r.Since, time.Now()) })},
}

func holdRows(list []actions.Hold) []holdRow {
	var out []holdRow
	for _, h := range list {
		r := holdRow{Target: h.Target.String(), Kind: h.Target.Kind, Engine: h.Target.Engine(), Name: h.Target.Name, By: h.By, Why: h.Why, Since: h.Since, Key: h.Target.Key(), ID: h.Key(), Loud: h.Loud, Account: h.Account}
		if h.Target.Kind == fleet.KindEngine {
			r.Engine = h.Target.Name
		}
		if !h.Until.IsZero() {
			r.Until = &h.Until
		}
		out = append(out, r)
	}
	return out
}

// holdCommand returns the `hold` command, which protects targets from plans.
func holdCommand(a *cli.App) *cobra.Command {
	c := cli.Group("hold", "Holds: targets that plans must not change", "holds")
	c.AddCommand(holdAdd(a), holdList(a), holdRemove(a))
	return c
}

func holdList(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "list", Aliases: []string{"ls"}, Short: "List holds", Args: cobra.NoArgs,
		RunE: a.Handle(func(ctx context.Context, _ []string) error {
			a.FetchDeclaredHolds(ctx)
			ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
			defer cancel()
			ctx = actions.OneReading(ctx)
			if team := a.Stores.TeamState(ctx); team.At.IsZero() {
				a.Stores.WarnIfAlone(team, "holds from other workstations are missing")
			} else {
				a.Stores.WarnIfAlone(team, "holds from other workstations are as of "+team.At.Local().Format(time.DateTime))
			}
			list, err := a.Stores.Ledger().Holds(ctx)
			if err != nil {
				return err
			}

			if alone := findSharingFault(ctx, a); alone != nil && alone.Unread {
				a.Complain("other accounts' holds are missing: %v", alone.Why)
			}
			if len(list) == 0 && a.IsBrief() {
				a.Sayf("No holds found.\n")
				return nil
			}
			return cli.Emit(a.Output, holdRows(list), holdColumns)
		})}
}

func holdAdd(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "add TARGET... --reason WHY", Annotations: cli.Uses("dry-run", "reason", "as"), Short: "Block plans for hosts, engines, containers, racks or sites", Args: cobra.MinimumNArgs(1),
		Long: `Block plans for services, containers, engines, hosts, rack:RACK or site:SITE until the
hold is removed or expires. A hold on an engine, host, rack or site covers everything
on it. A hold on a service covers its pages and containers, but no shared proxy.
Name hosts as you would for ringside power: sw001, sw[001-040], tag:swift.
A name shared by a host and its engine means the host. For the engine, use engine:NAME.
Name a daemon from "units:" as HOST/UNIT, such as sw001/swiftd.
Prefix any other target with its kind, as in endpoint:www, cluster:objects,
plugin:backup or image:tokyo-1/node:22.

--reason is required. A target can have several holds, and each ends separately. To
renew your hold, add it again with the same reason.

A hold also silences the target's alerts. To keep the alerts, for example during a
change freeze, add --loud. A web site pages unless it or its service is on hold.`,
		ValidArgsFunction: a.Complete.Holdable}
	for_ := c.Flags().Duration("for", 0, "how long to hold, such as 2h (default: until removed)")
	loud := c.Flags().Bool("loud", false, "only block plans: silence no alerts, and hide no problems")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if a.Flags.Reason == "" {
			return cli.Usagef("hold add needs --reason WHY, which is shown to anyone the hold blocks")
		}
		if *for_ < 0 {
			return cli.Usagef("--for %v must not be negative", *for_)
		}
		targets, err := holdTargets(ctx, a, args)
		if err != nil {
			return suggestPlace(a.Fleet, args, err)
		}
		var engines []string
		for _, t := range targets {
			if t.Kind == fleet.KindEngine {
				engines = append(engines, t.Name)
			}
		}
		state := &watch.State{}
		if len(engines) > 0 { // holds are keyed by engine ID, which is the same for all users, or by address if the engine is down
			w, err := a.ReadEngines(ctx, engines)
			if err != nil {
				return err
			}
			state = w.State
		}
		env := a.Env(a.Fleet, func() *watch.State { return state }, "command")
		standing, role, err := readHoldsAndRole(ctx, a)
		if err != nil {
			return err
		}

		learnPasswords(ctx, a.Fleet)
		now := env.Now()
		var list []actions.Hold
		for _, t := range targets {
			h := actions.Hold{Target: t, By: env.Actor.User, Role: role, Why: a.Flags.Reason, Since: now, Loud: *loud}.Renewing(standing)
			if *for_ > 0 {
				h.Until = now.Add(*for_)
			}
			list = append(list, h)
		}
		err = changeHolds(ctx, a, list, "", func(ctx context.Context, h actions.Hold) error { return a.Stores.Ledger().Hold(ctx, h) })
		if err == nil || cli.CodeOf(err) == cli.ExitPlanned {
			describeNewHolds(a, env, list, standing)
			if alone := findSharingFault(ctx, a); alone != nil {
				a.Complain("this hold does not stop other accounts: %v", alone.Why)
			}
			warnOfRunsInProgress(ctx, a, env, list)
		}
		return err
	})
	return c
}

// changeHolds writes or releases holds and prints them.
func changeHolds(ctx context.Context, a *cli.App, list []actions.Hold, done string, change func(context.Context, actions.Hold) error) error {
	named := func(ctx context.Context, h actions.Hold) error {
		err := change(ctx, h)
		if errors.As(err, new(*actions.UndeclaredError)) {
			a.Complain("%s: %v", h.Target, err)
		} else if err != nil {
			return fmt.Errorf("%s: %w", h.Target, err)
		}
		return nil
	}
	return changeRecords(ctx, a, list, "hold", done, named, func() error { return cli.Emit(a.Output, holdRows(list), holdColumns) })
}

// changeRecords changes each entry of the ledger in list, prints them, and says what was done.
func changeRecords[T any](ctx context.Context, a *cli.App, list []T, noun, done string, change func(context.Context, T) error, print func() error) error {
	if a.Flags.ReadOnly {
		return actions.ErrReadOnly
	}
	for i := 0; i < len(list) && !a.Flags.DryRun; i++ {
		limited, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
		err := change(limited, list[i])
		cancel()
		if err != nil {
			return fmt.Errorf("%w; %d of %s were changed", err, i, human.Count(len(list), noun))
		}
	}

	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()
	a.Stores.WarnIfAlone(a.Stores.TeamState(ctx), "other workstations will not see this for now")
	if a.Flags.DryRun {
		a.Complain("dry run: nothing was changed")
		return cmp.Or(print(), cli.ExitQuietly(cli.ExitPlanned))
	}
	if a.Flags.Output == "table" && done != "" {
		a.Printf("%s %s:\n", done, human.Count(len(list), noun))
	}
	return print()
}
