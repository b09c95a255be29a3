package identity

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// address is one way to reach a target, or one of its IDs.
type address struct {
	kind string // "bmc", "ssh", "engine"…; different kinds never match
	host string // name or IP address; empty if not needed
	rest string // port, path, ID
	part string // the part referred to; empty for the whole

	login *fleet.SSH // set if ssh_config decides what host means
}

// addressesByKind defines what identifies each kind of target. Targets of unlisted kinds, and
// targets missing from the fleet, are identified by name.
var addressesByKind = map[string]func(*actions.Env, fleet.Target) []address{
	fleet.KindHost:      hostAddresses,
	fleet.KindEngine:    engineAddresses,
	fleet.KindContainer: containerAddresses,
	fleet.KindImage:     storedAddresses,
	fleet.KindVolume:    storedAddresses,
	fleet.KindSite:      siteAddresses,
	fleet.KindRack:      siteAddresses,
	fleet.KindService:   serviceAddresses,
	fleet.KindRegistry:  func(e *actions.Env, t fleet.Target) []address { return registryAddresses(e, t.Name) },
	fleet.KindTag: func(e *actions.Env, t fleet.Target) []address {
		return nestedIn(registryAddresses(e, t.Scope), "tag", t.Name)
	},
	fleet.KindSync:    syncAddresses,
	fleet.KindCluster: clusterAddresses,
}

func configuredAddresses(env *actions.Env, t fleet.Target) []address {
	if find := addressesByKind[t.Kind]; find != nil && env.Fleet != nil {
		return find(env, t)
	}
	return nil
}

func addressesOf(env *actions.Env, t fleet.Target) []address {
	if out := configuredAddresses(env, t); len(out) > 0 {
		return out
	}
	return []address{{kind: t.Kind, rest: t.Key()}}
}

