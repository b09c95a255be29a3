package exposure

import (
	"context"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// JudgePorts warns of the database ports that a part opens to everyone, unless its live container has them open.
func JudgePorts(t *services.Findings, subject string, open []int, live *docker.Container) {
	for _, port := range open {
		isSame := func(p docker.Port) bool {
			return int(p.Private) == port && p.Public != 0 && compose.IsOpenAddress(p.IP)
		}
		if live == nil || !slices.ContainsFunc(live.Ports, isSame) {
			t.AddOnce("exposure/port", actions.Warn, subject, "%s", describePort(port))
		}
	}
}

// DescribePorts names the database ports that a service's Compose file opens to everyone.
func DescribePorts(ctx context.Context, s fleet.Service) (texts []string) {
	for _, part := range services.ReadParts(ctx, s) {
		for _, port := range part.OpenDatabasePorts {
			texts = append(texts, part.Name+" "+describePort(port))
		}
	}
	return texts
}

func describePort(port int) string {
	return fmt.Sprintf("opens the database port %d to everyone who can reach the server; remove it from ports:, or bind it to 127.0.0.1 or a private address", port)
}
