// Package cli has the commands that set up a team, and those for its requests.
package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/actions/store/team"
	"ringside/actions/store/team/database"
	"ringside/backends/base/human"
	"ringside/backends/fleet/advice"
	"ringside/views/cli"
	"ringside/views/screen"
)

// Command returns the `team` command.
func Command(a *cli.App) *cobra.Command {
	c := cli.Group("team", "Share runs, locks and holds between workstations")
	c.AddCommand(initCommand(a), joinCommand(a), actionsCommand(a))
	return c
}

// changing returns the team's ledger for a command that writes to its database.
func changing(a *cli.App, would string) (*team.Ledger, error) {
	if _, err := a.Load(); err != nil {
		return nil, err
	}
	switch a.Stores.Ledger(); {
	case a.Flags.ReadOnly:
		return nil, actions.ErrReadOnly
	case a.Flags.DryRun:
		return nil, cli.Exitf(cli.ExitPlanned, "this would %s", would)
	case a.Stores.TeamLedger == nil:
		return nil, cli.Usagef("the configuration has no team: section; %s describes it", advice.Command("schema"))
	}
	return a.Stores.TeamLedger, nil
}

func initCommand(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "init [ROLE]", Annotations: cli.UsesOnly("config", "dry-run"), Short: "Create or migrate the team's database, and print the grants for a new person", Args: cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		Long: `Create the schema "ringside" in the team's database, or migrate it. Run this as
a role that nobody uses for daily work: that role owns the tables and can change them.

Then print the SQL that lets ROLE use the schema. Nothing is granted until you run it.`}
	unattended := c.Flags().Bool("unattended", false, "print the grants for a role that cannot approve")
	adopt := c.Flags().Bool("adopt", false, "assign the database to this configuration's fleet, after the fleet was renamed or renumbered")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if _, err := changing(a, "create or migrate the schema"); err != nil {
			return err
		}

		db := database.New(a.Fleet) // the owner is no bastion
		defer db.Close()
		switch was, err := db.Init(ctx); {
		case err != nil:
			return err
		case was == 0:
			a.Complain("created schema %d", database.Version)
		case was < database.Version:
			a.Complain("migrated from schema %d to %d; upgrade ringside on every workstation", was, database.Version)
		default:
			a.Complain("schema %d is current", was)
		}

		if *adopt {
			if err := db.ForgetFleet(ctx); err != nil {
				return err
			}
		}
		if err := db.Ping(ctx); err != nil {
			return err
		}

		a.Printf("-- Give each person a role of their own: createuser --pwprompt ROLE\n%s\n", database.Grants(append(args, "ROLE")[0], !*unattended))
		return nil
	})
	return c
}

func joinCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "join", Annotations: cli.UsesOnly("config", "dry-run"), Short: "Upload this account's runs, holds and records to the team", Args: cobra.NoArgs,
		RunE: a.Handle(func(ctx context.Context, _ []string) error {
			l, err := changing(a, "upload this account's records")
			if err != nil {
				return err
			}
			n, err := l.Sync(ctx)
			if err != nil {
				return err
			}
			s := l.State(ctx)
			if s.Err == nil {
				a.Complain("joined as %s; uploaded %s", s.Role, human.Count(n, "earlier run"))
			}
			return s.Err
		})}
}

type actionRow struct {
	ID    string `json:"id"`
	Title string `json:"title"`
}

func actionsCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{Use: "actions", Annotations: cli.UsesOnly("output"), Short: "List the actions that an approval rule can match", Args: cobra.NoArgs,
		RunE: a.Handle(func(context.Context, []string) error {
			var rows []actionRow
			for _, x := range a.Actions.All("") {
				rows = append(rows, actionRow{x.ID, x.Title})
			}
			return cli.Emit(a.Output, rows, []cli.Column[actionRow]{
				{Title: "ACTION", Cell: cli.TextCell(func(r actionRow) string { return r.ID })},
				{Title: "WHAT", Flex: true, Cell: cli.TextCell(func(r actionRow) string { return r.Title })}})
		})}
}

// Checks returns the team's test for `ringside check`, if there is a team.
func Checks(a *cli.App) []screen.Check {
	if a.Fleet.Team == nil {
		return nil
	}
	return []screen.Check{{Kind: "team", Do: func(ctx context.Context) (string, error) {
		rules := a.Fleet.Team.Approvals
		if err := approval.CheckRules(a.Actions, rules); err != nil {
			return "", err
		}
		s := a.Stores.TeamState(ctx)
		return fmt.Sprintf("connected as %s, %s", s.Role, human.Count(len(rules), "approval rule")), s.Err
	}}}
}
