package propose

import (
	"strings"

	"ringside/backends/ssh/survey"
)

// noteReadiness says what the servers lack. Only the first one needs open ports.
func (s *Site) noteReadiness() {
	for i, server := range s.Servers {
		for _, gap := range server.Ready.Gaps() {
			isAboutPorts := gap.Key == survey.GapPorts || gap.Key == survey.GapPortsUnknown
			if gap.Key != survey.GapBootUnknown && (i == 0 || !isAboutPorts) {
				s.note("%s: %s", server.Name, gap.Text)
			}
		}
	}

	first := s.Servers[0]
	if s.NewProxy && strings.HasPrefix(first.Ready.Engine, "rootless") {
		s.note("%s: Traefik needs the host's network and ports 80 and 443, which %s usually lacks; if so, install nginx or Caddy there, and run init again", first.Name, first.Ready.Engine)
	}
	if s.Proxy == "nginx" && first.Ready.ConfinesProxies {
		s.note("%s: %s", first.Name, survey.ConfinedProxy)
	}
}

// readOnlyMount returns the options of a mount that Traefik must be able to read.
func (s Server) readOnlyMount() string {
	if s.Ready.SELinux {
		return ":ro,z"
	}
	return ":ro"
}
