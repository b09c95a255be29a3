package actions

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/fleet"
)

// Keys identify a target independently of its configured name, by all of its addresses and
// its own IDs. Keys are hashes, so they do not reveal addresses. They are always sorted.
//
// A key that starts with "~" denotes part of a resource, such as one of the systems behind a
// BMC. Two different parts do not match, but a part matches the whole.
type Keys []string

// Meet reports whether k and other identify the same resource.
func (k Keys) Meet(other Keys) bool {
	if len(k) > len(other) {
		k, other = other, k
	}
	has := func(key string) bool { _, ok := slices.BinarySearch(other, key); return ok }
	return slices.ContainsFunc(k, func(key string) bool {
		whole, part := strings.CutPrefix(key, "~")
		return has(whole) || !part && has("~"+whole)
	})
}

// way is one address or ID of a target.
type way struct {
	kind string // "bmc", "ssh", "engine"…; different kinds never match
	host string // name or IP address; empty if not needed
	rest string // port, path, ID
	part string // the part referred to; empty for the whole
}

// waysTo defines what identifies each kind of target. Targets of unlisted kinds, and
// targets missing from the fleet, are identified by name.
var waysTo = map[string]func(*Env, fleet.Target) []way{
	fleet.KindHost:      hostWays,
	fleet.KindEngine:    engineWays,
	fleet.KindContainer: containerWays,
	fleet.KindImage:     storedWays,
	fleet.KindVolume:    storedWays,
	fleet.KindSite:      siteWays,
	fleet.KindRack:      siteWays,
	fleet.KindService:   serviceWays,
	fleet.KindRegistry:  func(e *Env, t fleet.Target) []way { return registryWays(e, t.Name) },
	fleet.KindTag:       func(e *Env, t fleet.Target) []way { return within(registryWays(e, t.Scope), "tag", t.Name) },
	fleet.KindSync:      syncWays,
	fleet.KindCluster:   clusterWays,
}

func found(env *Env, t fleet.Target) []way {
	if find := waysTo[t.Kind]; find != nil && env.Fleet != nil {
		return find(env, t)
	}
	return nil
}

func ways(env *Env, t fleet.Target) []way {
	if out := found(env, t); len(out) > 0 {
		return out
	}
	return []way{{kind: t.Kind, rest: t.Key()}}
}

// Identified reports whether the fleet identifies t by more than its name.
func Identified(env *Env, t fleet.Target) bool { return len(found(env, t)) > 0 }

// KeysOf returns the keys that identify the targets. It does no I/O: host names are resolved
// using the results of the last Resolve.
func KeysOf(env *Env, targets ...fleet.Target) Keys {
	var all []way
	for _, t := range targets {
		all = append(all, ways(env, t)...)
	}
	return keys(all)
}

// NamesOf returns keys for the targets' names. The bastions of a team agree on those, but may reach
// a target at different addresses.
func NamesOf(targets ...fleet.Target) Keys {
	var all []way
	for _, t := range targets {
		all = append(all, way{kind: "name", rest: t.Key()})
	}
	return keys(all)
}

// CarriersOf returns the keys of the engines and hosts that the targets run on.
func CarriersOf(env *Env, targets ...fleet.Target) Keys {
	var all []way
	for _, t := range targets {
		all = append(all, carriers(env, t)...)
	}
	return keys(all)
}

// Resolve looks up the host names in the targets' addresses, so that a name matches its IP
// address. It takes at most a second.
func Resolve(ctx context.Context, env *Env, targets ...fleet.Target) {
	var hosts []string
	for _, t := range targets {
		for _, w := range append(ways(env, t), carriers(env, t)...) {
			hosts = append(hosts, w.host)
		}
	}
	known.resolve(ctx, hosts)
}

