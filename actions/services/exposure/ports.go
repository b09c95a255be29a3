package exposure

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// JudgePorts warns of the ports that a part opens to everyone, unless its live container has them open.
func JudgePorts(t *services.Findings, subject string, open []compose.OpenPort, live *docker.Container) {
	var others []string
	for _, port := range open {
		isSame := func(p docker.Port) bool {
			hasItsNumber := p.Public != 0 && (port.Public == 0 || port.Public == int(p.Public))
			return int(p.Private) == port.Number && hasItsNumber && compose.IsOpenAddress(p.IP)
		}
		switch {
		case live != nil && slices.ContainsFunc(live.Ports, isSame):
		case port.Serves != "":
			t.AddOnce("exposure/port", actions.Warn, subject, "%s", describePort(port))
		case live == nil || live.State == docker.Running: // a stopped container shows no ports
			others = append(others, strconv.Itoa(cmp.Or(port.Public, port.Number)))
		}
	}

	if others != nil {
		t.AddOnce("exposure/other-port", actions.Warn, subject, "opens port %s to everyone who can reach the server; if that is not intended, %s", fleet.Fold(others), howToClose)
	}
}

// IsBehindProxy reports whether a part's port is published for the service's proxy, in place of what its file says.
func IsBehindProxy(s fleet.Service, part string, port int) bool {
	isWebPort := part == s.Compose.Service && s.Traffic != nil && (!s.InPlace || port == s.Ports.Container)
	return isWebPort || slices.ContainsFunc(s.Routes, func(r fleet.FurtherRoute) bool { return r.Part == part && r.Port == port })
}

// DescribePorts names the ports of databases and consoles that a service's Compose file opens to everyone.
func DescribePorts(ctx context.Context, s fleet.Service) (texts []string) {
	for _, part := range services.ReadParts(ctx, s) {
		for _, port := range part.OpenPorts {
			if port.Serves != "" && !IsBehindProxy(s, part.Name, port.Number) {
				texts = append(texts, part.Name+" "+describePort(port))
			}
		}
	}
	return texts
}

const howToClose = "remove it from ports:, or bind it to 127.0.0.1 or a private address"

func describePort(port compose.OpenPort) string {
	return fmt.Sprintf("opens the %s port %d to everyone who can reach the server; %s", port.Serves, cmp.Or(port.Public, port.Number), howToClose)
}