// canonicalHost returns the canonical form of a host name or IP address.
func canonicalHost(host string) string {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().String()
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// formatPort formats a port number. It returns "" for a default port.
func formatPort(n int, usual ...int) string {
	if n == 0 || slices.Contains(usual, n) {
		return ""
	}
	return strconv.Itoa(n)
}

func hostAddresses(env *actions.Env, t fleet.Target) (out []address) {
	h, _ := env.Fleet.Host(t.Name)
	if b := h.BMC; b != nil {
		// One BMC serves both IPMI and Redfish, on different ports.
		out = append(out, address{kind: "bmc", host: b.Address, rest: formatPort(b.Port, 623, 443, 80), part: b.System})
	}
	if s := h.SSH; s != nil {
		a := address{kind: "ssh", host: s.Address, rest: formatPort(s.Port, 22), login: s}
		gateway := slices.ContainsFunc(env.Fleet.Hosts, func(o fleet.Host) bool {
			return o.SSH != nil && o.SSH.Address == s.Address && o.SSH.Port == s.Port && o.SSH.User != s.User
		})
		if gateway { // a gateway serves several hosts and selects one by user name
			a.rest += " " + s.User
		}
		out = append(out, a)
	}
	for _, ip := range h.IPs {
		out = append(out, address{kind: "ssh", host: ip})
	}
	return out
}

// engineAddresses returns an engine's address and, once the engine has reported it, its ID.
func engineAddresses(env *actions.Env, t fleet.Target) (out []address) {
	id := t.ID
	if id == "" && env.State != nil {
		// The stores use this package, so it must not import Docker's client.
		if facts, _ := watch.Get[interface{ Identity() string }](env.State(), fleet.EngineSource(t.Name)); facts != nil {
			id = facts.Identity()
		}
	}
	if id != "" {
		out = append(out, address{kind: "engine", rest: id})
	}
	e, ok := env.Fleet.Engine(t.Name)
	if !ok {
		return out
	}
	u, err := engineURL(env, e)
	if err != nil {
		return out
	}
	path := u.Path
	if u.Scheme == "ssh" {
		path = cmp.Or(e.Socket, "/run/docker.sock")
	}
	return append(out, address{kind: "engine", host: u.Hostname(), rest: u.Port() + canonicalPath(path), login: engineLogin(e, u)})
}

// engineLogin returns the SSH login of the engine at u, or nil if it has none.
func engineLogin(e fleet.Engine, u *url.URL) *fleet.SSH {
	switch {
	case u.Scheme != "ssh":
		return nil
	case e.Login != nil:
		return e.Login.SSH
	}
	port, _ := strconv.Atoi(u.Port())
	return &fleet.SSH{Address: u.Hostname(), User: u.User.Username(), Port: port}
}

func engineURL(env *actions.Env, e fleet.Engine) (*url.URL, error) {
	if env.EngineAddress != nil {
		return url.Parse(env.EngineAddress(e))
	}
	return url.Parse(e.Address)
}

// canonicalPath normalizes a file path: /var/run is the same as /run.
func canonicalPath(path string) string {
	if rest, ok := strings.CutPrefix(path, "/var/run/"); ok {
		return "/run/" + rest
	}
	return path
}

// engineHost returns the host named in an engine's address.
func engineHost(env *actions.Env, e fleet.Engine) []address {
	u, err := engineURL(env, e)
	if err != nil || u.Hostname() == "" {
		return nil
	}
	if ip, err := netip.ParseAddr(u.Hostname()); u.Scheme == "tcp" && (err == nil && ip.IsLoopback() || u.Hostname() == "localhost") {
		return nil // usually a tunnel
	}
	p := 0
	if u.Scheme == "ssh" {
		p, _ = strconv.Atoi(u.Port())
	}
	return []address{{kind: "ssh", host: u.Hostname(), rest: formatPort(p, 22), login: engineLogin(e, u)}}
}

func containerAddresses(env *actions.Env, t fleet.Target) []address {
	if t.ID != "" {
		return []address{{kind: "container", rest: t.ID}}
	}
	return nestedIn(engineAddresses(env, fleet.Target{Name: t.Scope}), "container", t.Name)
}

// storedAddresses identifies an image or a volume.
func storedAddresses(env *actions.Env, t fleet.Target) []address {
	return nestedIn(engineAddresses(env, fleet.Target{Name: t.Scope}), t.Kind, t.Name)
}

// carrierAddresses returns the addresses of a target's engine and host.
func carrierAddresses(env *actions.Env, t fleet.Target) (out []address) {
	if env.Fleet == nil {
		return nil
	}
	engine := t.Scope
	switch t.Kind {
	case fleet.KindEngine:
		engine = t.Name
	case fleet.KindContainer, fleet.KindImage, fleet.KindVolume:
		out = engineAddresses(env, fleet.Target{Name: engine})
	default:
		return nil
	}
	e, _ := env.Fleet.Engine(engine)
	return append(append(out, engineHost(env, e)...), hostAddresses(env, fleet.Target{Name: e.Host})...)
}

// nestedIn identifies a resource by its name and its parent's addresses.
func nestedIn(in []address, kind, name string) (out []address) {
	for _, a := range in {
		out = append(out, address{kind: kind, host: a.host, rest: a.rest + "\x00" + name, login: a.login})
	}
	return out
}

// siteAddresses returns the addresses of all hosts and engines in a site or rack.
func siteAddresses(env *actions.Env, t fleet.Target) (out []address) {
	in := func(site, rack string) bool {
		return t.Kind == fleet.KindSite && site == t.Name || t.Kind == fleet.KindRack && site == t.Scope && rack == t.Name
	}
	for _, h := range env.Fleet.Hosts {
		if in(h.Site, h.Rack) {
			out = append(out, hostAddresses(env, fleet.Target{Name: h.Name})...)
		}
	}
	for _, e := range env.Fleet.Engines {
		h, _ := env.Fleet.Host(e.Host)
		if in(e.Site, h.Rack) {
			out = append(out, engineAddresses(env, fleet.Target{Name: e.Name})...)
		}
	}
	return out
}

// serviceAddresses identifies a service by the proxy settings that a swap changes.
func serviceAddresses(env *actions.Env, t fleet.Target) (out []address) {
	s, _ := env.Fleet.Service(t.Name)
	for _, x := range s.Traffic {
		switch {
		case x.HAProxy != nil:
			out = append(out, parseAddress("service", x.HAProxy.Socket, x.HAProxy.Map, x.HAProxy.Key))
		case x.Caddy != nil:
			out = append(out, parseAddress("service", x.Caddy.Admin, x.Caddy.ID))
		case x.Nginx != nil:
			out = append(out, parseAddress("service", x.Nginx.Include, x.Nginx.Upstream))
		case x.Traefik != nil:
			out = append(out, parseAddress("service", x.Traefik.File, x.Traefik.Service, x.Traefik.Router))
		}
		if h, _ := env.Fleet.Host(x.SSH); h.SSH != nil {
			out[len(out)-1].host = h.SSH.Address
			out[len(out)-1].login = h.SSH
		}
	}
	return out
}

// parseAddress reads a path, host:port or URL.
func parseAddress(kind, text string, more ...string) address {
	rest := strings.Join(more, "\x00")
	if u, err := url.Parse(text); err == nil && u.Host != "" {
		return address{kind: kind, host: u.Hostname(), rest: u.Port() + u.Path + "\x00" + rest}
	}
	if host, port, err := net.SplitHostPort(text); err == nil && !strings.HasPrefix(text, "/") {
		return address{kind: kind, host: host, rest: port + "\x00" + rest}
	}
	return address{kind: kind, rest: canonicalPath(text) + "\x00" + rest}
}

// registryAddresses returns a registry's names. Several registries can share an IP address, so
// only their names distinguish them.
func registryAddresses(env *actions.Env, name string) (out []address) {
	r, ok := env.Fleet.Registry(name)
	if !ok {
		return nil
	}
	for _, a := range append([]string{r.Address}, r.Names...) {
		out = append(out, address{kind: "registry", rest: strings.TrimSuffix(strings.ToLower(a), ":443")})
	}
	return out
}

func syncAddresses(env *actions.Env, t fleet.Target) (out []address) {
	s, _ := env.Fleet.Sync(t.Name)
	for _, from := range registryAddresses(env, s.From) {
		what := strings.Join(append([]string{from.rest}, append(s.Repositories, s.Tags...)...), "\x00")
		out = append(out, nestedIn(registryAddresses(env, s.To), "sync", what)...)
	}
	return out
}

func clusterAddresses(env *actions.Env, t fleet.Target) (out []address) {
	for _, c := range env.Fleet.Clusters {
		if c.Name != t.Name {
			continue
		}
		for _, p := range c.Proxies {
			out = append(out, parseAddress("cluster", strings.TrimSuffix(p, "/")))
		}
	}
	return out
}
