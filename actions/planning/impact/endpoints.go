package impact

import (
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// NameEndpointsOn returns a note for each host or daemon that is taken down, and is the only address of an endpoint.
// The endpoints of services are left to their own guards. readHost is called only for a host that has such an endpoint.
func NameEndpointsOn(f *fleet.Fleet, state *watch.State, down []fleet.Target, readHost func(name string) *survey.Facts) (notes []actions.Finding) {
	sites := slices.DeleteFunc(endpoint.Of(f), func(e endpoint.Target) bool { return e.Service != "" })
	if len(sites) == 0 || len(down) == 0 {
		return nil
	}

	hostAt := f.Addresses()
	served := map[fleet.Target][]string{}
	for _, e := range sites {
		host, port := findOnlyHost(e, state, hostAt)
		for _, t := range down {
			isHost := t.Kind == fleet.KindHost && t.Name == host
			isListener := t.Kind == fleet.KindUnit && t.Scope == host && listensOn(readHost(host), t, port)
			if isHost || isListener {
				served[t] = append(served[t], e.Name)
			}
		}
	}

	for _, t := range down {
		if names := served[t]; names != nil {
			note := actions.NewFinding("dependents/sites", actions.Note, t.String(), "outage of "+human.Few(names, 8)+", which has no other address").Affecting(names...)
			note.Leads = true
			notes = append(notes, note)
		}
	}
	return notes
}

// findOnlyHost returns the host that has all addresses of an endpoint, or "".
func findOnlyHost(e endpoint.Target, state *watch.State, hostAt map[string]string) (host string, port int) {
	u, usual, err := fleet.ParseEndpointURL(e.URL)
	if err != nil {
		return "", 0
	}

	var hosts []string
	port = int(usual)
	for _, text := range e.Addresses {
		at, _ := fleet.ParseAddress(text, usual) // the configuration has been checked
		hosts = append(hosts, hostAt[at.Addr().String()])
		port = int(at.Port())
	}
	if report, _ := endpoint.Latest(state, e); report != nil && hosts == nil {
		for _, a := range report.Addresses {
			hosts = append(hosts, hostAt[a.At.Addr().String()])
		}
	}
	if hosts == nil {
		hosts = []string{hostAt[strings.ToLower(u.Hostname())]}
	}

	if len(slices.Compact(hosts)) > 1 {
		return "", 0
	}
	return hosts[0], port
}

func listensOn(facts *survey.Facts, unit fleet.Target, port int) bool {
	return facts != nil && slices.ContainsFunc(facts.Ports.Items, func(p survey.Port) bool {
		return p.Number == port && p.Unit == strings.TrimSuffix(unit.Name, ".service")
	})
}
