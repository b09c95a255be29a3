package deploy

import (
	"context"
	"net/url"
	"slices"
	"strconv"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// ReadinessGuard is the guard of the findings about a new site's server.
const ReadinessGuard = "server"

// judgeServer adds what the server of a new site lacks. Only a firewall before the site is a warning.
func (x proxySetup) judgeServer(ctx context.Context, t *services.Findings) {
	spec := x.client.Spec()
	shell := x.client.Shell()
	site, err := url.Parse(spec.URL)
	if shell == nil || err != nil {
		return
	}
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	ports := x.listPublicPorts(site)
	ready, _ := survey.ReadReadiness(ctx, shell, ports...) // its gaps then say what is not checked
	for _, gap := range ready.Gaps() {
		level := actions.Note
		switch {
		case gap.Key == survey.GapBootUnknown: // check says so
			continue
		case gap.Key == survey.GapPorts && slices.Contains(ready.Filtered, ports[0]):
			// SSH may use a private address, and users another.
			if len(survey.FindFiltered(ctx, site.Hostname(), ports[0])) > 0 {
				level = actions.Warn
			}
		}
		t.Add(ReadinessGuard+"/"+gap.Key, level, spec.SSH, "%s", gap.Text)
	}

	if spec.Nginx != nil && ready.ConfinesProxies {
		t.Add(ReadinessGuard+"/selinux", actions.Note, spec.SSH, "%s", survey.ConfinedProxy)
	}
}

// listPublicPorts returns the ports that must be open before the deploy, the site's own first.
func (x proxySetup) listPublicPorts(site *url.URL) []int {
	isPublishedLater := x.Start != nil && !x.defined.HostNetwork() // Docker opens the firewall for it
	port, _ := strconv.Atoi(site.Port())

	switch {
	case isPublishedLater, site.Host == "", fleet.IsLocalhost(site.Hostname()):
		return nil
	case port != 0:
		return []int{port}
	case site.Scheme == "https":
		return []int{443, 80}
	}
	return []int{80}
}
