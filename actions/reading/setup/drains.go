package setup

import (
	"context"
	"slices"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/webserver"
)

// proposedLogin runs scripts as the proposed configuration will, which may allow sudo.
type proposedLogin struct {
	webserver.Shell
	host fleet.Host
}

func (l proposedLogin) Spec() fleet.Host { return l.host }

// proposeDrains has each HAProxy drain that shares requests among several hosts, if its socket allows that.
func (p *Proposal) proposeDrains(ctx context.Context) {
	mayBalance := slices.DeleteFunc(slices.Clone(p.readings), func(r *Reading) bool { return r.Err != nil || r.shell == nil || !r.mayRunHAProxy() })
	refusals := make([]error, len(mayBalance))

	ctx, cancel := context.WithTimeout(ctx, survey.ReadLimit)
	defer cancel()
	safe.Each("ask an HAProxy", mayBalance, parallel, func(i int, r *Reading) {
		login := proposedLogin{r.shell, r.Host}
		if front := webserver.FindFront(ctx, login); slices.ContainsFunc(front.Pools, spansHosts) {
			_, refusals[i] = webserver.ReadBalancer(ctx, login, front.Sockets)
			r.Host.Drain = refusals[i] == nil
		}
	})

	for i, r := range mayBalance {
		if refusals[i] != nil {
			p.leave(r, "requests may fail while hosts restart, since Ringside cannot drain them: "+fleet.Reason(refusals[i])+". Once that is fixed, add drain: true")
		}
	}
}

// mayRunHAProxy saves a request to most hosts. Only root sees whose a port is.
func (r *Reading) mayRunHAProxy() bool {
	hasUnit := slices.ContainsFunc(r.Facts.Services.Items, func(s survey.Service) bool { return webserver.ProgramIn(s.Name, "") == "haproxy" })
	hasPort := slices.ContainsFunc(r.Facts.Ports.Items, func(p survey.Port) bool { return p.Process == "haproxy" })
	return hasUnit || hasPort
}

func spansHosts(p webserver.Pool) bool {
	return p.IsOfHAProxy() && slices.ContainsFunc(p.Members, func(m webserver.Member) bool { return m.Host != p.Members[0].Host })
}
