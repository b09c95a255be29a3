package cli

import (
	"slices"

	"ringside/actions/planning/impact"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
	"ringside/views/instances"
)

var hostFilter = lazyregexp.New(`(?i)\bhost:`)

func filtersByHost(args []string) bool { return slices.ContainsFunc(args, hostFilter.MatchString) }

func ownProjects(sources []*cloud.Source) (own []watch.Source) {
	for _, s := range sources {
		own = append(own, s.OwnProject())
	}
	return own
}

// narrowSources reads no more of other projects than the arguments need. A member's login sees no
// hosts, dead or alive, but an operator's beside it does.
func narrowSources(a *cli.App, sources []*cloud.Source, args []string) (narrow []watch.Source) {
	logins := slices.DeleteFunc(slices.Clone(fleet.Clouds.Of(a.Fleet)), func(c fleet.Cloud) bool { return c.OpenStack == "" })
	switch {
	case len(logins) < 2, len(sources) < 2:
		return ownProjects(sources)
	case filtersByHost(args):
		return watch.Sources(sources)
	}

	for _, s := range sources {
		narrow = append(narrow, s.WithDeadNodes())
	}
	return narrow
}

// checkHostFilter refuses to choose by hosts that are hidden: '!host:a' would take a's guests too.
func checkHostFilter(all []*instances.Machine, args []string) error {
	hidden := slices.IndexFunc(all, func(m *instances.Machine) bool {
		return m.Kind == cloud.OpenStack && m.State == cloud.Running && m.Host == ""
	})
	if hidden < 0 || !filtersByHost(args) {
		return nil
	}
	return cli.Exitf(cli.ExitFailed, "the host of %s is unknown; the host: filter needs an operator's login among the chosen clouds", all[hidden].Target)
}

// reportHiddenProjects names the logins that did not list all projects, and reports whether the
// list may lack some. A member's login beside an operator's hides nothing.
func reportHiddenProjects(a *cli.App, state *watch.State) (partial bool) {
	hasOperator := impact.ExplainHiddenGuests(a.Fleet, state) == ""
	for source, facts := range watch.Latest[*cloud.Facts](state) {
		if p := facts.Placement; p.Unread != "" {
			a.Complain("%s: %s", source.Source, p.Unread)
			partial = partial || !p.Denied || !hasOperator
		}
	}
	return partial
}

// reportUnreadNodes names the clouds whose compute nodes were asked for in vain.
func reportUnreadNodes(a *cli.App, state *watch.State) {
	for source, facts := range watch.Latest[*cloud.Facts](state) {
		if p := facts.Placement; p.Unread != "" && !p.Denied {
			a.Complain("%s: not checked for dead compute nodes: %s", source.Source, p.Unread)
		}
	}
}
