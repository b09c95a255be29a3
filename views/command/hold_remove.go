package command

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/identity"
	"ringside/actions/store/ledger"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
	"ringside/views/cli"
)

func holdRemove(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "remove TARGET...", SuggestFor: []string{"release"}, Annotations: cli.Uses("dry-run", "as"), Short: "Remove holds by target name, ENGINE/NAME or key", Args: cobra.MinimumNArgs(1), ValidArgsFunction: a.Complete.Holds,
		Long: `Remove your own holds on each TARGET, and list those that remain. If a target has only one
hold, it is removed even if it is not yours. To remove one of several, give its id from
ringside hold list --output json.`}
	everyones := c.Flags().Bool("everyone", false, "also remove other people's holds on the targets")
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		a.FetchDeclaredHolds(ctx)
		all, role, err := readHoldsAndRole(ctx, a)
		if err != nil {
			return err
		}

		user := ledger.SelfAs("command", a.Flags.As).User
		var list []actions.Hold
		for _, arg := range args {
			found, err := findHolds(ctx, a, all, arg)
			if err != nil {
				return err
			}

			for _, onOne := range found {
				if len(found) > 1 && !*everyones { // a colleague may have held one of the group
					onOne = slices.DeleteFunc(onOne, func(h actions.Hold) bool { return h.Posted || !h.BelongsTo(user, role) })
				}
				if len(onOne) > 1 && !*everyones {
					if onOne, err = keepOwnHolds(onOne, arg, user, role); err != nil {
						return err
					}
				}
				list = append(list, onOne...)
			}
		}

		if list == nil {
			return cli.Usagef("nothing was removed: none of those holds is yours; to remove them all, add --everyone")
		}

		err = changeHolds(ctx, a, list, "removed", func(ctx context.Context, h actions.Hold) error { return a.Stores.Ledger().Release(ctx, h, user) })
		if err == nil && len(all) > len(list) {
			warnIfStillHeld(ctx, a, list)
		}
		return err
	})
	return c
}

// findHolds returns the holds that this account can remove, for each target that arg names. Only a range
// or a tag names several.
func findHolds(ctx context.Context, a *cli.App, all []actions.Hold, arg string) (byTarget [][]actions.Hold, _ error) {
	found, others := named(all, arg)
	if len(found) == 0 && others.Account == "" {
		found, others = holdsOn(ctx, a, all, arg)
	}

	targets := map[string][]actions.Hold{}
	for _, h := range found {
		targets[h.Target.Key()] = append(targets[h.Target.Key()], h)
	}
	var names []string
	for _, key := range slices.Sorted(maps.Keys(targets)) {
		byTarget = append(byTarget, targets[key])
		names = append(names, targets[key][0].Target.String())
	}

	isGroup := strings.Contains(arg, "[") || strings.HasPrefix(arg, "tag:")
	switch {
	case len(found) == 0 && others.Account != "":
		return nil, cli.Usagef("the hold on %q belongs to %s, and only that account can remove it; ask its owner, or remove it after sudo -iu %s; "+
			"to go ahead despite the hold, add --override WHY to the blocked command", arg, others.By, shellquote.Join(strings.Replace(others.Account, "uid ", "#", 1)))
	case len(found) == 0:
		return nil, cli.Usagef("there is no hold on %q; see %s", arg, advice.Command("hold list"))
	case len(targets) > 1 && !isGroup:
		return nil, cli.Usagef("%q is ambiguous: %s", arg, strings.Join(slices.Sorted(slices.Values(names)), ", "))
	}
	return byTarget, nil
}

// keepOwnHolds returns the caller's among several holds on one target. Those that the caller's runs
// have placed count only if there are no others.
func keepOwnHolds(holds []actions.Hold, arg, user, role string) ([]actions.Hold, error) {
	var own, ofRuns []actions.Hold
	var rest []string
	for _, h := range holds {
		switch {
		case h.Posted || !h.BelongsTo(user, role):
			rest = append(rest, h.By+": "+h.Why)
		case h.Purpose != "":
			ofRuns = append(ofRuns, h)
		default:
			own = append(own, h)
		}
	}

	if own == nil {
		own = ofRuns
	}
	if own == nil {
		return nil, cli.Usagef("nothing was removed: none of the holds on %q is yours (%s); to remove them all, add --everyone", arg, strings.Join(rest, "; "))
	}
	return own, nil
}

// warnIfStillHeld names the holds that other people have on the targets of the released ones.
func warnIfStillHeld(ctx context.Context, a *cli.App, released []actions.Hold) {
	ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.ReadLimit)
	defer cancel()
	left, err := a.Stores.Ledger().Holds(ctx)
	if err != nil {
		a.Complain("could not check for other holds: %v", err)
	}
	for _, h := range left {
		if slices.ContainsFunc(released, func(r actions.Hold) bool {
			return h.Keys.Meet(r.Keys) || h.Account == "" && h.Target.Key() == r.Target.Key()
		}) {
			a.Complain("%s is still on hold by %s: %s", h.Target, h.By, h.Why)
		}
	}
}

// named finds holds by the name their creator used. It returns our own holds and, if
// another account has a matching hold, that one.
func named(all []actions.Hold, name string) (ours []actions.Hold, others actions.Hold) {
	for _, h := range all {
		bare := strings.TrimPrefix(name, h.Target.Kind+":")
		byName := name == h.Target.String() || name == h.Target.Name || bare == h.Target.String() || bare == h.Target.Name
		byKey := h.Account == "" && (name == h.Target.Key() || name == h.Key())
		switch {
		case !byName && !byKey:
		case h.Account != "":
			others = h
		default:
			ours = append(ours, h)
		}
	}
	return ours, others
}

// holdsOn is like named, but resolves the name using this configuration.
func holdsOn(ctx context.Context, a *cli.App, all []actions.Hold, name string) (ours []actions.Hold, others actions.Hold) {
	if len(all) == 0 {
		return nil, others
	}
	targets, err := holdTargets(ctx, a, []string{name})
	if err != nil {
		return nil, others // the caller reports that there is no such hold
	}
	keys := identity.KeysOf(a.Env(a.Fleet, func() *watch.State { return &watch.State{} }, "command"), targets...)
	for _, h := range all {
		isOnTarget := h.Account == "" && slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.Key() == h.Target.Key() })
		if !isOnTarget && !h.Keys.Meet(keys) {
			continue
		} else if h.Account != "" {
			others = h
		} else {
			ours = append(ours, h)
		}
	}
	return ours, others
}