func keys(all []way) Keys {
	var out Keys
	for _, w := range all {
		hosts := []string{""}
		if w.host != "" {
			hosts = append(known.addresses(w.host), plain(w.host))
		}
		for _, h := range hosts {
			whole := hash(w.kind, h, w.rest)
			if w.part == "" {
				out = append(out, whole)
			} else {
				out = append(out, "~"+whole, hash(w.kind, h, w.rest, w.part))
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func hash(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:16])
}

// plain returns the canonical form of a host name or IP address.
func plain(host string) string {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().String()
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// port formats a port number. It returns "" for a default port.
func port(n int, usual ...int) string {
	if n == 0 || slices.Contains(usual, n) {
		return ""
	}
	return strconv.Itoa(n)
}

func hostWays(env *Env, t fleet.Target) (out []way) {
	h, _ := env.Fleet.Host(t.Name)
	if b := h.BMC; b != nil {
		// One BMC serves both IPMI and Redfish, on different ports.
		out = append(out, way{"bmc", b.Address, port(b.Port, 623, 443, 80), b.System})
	}
	if s := h.SSH; s != nil {
		w := way{kind: "ssh", host: s.Address, rest: port(s.Port, 22)}
		gateway := slices.ContainsFunc(env.Fleet.Hosts, func(o fleet.Host) bool {
			return o.SSH != nil && o.SSH.Address == s.Address && o.SSH.Port == s.Port && o.SSH.User != s.User
		})
		if gateway { // a gateway serves several hosts and selects one by user name
			w.rest += " " + s.User
		}
		out = append(out, w)
	}
	for _, ip := range h.IPs {
		out = append(out, way{kind: "ssh", host: ip})
	}
	return out
}

// engineWays returns an engine's address and, once the engine has reported it, its ID.
func engineWays(env *Env, t fleet.Target) (out []way) {
	id := t.ID
	if env.State != nil {
		if e, _ := env.State().Entry("docker/" + t.Name); id == "" {
			if f, ok := e.Facts.(interface{ Identity() string }); ok {
				id = f.Identity()
			}
		}
	}
	if id != "" {
		out = append(out, way{kind: "engine", rest: id})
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
	return append(out, way{kind: "engine", host: u.Hostname(), rest: u.Port() + local(path)})
}

func engineURL(env *Env, e fleet.Engine) (*url.URL, error) {
	if env.EngineAddress != nil {
		return url.Parse(env.EngineAddress(e))
	}
	return url.Parse(e.Address)
}

// local normalizes a file path: /var/run is the same as /run.
func local(path string) string {
	if rest, ok := strings.CutPrefix(path, "/var/run/"); ok {
		return "/run/" + rest
	}
	return path
}

// engineHost returns the host named in an engine's address.
func engineHost(env *Env, e fleet.Engine) []way {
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
	return []way{{kind: "ssh", host: u.Hostname(), rest: port(p, 22)}}
}

func containerWays(env *Env, t fleet.Target) []way {
	if t.ID != "" {
		return []way{{kind: "container", rest: t.ID}}
	}
	return within(engineWays(env, fleet.Target{Name: t.Scope}), "container", t.Name)
}

// storedWays identifies an image or a volume.
func storedWays(env *Env, t fleet.Target) []way {
	return within(engineWays(env, fleet.Target{Name: t.Scope}), t.Kind, t.Name)
}

// carriers returns the addresses of a target's engine and host.
func carriers(env *Env, t fleet.Target) (out []way) {
	if env.Fleet == nil {
		return nil
	}
	engine := t.Scope
	switch t.Kind {
	case fleet.KindEngine:
		engine = t.Name
	case fleet.KindContainer, fleet.KindImage, fleet.KindVolume:
		out = engineWays(env, fleet.Target{Name: engine})
	default:
		return nil
	}
	e, _ := env.Fleet.Engine(engine)
	return append(append(out, engineHost(env, e)...), hostWays(env, fleet.Target{Name: e.Host})...)
}

// within identifies a resource by its name and its parent's addresses.
func within(in []way, kind, name string) (out []way) {
	for _, w := range in {
		out = append(out, way{kind: kind, host: w.host, rest: w.rest + "\x00" + name})
	}
	return out
}

// siteWays returns the addresses of all hosts and engines in a site or rack.
func siteWays(env *Env, t fleet.Target) (out []way) {
	in := func(site, rack string) bool {
		return t.Kind == fleet.KindSite && site == t.Name || t.Kind == fleet.KindRack && site == t.Scope && rack == t.Name
	}
	for _, h := range env.Fleet.Hosts {
		if in(h.Site, h.Rack) {
			out = append(out, hostWays(env, fleet.Target{Name: h.Name})...)
		}
	}
	for _, e := range env.Fleet.Engines {
		h, _ := env.Fleet.Host(e.Host)
		if in(e.Site, h.Rack) {
			out = append(out, engineWays(env, fleet.Target{Name: e.Name})...)
		}
	}
	return out
}

// serviceWays identifies a service by the proxy settings that a swap changes.
func serviceWays(env *Env, t fleet.Target) (out []way) {
	s, _ := env.Fleet.Service(t.Name)
	for _, x := range s.Traffic {
		switch {
		case x.HAProxy != nil:
			out = append(out, at("service", x.HAProxy.Socket, x.HAProxy.Map, x.HAProxy.Key))
		case x.Caddy != nil:
			out = append(out, at("service", x.Caddy.Admin, x.Caddy.ID))
		case x.Nginx != nil:
			out = append(out, at("service", x.Nginx.Include, x.Nginx.Upstream))
		case x.Traefik != nil:
			out = append(out, at("service", x.Traefik.File, x.Traefik.Service, x.Traefik.Router))
		}
		if h, _ := env.Fleet.Host(x.SSH); h.SSH != nil {
			out[len(out)-1].host = h.SSH.Address
		}
	}
	return out
}

// at converts an address, which may be a path, host:port or URL, to a way.
func at(kind, address string, more ...string) way {
	rest := strings.Join(more, "\x00")
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		return way{kind: kind, host: u.Hostname(), rest: u.Port() + u.Path + "\x00" + rest}
	}
	if host, port, err := net.SplitHostPort(address); err == nil && !strings.HasPrefix(address, "/") {
		return way{kind: kind, host: host, rest: port + "\x00" + rest}
	}
	return way{kind: kind, rest: local(address) + "\x00" + rest}
}

// registryWays returns a registry's names. Several registries can share an IP address, so
// only their names distinguish them.
func registryWays(env *Env, name string) (out []way) {
	r, ok := env.Fleet.Registry(name)
	if !ok {
		return nil
	}
	for _, a := range append([]string{r.Address}, r.Names...) {
		out = append(out, way{kind: "registry", rest: strings.TrimSuffix(strings.ToLower(a), ":443")})
	}
	return out
}

func syncWays(env *Env, t fleet.Target) (out []way) {
	s, _ := env.Fleet.Sync(t.Name)
	for _, from := range registryWays(env, s.From) {
		what := strings.Join(append([]string{from.rest}, append(s.Repositories, s.Tags...)...), "\x00")
		out = append(out, within(registryWays(env, s.To), "sync", what)...)
	}
	return out
}

func clusterWays(env *Env, t fleet.Target) (out []way) {
	for _, c := range env.Fleet.Clusters {
		if c.Name != t.Name {
			continue
		}
		for _, p := range c.Proxies {
			out = append(out, at("cluster", strings.TrimSuffix(p, "/")))
		}
	}
	return out
}
