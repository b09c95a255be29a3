package services

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// CheckProxies checks that the reachable proxies agree with each other and with their saved
// configs. Proxies that missed a switch are corrected by the plan.
func CheckProxies(st Present, isRollback bool) (found Findings) {
	for _, p := range st.Proxies {
		subject := st.Name + "/" + p.Name
		switch {
		case p.View == nil:
			continue // reported by Silent
		case !p.View.Agrees() && !slices.Contains(st.Behind, p.Name):
			found.Add("proxy/unsaved", actions.Block, subject, "sends users to %s, but its saved config says %s: first run %s", p.View.LiveName, p.View.KeptName, advice.Action("service.settle", st.Target()))
		}
		for _, g := range p.View.Gaps {
			if g.Promise == traffic.Saves { // after a reload, users would need the colour that a deploy or retire removes
				level := actions.Warn
				if isRollback { // a warning would make --yes ask for a reason
					level = actions.Note
				}
				found.Add("proxy/saved", level, subject, "%s", g)
			}
		}
		if p.View.Insecure != "" {
			found.Add("proxy/insecure", actions.Note, subject, "%s", p.View.Insecure)
		}
	}

	for _, p := range st.Proxies {
		if p.View != nil && p.View.Splits() && !slices.Contains(st.Behind, p.Name) {
			found.Add("canary/running", actions.Block, st.Name, "has a canary, with %d %% of users on %s: let its run finish, or end it: %s", p.View.Canary.Percent, p.View.Canary.To, advice.Action("service.abort", st.Target()))
			break
		}
	}
	if len(st.Behind) > 0 {
		found.Add("proxy/late", actions.Note, st.Name, "%s missed the last switch: this plan switches it along with the others", strings.Join(st.Behind, ", "))
	}
	found.Include(checkLiveColour(st))
	return found
}

// checkLiveColour blocks a plan if the proxies do not have one live colour.
func checkLiveColour(st Present) (found Findings) {
	hidesColour := func(p deployed.ProxyState) bool { return p.View != nil && p.View.Unknown() }
	colourless := slices.IndexFunc(st.Proxies, func(p deployed.ProxyState) bool { return p.View != nil && p.View.Live == "" })

	switch {
	case st.Live == "" && slices.ContainsFunc(st.Proxies, hidesColour):
		found.Unseen("proxy/unknown", actions.Block, st.Name, "has no known live colour: %s; to reload the proxy, run: %s", st.Why, advice.Action("service.settle", st.Target()))
	case colourless >= 0 && st.Blue.Empty() && st.Green.Empty():
		found.Add("proxy/split", actions.Block, st.Name, "sends users to %s: %s", st.Proxies[colourless].View.LiveName, traffic.ToAdopt)
	case st.Live == "" && st.Settled() && !st.Headless():
		found.Add("proxy/split", actions.Block, st.Name, "no colour is live on all proxies: %s; resume or roll back the unfinished run on its machine, deploy again with --swap, or switch by hand", st.Why)
	}
	return found
}

// CheckSilentProxies adds a finding for each unreachable proxy. effect describes the impact on users:
// "its users stay on green until it is back".
func CheckSilentProxies(p Present, level actions.Level, effect string) (found Findings) {
	for _, x := range p.Proxies {
		if x.View == nil {
			found.Add("proxy/unread", level, p.Name+"/"+x.Name, "does not answer: %s (%v)", effect, x.Err)
			found[len(found)-1].Unchecked = level == actions.Block // otherwise the effect is known
		}
	}
	return found
}

// CheckAddresses checks that the proxies route a colour to the addresses where its containers
// are published; otherwise another program could pass the gate. On the engines listed in
// open, the container uses host networking and may listen on any address.
func CheckAddresses(st deployed.Service, c fleet.Colour, open ...string) (found Findings) {
	if st.Machines != nil {
		return checkSlots(st, c)
	}

	for _, p := range st.Colour(c).Strays {
		found.Add("proxy/unassigned", actions.Block, p.Engine+"/"+p.Container.Name, "may receive traffic, although colours: does not assign %s to %s; remove it, and remove its server from the proxies", c, p.Engine)
	}
	for _, p := range st.Proxies {
		if p.View != nil {
			found.Include(checkPorts(st, p, c, open))
		}
	}
	return found
}

