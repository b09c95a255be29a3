package deploy

import (
	"fmt"
	"slices"

	"ringside/actions/services"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// checkSiblings reports what works after "docker compose up", but not between the parts of a release.
func checkSiblings(f *facts) (findings services.Findings) {
	note := func(key string, risk compose.Risk, format string, args ...any) {
		findings.ComposeNotes(f.service, []compose.Note{{Key: key, Risk: risk, Text: fmt.Sprintf(format, args...)}})
	}
	for i, at := range f.onEngines {
		parts := append([]part{{fleet.Role{Name: f.service.Compose.Service}, at.web}}, at.roles...)
		for _, in := range parts {
			for _, name := range in.Twins {
				if len(f.service.Roles) > 0 && !f.service.FromCompose && !isDeployed(f.env.Fleet, f.service.Compose.File, name) {
					note("no-role", compose.Harmless, "%s has the same image but no role, so a deploy does not update it; to deploy it, add it to roles: in ringside.yaml", name)
				}
			}
			for _, name := range in.Addresses {
				switch role, isRole := f.service.Role(name); {
				case role.Kind == fleet.LongLived:
					if home := f.service.Places(role, f.colour)[0]; home != f.engines[i] {
						note("unreachable", compose.Noticeable, "%s on %s cannot reach the host %s: that name works only on %s; use the address of that engine", in.role.Name, f.engines[i], name, home)
					}
				case isRole || isWebRole(f.service, name):
					note("unreachable", compose.Noticeable, "%s cannot reach the host %s: each release gives its containers new names; use the proxy, or an alias such as %[2]s-${RINGSIDE_COLOUR}", in.role.Name, name)
				}
			}
		}
	}
	return findings
}

// isDeployed reports whether a service of the Compose file is a role of any service.
func isDeployed(f *fleet.Fleet, file, name string) bool {
	return slices.ContainsFunc(f.Services, func(s fleet.Service) bool {
		_, isRole := s.Role(name)
		return s.Compose.File == file && (isRole || isWebRole(s, name))
	})
}
