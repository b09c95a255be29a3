package cli

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions/planning/livestate"
	"ringside/backends/base/selector"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// HostChoice selects hosts by name, range, site, rack or tag.
type HostChoice struct {
	sites, racks, tags, except []string
	All                        bool
	Ssh                        bool // hosts need an SSH address, not a BMC
	OrBMC                      bool // with Ssh: either will do
	includeSSHOnly             bool

	leftOut []string // the hosts of the chosen groups that Pick has dropped, each with why
}

func (c *HostChoice) Flags(a *App, cmd *cobra.Command) {
	f := cmd.Flags()
	f.Var((*NarrowingFlag)(&c.sites), "site", "only hosts at this `SITE` (repeatable)")
	f.Var((*NarrowingFlag)(&c.racks), "rack", "only hosts in this `RACK` or SITE/RACK (repeatable)")
	f.Var((*NarrowingFlag)(&c.tags), "tag", "only hosts with this `TAG`; repeat to require several tags")
	f.StringArrayVar(&c.except, "except", nil, "exclude these `HOSTS` (repeatable)")
	what, _ := c.needs()
	f.BoolVar(&c.All, "all", false, "all hosts whose "+what+" is configured")
	if c.OrBMC {
		f.BoolVar(&c.includeSSHOnly, "include-ssh-only", false, "also include the hosts of a group that have no BMC")
	}
	for name, of := range HostSelectors {
		_ = cmd.RegisterFlagCompletionFunc(name, func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return a.Complete.hostWords(func(h fleet.Host) []string { return of(h) }), cobra.ShellCompDirectiveNoFileComp
		})
	}
	cmd.ValidArgsFunction = func(_ *cobra.Command, args []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return c.Complete(a.Complete, args, begun)
	}
}

// HostSelectors maps each selector prefix, such as "site" in site:tokyo, to a host's values.
var HostSelectors = fleet.Traits

// needs returns what a host must have in order to be selected, and the corresponding
// configuration key.
func (c *HostChoice) needs() (what, key string) {
	if c.OrBMC {
		return "SSH address or BMC", "ssh"
	}
	if c.Ssh {
		return "SSH address", "ssh"
	}
	return "BMC", "bmc"
}

func (c *HostChoice) can(h fleet.Host) bool {
	takesBMC := !c.Ssh || c.OrBMC
	return (c.Ssh && h.SSH != nil) || (takesBMC && h.BMC != nil)
}

// Restricts reports whether --site, --rack or --tag was given.
func (c *HostChoice) Restricts() bool { return len(c.sites)+len(c.racks)+len(c.tags) > 0 }

func (c *HostChoice) Check(args []string) error {
	switch {
	case len(args) > 0 && c.All:
		return Usagef("name hosts or use --all, not both")
	case len(args) == 0 && !c.All && !c.Restricts():
		return Usagef("which hosts? Name them (sw001, sw[001-040], tag:swift), or use --site, --rack, --tag or --all")
	}
	return nil
}

// PickForRun is Pick for a command that acts. It names the hosts that it leaves out; see Finish.
func (c *HostChoice) PickForRun(a *App, args []string) ([]fleet.Host, error) {
	picked, err := c.Pick(a, args)
	for _, line := range c.leftOut {
		a.Complain("skipping %s", line)
	}
	return picked, err
}

// Finish returns the result of such a command. It has not done all of its job if it has left out hosts.
func (c *HostChoice) Finish(a *App, err error) error {
	if err != nil || c.leftOut == nil || a.Flags.DryRun || a.HandsOver() {
		return err
	}
	return Exitf(ExitFailed, "left out: %s", strings.Join(c.leftOut, "\nleft out: "))
}

func (c *HostChoice) Targets(ctx context.Context, a *App, args []string) ([]fleet.Target, *watch.State, error) {
	picked, err := c.PickForRun(a, args)
	if err != nil {
		return nil, nil, err
	}
	var out []fleet.Target
	for _, h := range picked {
		out = append(out, h.Target())
	}
	state, err := a.ReadAround(ctx, out)
	return out, state, err
}

// Pick returns the selected hosts in fleet order, without duplicates. An explicitly named
// host must meet the requirement returned by c.needs.
func (c *HostChoice) Pick(a *App, args []string) ([]fleet.Host, error) {
	a.HostList.Wait = max(a.HostList.Wait, livestate.WaitIfOld)
	f, err := a.Load()
	if err != nil {
		return nil, err
	}
	patterns, excepted := c.addFlags(f, args)
	selection, byName, err := selectHosts(f, patterns)
	if err != nil {
		return nil, err
	}
	spared := map[string]bool{}
	for _, pattern := range excepted {
		found, _, err := FindHosts(f, []string{pattern})
		if err != nil {
			return nil, err
		}
		maps.Copy(spared, found)
	}
	for _, note := range selection.Notes {
		a.Complain("%s", note)
	}

	what, key := c.needs()
	var out []fleet.Host
	var unfit []string
	for _, h := range f.Hosts {
		switch {
		case len(patterns) > 0 && !selection.Has(h), spared[h.Name]:
		case c.can(h):
			out = append(out, h)
		case byName[h.Name]:
			return nil, Usagef("%s has no %s; add %s: to its entry in the configuration", h.Name, what, key)
		case !c.All: // which asks only for the hosts that the command can reach
			unfit = append(unfit, h.Name)
		}
	}
	if len(out) == 0 {
		return nil, Usagef("no host with %s matches; nothing was started", map[bool]string{false: "a BMC", true: "an SSH address"}[c.Ssh])
	}

	c.leftOut = nil
	if unfit != nil {
		c.leftOut = append(c.leftOut, fleet.Fold(unfit)+" (no "+what+"); to leave such hosts out on purpose, add --except")
	}
	if c.OrBMC && !c.includeSSHOnly && slices.ContainsFunc(out, func(h fleet.Host) bool { return h.BMC != nil }) {
		out = c.leaveOutSSHOnly(out, byName)
	}
	return out, nil
}

