package command

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/engineholds"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/identity"
	"ringside/actions/store/team/database"
	"ringside/actions/store/timeline"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/views/cli"
)

// readHoldsAndRole returns the standing holds, and the caller's role in the team, if it has one.
func readHoldsAndRole(ctx context.Context, a *cli.App) ([]actions.Hold, string, error) {
	ctx, cancel := a.Flags.WithReadLimit(actions.OneReading(ctx), livestate.ReadLimit)
	defer cancel()

	team := a.Stores.TeamState(ctx)
	if database.IsOtherFleet(team.Err) {
		return nil, "", team.Err
	}
	holds, err := a.Stores.Ledger().Holds(ctx)
	return holds, team.Role, err
}

// findSharingFault returns why this account does not share holds with the machine's others, or nil.
func findSharingFault(ctx context.Context, a *cli.App) (alone *actions.AloneError) {
	if runtime.GOOS != "linux" { // holds are never shared there
		return nil
	}
	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()

	_, err := a.Stores.Ledger().Locks(ctx)
	errors.As(err, &alone)
	return alone
}

// describeNewHolds says which holds were there before, and what the new ones do to alerts.
func describeNewHolds(a *cli.App, env *actions.Env, added, standing []actions.Hold) {
	var lines []string
	targets := map[string][]fleet.Target{}
	for _, old := range standing {
		end := "until removed"
		if !old.Until.IsZero() {
			end = "until " + cli.Stamp(&old.Until)
		}

		var line string
		switch {
		case slices.ContainsFunc(added, func(h actions.Hold) bool { return h.ID == old.Key() }):
			line = "this renews your hold, which lasted " + end
		case slices.ContainsFunc(added, func(h actions.Hold) bool {
			return identity.HoldApplies(env, old, h.Target) || identity.HoldApplies(env, h, old.Target)
		}):
			line = fmt.Sprintf("already on hold by %s %s: %s; that hold stays", old.By, end, old.Why)
		default:
			continue
		}

		if targets[line] == nil {
			lines = append(lines, line)
		}
		targets[line] = append(targets[line], old.Target)
	}
	for _, line := range lines {
		a.Complain("%s: %s", timeline.Names(targets[line]), line)
	}

	isOnSandbox := func(h actions.Hold) bool { return h.Target.Kind == fleet.KindSandbox }
	if env.Fleet.Team == nil && slices.ContainsFunc(added, isOnSandbox) {
		a.Complain("sandbox reap on another machine ignores this hold and can still delete the sandbox; to keep the sandbox, extend it")
	}

	if slices.ContainsFunc(added, func(h actions.Hold) bool { return h.Loud }) {
		a.Complain("this hold silences no alerts")
	} else {
		a.Complain("this hold also silences its target's alerts; to keep them, add --loud")
		warnOfSitesLeftPaging(a, env, added, standing)
		describeReach(a, env.Fleet, added)
	}
}

// describeReach says what a "ringside serve" on another machine does about new holds.
func describeReach(a *cli.App, f *fleet.Fleet, added []actions.Hold) {
	if f.Team != nil || !engineholds.NotifiesAnybody(f) {
		return
	}

	if slices.ContainsFunc(added, func(h actions.Hold) bool { return !engineholds.IsShared(f, h) }) {
		a.Complain("ringside serve on another machine or account sees only holds on services, engines and their hosts; add other holds there too")
	} else if added[0].Until.IsZero() {
		a.Complain("ringside serve on another machine or account silences its alerts for only %s; for longer, add --for", human.Span(engineholds.LongestSilence))
	}
}

func warnOfSitesLeftPaging(a *cli.App, env *actions.Env, added, standing []actions.Hold) {
	var held []fleet.Target
	for _, h := range added {
		held = append(held, h.Target)
	}

	sites := alerts.ListSitesLeftPaging(alerts.Moment{Fleet: env.Fleet, Holds: standing, Now: env.Now()}, held)
	if sites != nil {
		a.Complain("these sites still send alerts if they fail: %s; to silence one, hold its service, or endpoint:%s", human.Few(sites, 10), sites[0])
	}
}

// suggestPlace replaces the error for an unknown target, if that is a rack or site without its prefix.
func suggestPlace(f *fleet.Fleet, args []string, err error) error {
	if f == nil || cli.CodeOf(err) != cli.ExitUsage {
		return err
	}

	for _, arg := range args {
		if known, _ := inFleet(f, arg); len(known) > 0 {
			continue
		}
		for _, kind := range []string{fleet.KindRack, fleet.KindSite} {
			if slices.ContainsFunc(f.Hosts, func(h fleet.Host) bool { return arg != "" && slices.Contains(cli.HostSelectors[kind](h), arg) }) {
				return cli.Usagef("%q is a %s; write %[2]s:%[1]s", arg, kind)
			}
		}
	}
	return err
}

// learnPasswords reads those that need no command, so that they are masked in what a person has typed.
func learnPasswords(ctx context.Context, f *fleet.Fleet) {
	for _, c := range f.Credentials {
		if c.Password.Command == nil {
			_, _ = c.Secret(ctx) // nothing here needs it
		}
	}
}
