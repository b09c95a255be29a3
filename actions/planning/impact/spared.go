package impact

import (
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"ringside/actions/reading/vms"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// Spared is a system that was seen to lose nothing when a set of hosts goes down.
type Spared struct {
	ID   string // as in Loss
	Text string
	At   time.Time // when the oldest fact behind it was read
}

// Unchecked reports whether the loss is that something could not be seen.
func (l Loss) Unchecked() bool {
	_, key, _ := strings.Cut(l.ID, "/")
	return key == "unread" || key == "unknown" || key == "unmatched"
}

// HostSpared returns the configured systems that are missing from the losses of HostLoss.
func HostSpared(f *fleet.Fleet, s *watch.State, hosts []string, losses []Loss, now time.Time) (out []Spared) {
	if f == nil {
		return nil
	}

	f, hosts = vms.WithGuests(f, s, hosts)
	add := func(system string, configured int, text string, at time.Time) {
		if configured > 0 && !slices.ContainsFunc(losses, func(l Loss) bool { return strings.HasPrefix(l.ID, system+"/") }) {
			out = append(out, Spared{system + "/none", text, at})
		}
	}

	text := "no engine is configured to run there"
	at := now
	for _, e := range f.Engines {
		if slices.Contains(hosts, e.Host) {
			_, entry := docker.Latest(s, e.Name)
			text = "no container runs there"
			at = watch.Earlier(at, entry.At)
		}
	}
	add("containers", len(f.Engines), text, at)
	text = "no service is configured to run there"
	if slices.ContainsFunc(f.Services, func(svc fleet.Service) bool { return runsOnHypervisor(f, svc, hosts...) }) {
		text = "no service has a running machine there"
	}
	add("services", len(f.Services), text, now)
	at = now
	for _, c := range f.Clusters {
		at = watch.Earlier(at, swift.Latest(f, c, s, now, nil).RingsAt)
	}
	add("partitions", len(f.Clusters), "no Swift ring has a disk there", at)
	return out
}

// unjoinedEngines reports the engines that name no host, but may run on one of these.
func unjoinedEngines(f *fleet.Fleet, s *watch.State, hosts map[string]bool, _ time.Time) (out []Loss) {
	for _, e := range f.Engines {
		if e.Host != "" {
			continue
		}

		var names []string
		if u, err := url.Parse(e.Address); err == nil && namesOneMachine(u.Hostname()) {
			names = append(names, u.Hostname())
		}

		facts, _ := docker.Latest(s, e.Name)
		if facts != nil && facts.Hostname != "" {
			names = append(names, facts.Hostname)
		}

		placed := facts != nil
		for _, h := range f.Hosts {
			if !slices.ContainsFunc(names, func(name string) bool { return answersTo(h, name) }) {
				continue
			}
			placed = true
			if hosts[h.Name] {
				out = append(out, loss("containers/unmatched", "warn", h.Name, fmt.Sprintf("engine %s has its name or address, but is not linked to a host: add host: %s to the engine", e.Name, h.Name)))
			}
		}
		if !placed {
			out = append(out, loss("containers/unmatched", "warn", e.Name, "this engine does not answer and is not linked to a host, so it may run on an affected host: add host: to the engine"))
		}
	}
	return out
}

// answersTo reports whether a name or address is that of the host.
func answersTo(h fleet.Host, name string) bool {
	short, _, _ := strings.Cut(name, ".")
	isItsName := strings.EqualFold(h.Name, short) || strings.EqualFold(h.Name, name)
	isItsLogin := h.SSH != nil && strings.EqualFold(h.SSH.Address, name)
	return isItsName || isItsLogin || slices.Contains(h.IPs, name)
}

// namesOneMachine is false for loopback, where a tunnel may lead anywhere.
func namesOneMachine(address string) bool {
	return address != "" && address != "localhost" && !net.ParseIP(address).IsLoopback()
}