// checkPorts is CheckAddresses for one proxy.
func checkPorts(st deployed.Service, p deployed.ProxyState, c fleet.Colour, open []string) (found Findings) {
	side := p.View.Side(c)
	ports := map[string]bool{}
	for _, srv := range side.Servers {
		if i := strings.LastIndexByte(srv.Address, ':'); i >= 0 {
			ports[srv.Address[i+1:]] = true
		}
	}
	if len(side.Servers) == 0 && p.Kind == "haproxy" {
		found.Add("proxy/no-backend", actions.Block, st.Name+"/"+p.Name, "its backend %s is missing or has no server: add it to the proxy's configuration and reload", side.Name)
	}
	if len(ports) == 0 {
		return found
	}

	var otherCause string
	if p.Kind == "haproxy" {
		otherCause = "; if both are right, delete HAProxy's stale server-state-file and reload"
	}
	for _, e := range st.EnginesOf(c) {
		if slices.Contains(side.Lacks, e) { // the next deploy adds it
			continue
		}
		at := st.Ports.On(e)
		for n := 2; n <= st.Ports.Count; n++ {
			if port := fmt.Sprint(at.Nth(n).Port(c)); !ports[port] {
				found.Add("proxy/port", actions.Block, st.Name+"/"+p.Name, "%s has no server with port %s, where %s publishes container %d of %s: add it, or lower ports.count in ringside.yaml", side.Name, port, e, n, c)
			}
		}
		if port := fmt.Sprint(at.Port(c)); !ports[port] {
			found.Add("proxy/port", actions.Block, st.Name+"/"+p.Name, "%s has no server with port %s, where %s publishes %s: correct the proxy's configuration, or ports: in ringside.yaml%s", side.Name, port, e, c, otherCause)
		} else if why := DescribeUnreachable(side, at.IP, port); why != "" && !slices.Contains(open, e) {
			found.Add("proxy/address", actions.Block, st.Name+"/"+p.Name, "%s", why)
			break // one fix covers all engines
		}
	}
	return found
}

// DescribeUnreachable explains why a proxy cannot reach a published address, and how to fix it. It
// returns "" if it finds no problem.
func DescribeUnreachable(side traffic.Side, ip, port string) string {
	here, err := netip.ParseAddr(ip)
	if err != nil || here.IsUnspecified() {
		return ""
	}

	wants := ""
	for _, srv := range side.Servers {
		host, p, err := net.SplitHostPort(srv.Address)
		if err != nil || p != port {
			continue
		}
		there, err := netip.ParseAddr(host)
		if srv.State == traffic.Up || err != nil || there.Unmap() == here.Unmap() { // a host name could resolve to any address
			return ""
		}
		wants = srv.Address
	}

	if wants == "" {
		return ""
	}
	return fmt.Sprintf("%s sends users to %s, but the port is published only on %s: add ip: 0.0.0.0, or the address that the proxy uses, next to the ports in ringside.yaml", side.Name, wants, net.JoinHostPort(ip, port))
}

// CheckSwitchCosts adds findings about how switching these proxies affects users, and about the
// promises that they cannot keep.
func CheckSwitchCosts(st deployed.Service, isRollback bool) (found Findings) {
	for _, p := range st.Proxies {
		if p.View == nil {
			continue
		}
		for _, n := range p.View.Notes {
			level := actions.Note
			if open := p.View.Side(st.Live).Sessions; n == p.View.CutsStreams {
				level = actions.Warn
				if open >= 0 {
					n += "; " + human.Count(open, "session") + " open now"
				}
			}
			found.Add("proxy/cost", level, st.Name+"/"+p.Name, "%s", n)
		}
		if !isRollback && p.Kind != "haproxy" && p.View.Uncounted() == "" {
			found.Add("proxy/hangs", actions.Note, st.Name+"/"+p.Name, "a page that hangs counts as failed only once the user or the proxy stops waiting")
		}
		for _, g := range p.View.Gaps {
			level := actions.Note // a warning would make every swap and rollback with --yes ask for a reason
			switch g.Promise {
			case traffic.Saves:
				continue // reported by Proxies
			case traffic.Switches:
				level = actions.Block
			}
			found.Add("proxy/"+string(g.Promise), level, st.Name+"/"+p.Name, "%s", g)
		}
	}
	return found
}
