package propose

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// ownTraefik is how the service fits into a Traefik that the user has set up.
type ownTraefik struct {
	file   string // on the host
	shared bool   // that file has other sites too
	tls    string // the router's value, if it needs one
	unsure bool   // it may need one that cannot be seen
	static []Addition
	apply  string // how the static additions take effect
}

// traefikDir is the usual directory of the file provider.
const traefikDir = "/etc/traefik/dynamic"

const traefikStatic = `api: {insecure: true}
metrics: {prometheus: {}}
providers:
  file: {directory: ` + traefikDir + `}
`

const traefikLocalAPI = `entryPoints:
  traefik: {address: "127.0.0.1:%d"}
`

// traefikSettings is a container's static configuration. Traefik takes all of it from one source: a
// file, or else its flags, or else its variables.
type traefikSettings struct {
	values  map[string]string // by the flag's name, in lower case; empty if a file has them
	fromEnv bool
	file    string // on the host, if it is known
}

var traefikStaticFile = regexp.MustCompile(`^(/etc/traefik)?/traefik\.(ya?ml|toml)$`)

func readTraefikSettings(server Server) traefikSettings {
	flags, variables := map[string]string{}, map[string]string{}
	last := ""
	for _, arg := range slices.Concat(server.Proxy.Entrypoint, server.Proxy.Cmd) {
		if flag, ok := strings.CutPrefix(arg, "--"); ok {
			name, value, _ := strings.Cut(flag, "=")
			last = strings.ToLower(name)
			flags[last] = cmp.Or(value, "true")
		} else if last != "" {
			flags[last] = arg
		}
	}
	for _, v := range server.Proxy.Env {
		if name, ok := strings.CutPrefix(v.Name, "TRAEFIK_"); ok {
			variables[strings.ToLower(strings.ReplaceAll(name, "_", "."))] = v.Value
		}
	}

	if file := flags["configfile"]; file != "" {
		return traefikSettings{file: server.hostPath(file)}
	}
	for _, m := range server.Proxy.MountList {
		if traefikStaticFile.MatchString(m.Target) {
			return traefikSettings{file: m.Source}
		}
	}
	if len(flags) > 0 {
		return traefikSettings{values: flags}
	}
	return traefikSettings{values: variables, fromEnv: true}
}

// describeMissing returns the lines of a Compose file that add the settings which are not in force.
func (t traefikSettings) describeMissing(wanted map[string]string) string {
	var lines text
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		switch {
		case t.values[name] == wanted[name]:
		case t.fromEnv:
			lines.line("  - TRAEFIK_%s=%s", strings.ToUpper(strings.ReplaceAll(name, ".", "_")), wanted[name])
		default:
			lines.line("  - --%s=%s", name, wanted[name])
		}
	}

	switch {
	case lines.Len() == 0:
		return ""
	case t.fromEnv:
		return "environment:\n" + lines.String()
	}
	return "command:\n" + lines.String()
}

// useOwnTraefik finds out what the user's Traefik lacks.
func (s *Site) useOwnTraefik() {
	first, own := s.Servers[0], &s.traefik
	if first.Proxy == nil {
		own.file, own.apply = path.Join(traefikDir, s.Name+".yaml"), ", and restart traefik"
		own.static = []Addition{{"/etc/traefik/traefik.yaml", "where they are missing", fmt.Sprintf(traefikLocalAPI, s.API) + traefikStatic}}
		s.chooseTraefikTLS(nil)
		return
	}

	has := readTraefikSettings(first)
	wanted := map[string]string{"api.insecure": "true", "metrics.prometheus": "true"}
	lines := s.reachTraefikAPI(has.values, wanted) + s.placeTraefikFile(has.values, wanted)
	s.chooseTraefikTLS(has.values)

	if len(has.values) > 0 {
		lines = has.describeMissing(wanted) + lines
	} else {
		static := traefikStatic
		if wanted[traefikAPIAddress] != "" {
			static = fmt.Sprintf(traefikLocalAPI, s.API) + static
		}
		own.static = []Addition{{cmp.Or(has.file, "Traefik's static configuration"), "where they are missing", static}}
		s.note("if Traefik has a file provider already, keep it: put %s.yaml in its directory, and correct file: under traffic:", s.Name)
	}
	if lines != "" {
		own.static = append(own.static, Addition{"the Compose file of " + first.Proxy.Name, "in Traefik's service, in addition to its current settings", lines})
	}
	if own.static != nil {
		own.apply = ", and recreate the container " + first.Proxy.Name
	}
}

const traefikAPIAddress = "entrypoints.traefik.address"