// leaveOutSSHOnly drops the hosts without a BMC that only a group selected. Scripts rely on a group
// meaning the same hosts for "hosts reboot" as for "power restart".
func (c *HostChoice) leaveOutSSHOnly(hosts []fleet.Host, byName map[string]bool) (kept []fleet.Host) {
	var leftOut []string
	for _, h := range hosts {
		if h.BMC != nil || byName[h.Name] {
			kept = append(kept, h)
		} else {
			leftOut = append(leftOut, h.Name)
		}
	}

	if len(leftOut) > 0 {
		c.leftOut = append(c.leftOut, fleet.Fold(leftOut)+" (no BMC); to reboot such hosts too, name them or add --include-ssh-only")
	}
	return kept
}

// addFlags returns the arguments and the flags as patterns, and the values of --except that cannot
// be written as one.
func (c *HostChoice) addFlags(f *fleet.Fleet, args []string) (patterns, excepted []string) {
	patterns = slices.Clone(args)
	if c.sites != nil {
		patterns = append(patterns, f.Restriction("site", c.sites...))
	}
	if c.racks != nil {
		patterns = append(patterns, f.Restriction("rack", c.racks...))
	}
	for _, tag := range c.tags {
		patterns = append(patterns, f.Restriction("tag", tag))
	}

	for _, text := range c.except {
		if exclusion, ok := f.Exclusion(text); ok {
			patterns = append(patterns, exclusion)
		} else {
			excepted = append(excepted, text)
		}
	}
	return patterns, excepted
}

// FindHosts resolves arguments to hosts. byName holds the hosts that were named explicitly
// rather than by site, rack or tag.
func FindHosts(f *fleet.Fleet, args []string) (found, byName map[string]bool, err error) {
	selection, byName, err := selectHosts(f, args)
	if err != nil {
		return nil, nil, err
	}

	found = map[string]bool{}
	for _, h := range f.Hosts {
		if selection.Has(h) {
			found[h.Name] = true
		} else {
			delete(byName, h.Name)
		}
	}
	return found, byName, nil
}

// selectHosts parses arguments. A term that matches nothing is an error, since a slip after "!"
// would select more than was meant.
func selectHosts(f *fleet.Fleet, args []string) (selection fleet.Selection, byName map[string]bool, err error) {
	known := make(map[string]bool, len(f.Hosts))
	for _, h := range f.Hosts {
		known[h.Name] = true
	}

	var patterns []string
	byName = map[string]bool{}
	for _, arg := range args {
		names, err := hostNames(known, arg)
		if err != nil && !f.IsPattern(arg) {
			return selection, nil, err
		} else if err != nil {
			patterns = append(patterns, arg)
		}
		for _, name := range names {
			byName[name] = true
		}
	}

	if selection, err = f.Select(patterns...); err != nil {
		return selection, nil, Usagef("hosts %q: %w", strings.Join(patterns, " "), err)
	}
	if selection.Unmatched != nil {
		return selection, nil, explainMiss(selection.Unmatched[0])
	}
	return selection.With(byName), byName, nil
}

func explainMiss(miss selector.Miss) error {
	if miss.Field == "" || miss.Field == "host" {
		return Usagef("no host or group matches %q%s", miss.Value, miss.Suggest())
	}
	return Usagef("no host has the %s %q%s", miss.Field, strings.Trim(miss.Value, `"`), miss.Suggest())
}

// hostNames expands one argument: a name, a range in brackets, a comma-separated list of
// those, or a range such as sw001-sw040 for shells that expand brackets.
func hostNames(known map[string]bool, arg string) ([]string, error) {
	if known[arg] {
		return []string{arg}, nil
	}
	if pattern, ok := betweenHosts(known, arg); ok {
		arg = pattern
	}
	names, err := fleet.Expand(arg)
	if err != nil {
		return nil, Usagef("hosts %q: %w", arg, err)
	}
	var unknown []string
	for _, n := range names {
		if !known[n] {
			unknown = append(unknown, n)
		}
	}
	if len(unknown) > 0 {
		return nil, Usagef("there is no host %s in the fleet%s", fleet.Fold(unknown), fleetOf(known))
	}
	return names, nil
}

// betweenHosts parses "sw001-sw040". Both ends must be hosts, and the split must be
// unambiguous.
func betweenHosts(known map[string]bool, arg string) (pattern string, ok bool) {
	for i := range len(arg) {
		if arg[i] != '-' || !known[arg[:i]] || !known[arg[i+1:]] {
			continue
		}
		p, fits := fleet.Between(arg[:i], arg[i+1:])
		if fits && ok {
			return "", false
		}
		if fits {
			pattern, ok = p, true
		}
	}
	return pattern, ok
}

// fleetOf lists the known hosts for an error message.
func fleetOf(known map[string]bool) string {
	if len(known) == 0 {
		return ", which has none"
	}
	const room = 120
	var names []string
	for n := range known {
		names = append(names, n)
	}
	if text := fleet.Fold(names); len(text) <= room {
		return ", which has " + text
	}
	return "; see " + advice.Command("power status").String()
}

// Choose validates the selection and returns the selected hosts.
func (c *HostChoice) Choose(a *App, args []string) ([]fleet.Host, error) {
	if err := c.Check(args); err != nil {
		return nil, err
	}
	return c.Pick(a, args)
}
