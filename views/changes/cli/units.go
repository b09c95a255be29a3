package cli

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions/changes"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
)

// FindUnits resolves a comma-separated list of HOSTS/UNIT. It returns nothing if the
// argument could refer to something else, such as a container.
func FindUnits(f *fleet.Fleet, arg string) (out []fleet.Target, err error) {
	scope, _, _ := strings.Cut(arg, "/")
	_, isEngine := f.Engine(scope)
	byHost := f.UnitsByHost()
	for rest := arg; rest != ""; {
		var hosts, unit string
		hosts, rest, _ = strings.Cut(rest, "/")
		unit, rest, _ = strings.Cut(rest, ",")
		known := slices.ContainsFunc(f.Units, func(u fleet.Unit) bool { return u.Name == unit })
		if isEngine && (!known || byHost[scope] == nil) || !known && (unit == "" || !namesHost(f, hosts)) {
			return nil, nil
		}
		named, byName, err := cli.FindHosts(f, []string{hosts})
		if err != nil {
			return nil, err
		}
		for _, h := range f.Hosts {
			if named[h.Name] && slices.ContainsFunc(byHost[h.Name], func(u fleet.Unit) bool { return u.Name == unit }) {
				out = append(out, changes.UnitTarget(h, unit))
			} else if byName[h.Name] {
				return nil, noUnit(h.Name, unit, byHost[h.Name])
			}
		}
	}
	return out, nil
}

// namesHost reports whether a name or range includes a host of the fleet.
func namesHost(f *fleet.Fleet, arg string) bool {
	names, _ := fleet.Expand(arg)
	return slices.ContainsFunc(f.Hosts, func(h fleet.Host) bool { return slices.Contains(names, h.Name) })
}

func noUnit(host, unit string, has []fleet.Unit) error {
	var names []string
	for _, u := range has {
		names = append(names, u.Name)
	}
	return cli.Usagef("%s has no unit %q; it has %s", host, unit, cmp.Or(strings.Join(names, ", "), `none under "units:"`))
}

// unitChoice selects units.
type unitChoice struct{}

func (unitChoice) Flags(_ *cli.App, cmd *cobra.Command) {
	cmd.ValidArgsFunction = cobra.NoFileCompletions
}

func (unitChoice) Check(args []string) error {
	if len(args) == 0 {
		return cli.Usagef("which units? Name them as HOSTS/UNIT, such as 'sw[001-004]/swiftd'")
	}
	return nil
}

func (unitChoice) Targets(ctx context.Context, a *cli.App, args []string) (out []fleet.Target, _ *watch.State, err error) {
	f, err := a.Load()
	if err != nil {
		return nil, nil, err
	}
	if out, err = pickUnits(f, args, false); err != nil {
		return nil, nil, err
	}
	store := watch.NewStore()
	a.ReadClusters(ctx, a.Swift.All(), store)
	return out, store.State(), ctx.Err()
}

// pickUnits resolves arguments that are HOSTS/UNIT, or hosts and units apart. If orAll is set, leaving
// out the hosts or the units means all of them.
func pickUnits(f *fleet.Fleet, args []string, orAll bool) (out []fleet.Target, err error) {
	var hosts, units, joined []string
	for _, arg := range args {
		switch {
		case strings.Contains(arg, "/"):
			joined = append(joined, arg)
		case slices.ContainsFunc(f.Units, func(u fleet.Unit) bool { return u.Name == arg }):
			units = append(units, arg)
		default:
			hosts = append(hosts, arg)
		}
	}
	if !orAll && (hosts == nil) != (units == nil) {
		return nil, noMatch(slices.Concat(hosts, units)[0])
	}
	if joined == nil || hosts != nil || units != nil {
		named, _, err := cli.FindHosts(f, hosts)
		if err != nil {
			return nil, err
		}
		byHost := f.UnitsByHost()
		for _, h := range f.Hosts {
			for _, u := range byHost[h.Name] {
				if (hosts == nil || named[h.Name]) && (units == nil || slices.Contains(units, u.Name)) {
					out = append(out, changes.UnitTarget(h, u.Name))
				}
			}
		}
		if out == nil && len(args) > 0 {
			return nil, noMatch(strings.Join(slices.Concat(hosts, units), " "))
		}
	}
	for _, arg := range joined {
		found, err := FindUnits(f, arg)
		if found == nil {
			return nil, cmp.Or(err, noMatch(arg))
		}
		for _, t := range found {
			if !slices.Contains(out, t) {
				out = append(out, t)
			}
		}
	}
	return out, nil
}

func noMatch(arg string) error {
	return cli.Usagef(`%q matches no unit; write HOSTS/UNIT, with a name from "units:"`, arg)
}
