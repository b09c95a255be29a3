package power

import (
	"net"
	"strconv"
	"strings"

	"ringside/actions/monitoring/rules/powerrules"
	"ringside/actions/problem"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/screen"
)

// System describes a fleet's hosts and their power states to the console.
func System(bmcs *bmc.Set) screen.System {
	return screen.System{
		Sources: watch.Sources(bmcs.All()),
		Name:    "power", Room: "machines", Kinds: []string{fleet.KindHost, fleet.KindRack, fleet.KindSite},
		Screen:  func(func()) screen.Screen { return New(bmcs) },
		Home:    atHome,
		Details: []string{fleet.KindHost},
		Problems: func(s *screen.Snapshot) []problem.Problem {
			return powerrules.Problems(s.Fleet, s.State, s.Asked, s.Quiet, s.Now)
		},
		Read: func(s *screen.Snapshot, scope func(string)) {
			for _, f := range watch.Latest[*bmcstate.Facts](s.State) {
				scope(f.Host)
			}
		},
		Insecure: func(s *screen.Snapshot) bool {
			for _, f := range watch.Latest[*bmcstate.Facts](s.State) {
				if f.Insecure != "" {
					return true
				}
			}
			return false
		},
		Words: []screen.Word{{Say: "reboot", Action: "power.restart"}, {Say: "shutdown", Action: "power.off"}},
		Find: func(s *screen.Snapshot) (out []screen.Found) {
			for _, h := range s.Fleet.Hosts {
				if h.BMC != nil { // the hosts system lists the others
					out = append(out, screen.Found{Name: h.Name, Note: strings.TrimSpace("host " + h.Site + " " + h.Rack), Target: h.Target(), Addresses: addresses(h)})
				}
			}
			return out
		},
	}
}

// addresses returns the addresses by which an alert may refer to a host that has a BMC.
func addresses(h fleet.Host) []string {
	out := append([]string{h.BMC.Address}, h.IPs...)
	if h.BMC.Port != 0 {
		out[0] = net.JoinHostPort(h.BMC.Address, strconv.Itoa(h.BMC.Port))
	}
	if h.SSH != nil {
		out = append(out, h.SSH.Address)
	}
	return out
}
