package survey

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
)

// Port is a port on which a host listens, on one address or several.
type Port struct {
	Protocol string `json:"protocol"` // tcp or udp
	Number   int    `json:"number"`
	Local    bool   `json:"local"` // only the host itself can reach it

	// Whose it is, as far as the SSH user may know.
	Unit    string `json:"unit,omitempty"` // without ".service"; a socket or a scope keeps its ending
	Process string `json:"process,omitempty"`

	ephemeral bool
}

// String returns "80", or "53/udp".
func (p Port) String() string {
	return strings.TrimSuffix(fmt.Sprintf("%d/%s", p.Number, p.Protocol), "/tcp")
}

var (
	socketGroup   = lazyregexp.New(` cgroup:(/\S*)`)
	socketProcess = lazyregexp.New(`\("([^"]*)",pid=(\d+),fd=\d+\)\)`)
	groupUnit     = lazyregexp.New(`[^/]+\.(service|socket|scope)\b`)
)

// parsePorts reads the output of ss. groups has the lines of /proc/PID/cgroup, by file.
func parsePorts(text string, groups values, ephemeralRange string) (ports []Port) {
	// Busy servers widen the range until it includes the ports of their own daemons.
	firstEphemeral := int(decimal(ephemeralRange))
	const usualFirst = 32768

	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if len(f) < 5 || (f[0] != "tcp" && f[0] != "udp") || !strings.Contains(f[4], ":") {
			continue
		}

		colon := strings.LastIndexByte(f[4], ':')
		address := strings.TrimPrefix(strings.Trim(f[4][:colon], "[]"), "::ffff:")
		p := Port{Protocol: short(f[0]), Number: int(decimal(f[4][colon+1:])), Local: fleet.IsLocalhost(address) || strings.HasPrefix(address, "127.0.0.5")}
		p.ephemeral = p.Number >= max(firstEphemeral, usualFirst)
		if p.Protocol == "udp" { // a client's socket looks like a server's, and RPC picks privileged ports at random
			isDHCP, isRPC := p.Number == 68 || p.Number == 546, p.Number >= 600 && p.Number < 1024
			p.ephemeral = isDHCP || isRPC || p.Number >= cmp.Or(firstEphemeral, usualFirst)
		}

		group := ""
		if m := socketGroup.FindStringSubmatch(line); m != nil {
			group = m[1]
		} else if m := socketProcess.FindStringSubmatch(line); m != nil {
			p.Process, group = short(m[1]), strings.Join(groups["proc/"+m[2]+"/cgroup"], "/")
		}
		p.Unit = short(strings.TrimSuffix(groupUnit.FindString(group), ".service"))
		ports = append(ports, p)
	}

	slices.SortStableFunc(ports, func(a, b Port) int { return cmp.Or(a.Number-b.Number, strings.Compare(a.Protocol, b.Protocol)) })
	return slices.Compact(ports)
}

// launchers matches the daemons whose children are logins and jobs.
var launchers = lazyregexp.New(`^(ssh|sshd(-session)?|dropbear|crond?|atd)(\.socket)?$`)

// LastingPorts returns the ports of daemons: not those of SSH, logins and jobs, nor ephemeral ones.
// If no owner is known, it returns those that other hosts can reach.
func (c *Carried) LastingPorts() []Port {
	ownersKnown := slices.ContainsFunc(c.Ports.Items, func(p Port) bool { return p.Unit+p.Process != "" })
	return slices.DeleteFunc(slices.Clone(c.Ports.Items), func(p Port) bool {
		owner := cmp.Or(p.Unit, p.Process)
		switch {
		case p.ephemeral, p.Number == 22, launchers.MatchString(owner):
			return true
		case owner == "":
			return ownersKnown || p.Local
		case p.Unit == "", strings.HasSuffix(p.Unit, ".socket"):
			return false
		}
		s, known := c.Service(p.Unit)
		return !known || s.Nature == Job
	})
}