// reachTraefikAPI sets the host's port for the API, and returns the lines that publish it, if it needs any.
func (s *Site) reachTraefikAPI(has, wanted map[string]string) string {
	c, isOpen := s.Servers[0].Proxy, has["api.insecure"] == "true"
	host, port, err := net.SplitHostPort(has[traefikAPIAddress])
	if err == nil {
		s.API, _ = strconv.Atoi(port)
	}

	if slices.Contains(c.Networks, "host") {
		if !isOpen && host != "127.0.0.1" {
			s.API = s.findFreePorts(firstAPIPort, 1)
			wanted[traefikAPIAddress] = fmt.Sprint("127.0.0.1:", s.API)
		}
		return ""
	}

	if !isOpen {
		s.note("api.insecure lets the containers on Traefik's networks read its routes, with no password")
	}
	inside := s.API
	for _, p := range c.Ports {
		if int(p.Private) != inside || p.Public == 0 {
			continue
		}
		if !isOpen && !p.IP.IsLoopback() {
			s.note("publish Traefik's port %d on 127.0.0.1 only, or api.insecure shows its routes to everyone", p.Public)
		}
		if p.IP.IsLoopback() || p.IP.IsUnspecified() {
			s.API = int(p.Public)
			return ""
		}
	}
	s.API = s.findFreePorts(firstAPIPort, 1)
	return fmt.Sprintf("ports:\n  - 127.0.0.1:%d:%d\n", s.API, inside)
}

// placeTraefikFile chooses the service's file, and returns the lines that mount it, if it needs any.
func (s *Site) placeTraefikFile(has, wanted map[string]string) string {
	first, own := s.Servers[0], &s.traefik
	dir, single := has["providers.file.directory"], has["providers.file.filename"]
	if dir == "" && single != "" { // with a directory, Traefik would ignore that file
		own.file, own.shared = cmp.Or(first.hostPath(single), single), true
		return ""
	}

	dir = cmp.Or(dir, traefikDir)
	wanted["providers.file.directory"] = dir
	if onHost := first.hostPath(dir); onHost != "" {
		own.file = path.Join(onHost, s.Name+".yaml")
		return ""
	}

	onHost := path.Join(first.Home, traffic.RoutesDir)
	own.file = path.Join(onHost, s.Name+".yaml")
	if has["providers.file.directory"] != "" {
		s.note("the new mount hides what Traefik has in %s; first copy that to %s", dir, onHost)
	}
	return fmt.Sprintf("volumes:\n  - %s\n", quote(onHost+":"+path.Join("/", dir)+first.readOnlyMount()))
}

// chooseTraefikTLS gives the router the certificates that the other sites get. Without tls, it would
// not answer HTTPS.
func (s *Site) chooseTraefikTLS(has map[string]string) {
	if s.Scheme != "https" {
		return
	}

	resolver := findResolverInLabels(s.Servers[0].Containers)
	for name := range has {
		if strings.HasPrefix(name, "entrypoints.") && strings.HasSuffix(name, ".http.tls.certresolver") {
			return // a router inherits it
		}
	}
	if c := s.Servers[0].Proxy; c != nil && resolver == "" {
		if m := resolverFlag.FindStringSubmatch(strings.Join(c.Cmd, " ")); m != nil {
			resolver = m[1]
		}
	}

	if s.traefik.unsure = resolver == ""; !s.traefik.unsure {
		s.traefik.tls = "{certResolver: " + quote(resolver) + "}"
	}
}

var resolverFlag = regexp.MustCompile(`(?i)--certificatesresolvers\.([\w-]+)\.`)

func findResolverInLabels(containers []*docker.Container) string {
	for _, c := range containers {
		for _, name := range slices.Sorted(maps.Keys(c.Labels)) {
			if strings.HasPrefix(name, "traefik.http.routers.") && strings.HasSuffix(strings.ToLower(name), ".tls.certresolver") {
				return c.Labels[name]
			}
		}
	}
	return ""
}

func (s *Site) traefikAdditions(service fleet.Service) []Addition {
	own, place := s.traefik, "a new file"
	if own.shared {
		place = "merged with its current settings"
	}
	if own.unsure {
		place += "; give the router the tls: of your other sites"
	}

	routes := traffic.TraefikRoutes(*service.Traffic[0].Traefik, s.Domain, service.Gate)
	if own.tls != "" {
		routes = strings.Replace(routes, "\n  services:", "\n      tls: "+own.tls+"\n  services:", 1)
	}
	return append([]Addition{{own.file, place, s.keepGuards(routes)}}, own.static...)
}
