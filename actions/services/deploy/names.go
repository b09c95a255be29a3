package deploy

import (
	"context"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// SharedNames adds a finding for each way in which the idle colour would be reached under the
// same name as the live one, past the proxy and the gate. neighbours are the containers on its engines.
func SharedNames(ctx context.Context, t *services.Findings, s fleet.Service, neighbours []*docker.Container) {
	if s.Headless() || s.InPlace {
		return
	}
	for _, engine := range s.Engines {
		blue, err := Describe(ctx, s, engine, fleet.Blue)
		green, also := Describe(ctx, s, engine, fleet.Green)
		if err != nil || also != nil {
			return // the caller reports a file that cannot be read
		}
		before := len(*t)
		compareAliases(t, s.Name, blue, green)
		if by := findDiscoveryLabel(blue, green); by != "" && mayReadLabels(s, neighbours) {
			t.Add("network/discovery", actions.Warn, s.Name, "a proxy that discovers containers would send users to the idle colour too: both colours have the same %s; "+
				"remove the router's labels, but keep those that define its middlewares, and route in the proxy's own configuration", by)
		}
		if len(*t) > before {
			return // one fix covers all engines
		}
	}
}

func compareAliases(t *services.Findings, subject string, blue, green docker.Spec) {
	const untested = "other containers would reach the idle colour, even if it fails its gate"
	for _, network := range blue.NetworkNames() {
		if green.Networks[network] == nil {
			continue
		}
		for _, alias := range blue.Networks[network].Aliases {
			if slices.Contains(green.Networks[network].Aliases, alias) {
				t.Add("network/alias", actions.Block, subject, "%s: both colours have the alias %q on %s; remove it and send them through the proxy, or write %[2]s-${RINGSIDE_COLOUR}", untested, alias, network)
			}
		}
	}
}

// ownHostname returns a hostname for a colour if it would have the same as the other, or else "".
// Docker's DNS answers for a container's hostname too, except on its built-in networks.
func ownHostname(spec, other docker.Spec, c fleet.Colour) string {
	name := spec.Config.Hostname
	network := spec.Host.NetworkMode
	isShared := name != "" && name == other.Config.Hostname
	isInDNS := network != "" && network.IsUserDefined()
	if !isShared || !isInDNS {
		return ""
	}
	host, _, _ := strings.Cut(name, ".")
	return host + "-" + string(c) + name[len(host):]
}

// findDiscoveryLabel returns a label or variable that both colours share, and by which Traefik,
// caddy-docker-proxy or nginx-proxy would route to them. It returns "" if there is none.
func findDiscoveryLabel(blue, green docker.Spec) string {
	var found []string
	for name, value := range blue.Config.Labels {
		traefik := strings.HasPrefix(name, "traefik.") && strings.HasSuffix(name, ".rule") && blue.Config.Labels["traefik.enable"] != "false"
		if (traefik || strings.TrimRight(name, "_0123456789") == "caddy") && green.Config.Labels[name] == value {
			found = append(found, "label "+name)
		}
	}

	for _, v := range blue.Config.Env {
		if strings.HasPrefix(v, "VIRTUAL_HOST=") && slices.Contains(green.Config.Env, v) {
			found = append(found, "variable VIRTUAL_HOST")
		}
	}
	if len(found) == 0 {
		return ""
	}
	return slices.Min(found)
}
