package propose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

const haproxyConfig = "/etc/haproxy/haproxy.cfg"

const haproxyScript = `printf ringside:
grep -E '^[[:space:]]*stats[[:space:]]+socket' ` + haproxyConfig + ` 2>/dev/null; true`

// findAdminSocket returns the first Unix socket with admin rights among "stats socket" lines, or "".
func findAdminSocket(lines string) string {
	for line := range strings.Lines(lines) {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		level := slices.Index(words, "level")
		if isAdmin := level > 2 && level+1 < len(words) && words[level+1] == "admin"; !isAdmin {
			continue
		}
		if socket := strings.TrimPrefix(words[2], "unix@"); strings.HasPrefix(socket, "/") {
			return sanitize.Line(socket)
		}
	}
	return ""
}

func (s *Site) haproxySocket() string {
	return cmp.Or(s.Servers[0].AdminSocket, "/run/haproxy-admin.sock")
}

func (s *Site) haproxyAdditions() []Addition {
	var backends text
	for _, c := range fleet.Colours {
		backends.line("backend %s_%s\n  mode http\n  option httpchk", s.Name, c)
		backends.line("  http-check send meth GET uri %s ver HTTP/1.1 hdr Host %s", s.Health, s.Domain)
		backends.line("  http-check expect status 200-399,401,403") // a page may want a login
		for i, address := range s.Upstreams(fleet.Publish{Blue: s.Blue, Green: s.Green}.Port(c)) {
			backends.line("  server %s %s check inter 1s", s.Servers[i].Name, address)
		}
	}

	list := []Addition{{s.proxyFile(), "a new file", fmt.Sprintf("%s %s_blue\n", s.Domain, s.Name)}}
	if server := s.Servers[0]; server.AdminSocket == "" {
		line := "  stats socket " + s.haproxySocket() + " mode 660 level admin"
		if server.SSH.User != "" {
			line += " user " + server.SSH.User
		}
		list = append(list, Addition{haproxyConfig, "under global", line + "\n"})
	}

	liveBackend := fmt.Sprintf("  use_backend %%[str(%s),map(%s)]", s.Domain, s.proxyFile())
	forDomain := fmt.Sprintf("%s if { req.hdr(host),field(1,:),lower -m str %s }\n", liveBackend, s.Domain)
	list = append(list, Addition{haproxyConfig, "in your frontend, in place of any use_backend for this site", forDomain})
	if s.adopts {
		where := fmt.Sprintf("after all use_backend rules, only if default_backend leads to port %d", s.Blue)
		list = append(list, Addition{haproxyConfig, where, liveBackend + "\n"})
	}
	return append(list, Addition{haproxyConfig, "at the end", backends.String()})
}
