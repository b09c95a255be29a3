package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
)

// Service defaults.
const (
	defaultVerify = 30 * time.Second
	defaultDrain  = 30 * time.Second
	defaultHold   = 30 * time.Minute

	// PreviewHeader routes a request to a given colour, regardless of which one is live.
	PreviewHeader = "X-Ops-Preview"
	// ColourHeader is the response header that a proxy uses to identify which colour
	// responded. It holds the colour's name, backend or server address.
	ColourHeader = "X-Ringside-Colour"
	nginxPID     = "/run/nginx.pid"
)

// maxSpan caps every duration in a service, so that no plan step waits for weeks.
const maxSpan = 30 * 24 * time.Hour

// taken records the names, ports and switches of the services decoded so far.
type taken struct {
	names    map[string]Position
	ports    map[string]string // maps "engine ip:port" to the service using it
	switches map[string]string // maps a proxy switch to the service using it
}

// service decodes one entry of the services list.
func (d *decoder) service(v *value, t *taken) {
	s := Service{Name: v.str("name"), Where: v.at,
		Verify: d.span(v, "verify", defaultVerify), Drain: d.span(v, "drain", defaultDrain), Hold: d.span(v, "hold", defaultHold), AutoRetire: v.true("auto_retire")}
	if first, twice := t.names[s.Name]; twice && s.Name != "" {
		d.add(v.get("name").at, "", "service %q is already defined on %s", s.Name, d.line(first))
	} else {
		t.names[s.Name] = v.at
	}
	v = d.machines(v, &s)
	s.Image = v.str("image")
	s.Engines = v.get("engines").texts()
	s.FromCompose = v.str("release") == "compose"
	s.Shares = v.get("shares").texts()
	d.upkeep(v, &s)
	engines := d.serviceEngines(v, &s)
	d.colours(v.get("colours"), &s)
	d.images(v.get("images"), &s, engines)
	if c := v.get("compose"); c != nil {
		s.Compose.Service = cmp.Or(c.str("service"), s.Name)
		s.Compose.Project = c.str("project")
		s.Compose.EnvFiles = d.envFiles(c.get("env_files"))
		d.composePaths(c, &s.Compose)
	}
	d.ports(v.get("ports"), &s, t)
	for _, p := range v.get("traffic").list() {
		if p != nil {
			d.traffic(p, &s, t)
		}
	}
	d.gate(v.get("gate"), &s)
	d.strategy(v, &s)
	d.routing(v, &s)
	d.roles(v, &s)
	d.canary(v.get("canary"), &s)
	d.backups(v.get("backups"), &s)
	d.fleet.Services = append(d.fleet.Services, s)
}

// serviceEngines validates a service's engines and derives its environment from them.
func (d *decoder) serviceEngines(v *value, s *Service) (found []Engine) {
	names := map[string]bool{}
	environments := map[string]bool{}
	for _, item := range v.get("engines").list() {
		if item == nil {
			continue
		}
		e, ok := d.fleet.Engine(item.text)
		switch {
		case names[item.text]:
			d.add(item.at, "", "engine %q is listed twice", item.text)
		case !ok:
			d.none(item.at, `engines are defined under "engines:"`, "engine", item.text, engineNames(d.fleet))
		default:
			found = append(found, e)
			environments[EnvironmentNames(e.Environment)[0]] = true
		}
		names[item.text] = true
	}
	s.Environment = d.environment(v)
	s.inheritsEnvironment = s.Environment == "" && slices.ContainsFunc(found, func(e Engine) bool { return e.Login != nil })
	switch {
	case s.Environment != "":
	case len(environments) > 1:
		d.add(v.get("engines").at, "choose one with environment:", "the engines of this service are in several environments: %s",
			strings.Join(slices.Sorted(maps.Keys(environments)), ", "))
	case len(found) > 0:
		s.Environment = found[0].Environment
	}
	return found
}

// colours decodes which engines each colour runs on.
func (d *decoder) colours(v *value, s *Service) {
	if v == nil || v.get("blue") == nil || v.get("green") == nil {
		return
	}
	s.Colours = map[Colour][]string{}
	for _, c := range Colours {
		own := v.get(string(c))
		for _, e := range own.texts() {
			if !slices.Contains(s.Engines, e) {
				d.add(own.at, `add it to the service's "engines:"`, "%q is not an engine of this service", e)
			}
		}
		s.Colours[c] = slices.DeleteFunc(slices.Clone(s.Engines), func(e string) bool { return !slices.Contains(own.texts(), e) })
	}
	for _, e := range s.Engines {
		if !slices.Contains(s.Colours[Blue], e) && !slices.Contains(s.Colours[Green], e) {
			d.add(v.at, `assign it to a colour, or remove it from "engines:"`, "no colour runs on engine %q", e)
		}
	}
}

func engineNames(f *Fleet) func(func(string) bool) {
	return func(yield func(string) bool) {
		for _, e := range f.Engines {
			if !yield(e.Name) {
				return
			}
		}
	}
}

func (d *decoder) images(v *value, s *Service, engines []Engine) {
	if v == nil || len(v.keys) == 0 {
		return
	}
	s.Images = map[string]string{}
	for i, k := range v.keys {
		if !slices.ContainsFunc(engines, func(e Engine) bool { return e.Name == k.name || e.Site == k.name }) {
			d.add(k.at, "", "%q is neither an engine of this service nor the site of one", k.name)
		}
		if v.items[i] != nil {
			s.Images[k.name] = v.items[i].text
		}
	}
}

func (d *decoder) envFiles(v *value) map[string]string {
	if v == nil || len(v.keys) == 0 {
		return nil
	}

	files := map[string]string{}
	for i, k := range v.keys {
		if v.items[i] != nil {
			files[d.path(k.name)] = d.path(v.items[i].text)
		}
	}
	return files
}

func (d *decoder) ports(v *value, s *Service, t *taken) {
	if v == nil {
		return
	}
	s.Ports = Ports{Container: v.number("container"), Count: v.number("count"), Publish: d.publish(v)}
	if own := v.get("engines"); own != nil && len(own.keys) > 0 {
		s.Ports.Engines = map[string]Publish{}
		for i, k := range own.keys {
			if !slices.Contains(s.Engines, k.name) {
				d.add(k.at, "", "%q is not an engine of this service", k.name)
			} else if own.items[i] != nil {
				s.Ports.Engines[k.name] = d.publish(own.items[i])
			}
		}
	}
	for _, c := range Colours {
		for _, e := range s.EnginesOf(c) {
			for n := range s.Ports.Replicas() {
				p := s.Ports.On(e).Nth(n + 1)
				at := e + " " + p.Address(c)
				if other, twice := t.ports[at]; twice && s.Ports.On(e).Port(c) > 0 {
					d.add(v.at, "each colour needs its own host port", "%s on %s is already used by %s", p.Address(c), e, other)
					return
				}
				if p.Port(c) > 65535 {
					d.add(v.at, "", "with count %d, %s needs ports above 65535", s.Ports.Count, c)
					return
				}
				t.ports[at] = s.Name + " " + string(c)
			}
		}
	}
}

func (d *decoder) publish(v *value) Publish {
	p := Publish{IP: cmp.Or(v.str("ip"), "127.0.0.1"), Blue: v.number("blue"), Green: v.number("green")}
	if _, err := netip.ParseAddr(p.IP); err != nil {
		d.add(v.get("ip").at, "", "ip must be an IP address")
	}
	return p
}

// command decodes a list of arguments or a shell command string.
func command(v *value) []string {
	if v != nil && v.text != "" {
		return []string{"sh", "-c", v.text}
	}
	return v.texts()
}

// span decodes a duration, or returns the given default if it is not set.
func (d *decoder) span(v *value, name string, otherwise time.Duration) time.Duration {
	w := v.get(name)
	if w == nil {
		return otherwise
	}
	t, err := human.ParseSpan(w.text)
	if err != nil || t > maxSpan {
		d.add(w.at, "", "%s must be at most %d days", name, int(maxSpan.Hours()/24))
	}
	return t
}

// traffic decodes one of a service's proxies.
func (d *decoder) traffic(v *value, s *Service, t *taken) {
	p := Traffic{SSH: v.str("ssh"), URL: v.str("url"), Host: v.str("host"), Preview: cmp.Or(v.str("preview"), PreviewHeader), Where: v.at}
	if ca := v.str("ca"); ca != "" {
		p.CA = d.path(ca)
	}
	path := func(v *value) string { return d.path(v.text) }
	if p.SSH != "" {
		path = d.remotePath
		if i, ok := d.hosts[p.SSH]; !ok && !d.gaps || ok && d.fleet.Hosts[i].SSH == nil {
			d.add(v.get("ssh").at, `declare it under "hosts:", with "ssh:"`, "there is no host %q with an SSH address", p.SSH)
		}
	}
	var key string // identifies the switch, which no two services may share
	var kind *value
	switch {
	case v.get("haproxy") != nil:
		kind = v.get("haproxy")
		p.HAProxy, key = d.haproxy(kind, path)
		p.Host = cmp.Or(p.Host, p.HAProxy.Key)
	case v.get("caddy") != nil:
		kind = v.get("caddy")
		p.Caddy = &Caddy{Admin: kind.str("admin"), ID: kind.str("id"), Canary: kind.str("canary"), Blue: kind.get("blue").texts(), Green: kind.get("green").texts()}
		for name, to := range map[string]*string{"file": &p.Caddy.File, "log": &p.Caddy.Log} {
			if kind.str(name) != "" {
				*to = path(kind.get(name))
			}
		}
		key = p.Caddy.Admin + " " + p.Caddy.ID
		if !strings.HasPrefix(p.Caddy.Admin, "/") {
			d.httpURL(kind.get("admin"))
		}
	case v.get("nginx") != nil:
		kind = v.get("nginx")
		p.Nginx, key = d.nginx(kind, path)
	case v.get("traefik") != nil:
		kind = v.get("traefik")
		p.Traefik, key = d.traefik(kind, path)
		if s.Machines == nil {
			d.deriveServers(kind, s, p.Traefik)
		}
		if p.Traefik.Create && slices.Contains([]string{p.SSH, p.URL, p.Traefik.API, p.Traefik.Service}, "") {
			d.add(kind.get("create").at, "", `"create" needs "api" and "service", and the proxy's "ssh" and "url"`)
		}
	default:
		return // already reported
	}
	d.slots(v, s, &p, path)
	d.httpURL(v.get("url"))
	p.Name = cmp.Or(v.str("name"), p.Kind())
	if slices.ContainsFunc(s.Traffic, func(o Traffic) bool { return o.Name == p.Name }) {
		d.add(v.at, "give each proxy a unique name, such as name: edge-1", "two proxies of this service are named %q", p.Name)
	}
	key = p.SSH + " " + key
	if other, twice := t.switches[key]; twice {
		d.add(v.at, "", "service %q already uses this proxy entry: swapping one service would also swap the other", other)
	}
	t.switches[key] = s.Name
	d.apart(kind)
	s.Traffic = append(s.Traffic, p)
}

// apart rejects blue and green settings that overlap.
func (d *decoder) apart(v *value) {
	blue, green := v.get("blue"), v.get("green")
	if blue == nil || green == nil {
		return
	}
	list := func(v *value) []string {
		if v.text != "" {
			return []string{v.text}
		}
		return v.texts()
	}
	for _, b := range list(blue) {
		if slices.Contains(list(green), b) {
			d.add(green.at, "", "blue and green are both %q: a swap would change nothing", b)
			return
		}
	}
}

func (d *decoder) haproxy(v *value, path func(*value) string) (*HAProxy, string) {
	h := &HAProxy{Socket: v.str("socket"), Map: v.str("map"), Key: v.str("key"), Canary: v.str("canary"), Blue: v.str("blue"), Green: v.str("green")}
	switch file := v.str("file"); {
	case file != "":
		h.File = path(v.get("file"))
	case filepath.IsAbs(h.Map), strings.HasPrefix(h.Map, "/"):
		h.File = h.Map
	}
	if strings.Contains(h.Socket, "/") {
		h.Socket = path(v.get("socket"))
	} else if u, err := url.Parse("tcp://" + h.Socket); v.get("socket") != nil && (err != nil || u.Port() == "" || checkHostPort(u) != nil) {
		d.add(v.get("socket").at, "", "socket must be a path or host:port")
	}
	return h, h.Socket + " " + h.Map + " " + h.Key
}

func (d *decoder) nginx(v *value, path func(*value) string) (*Nginx, string) {
	n := &Nginx{Upstream: v.str("upstream"), Tells: v.str("tells"), Canary: strings.TrimPrefix(v.str("canary"), "$"), Reload: command(v.get("reload")), PID: nginxPID,
		Blue: v.get("blue").texts(), Green: v.get("green").texts()}
	for name, to := range map[string]*string{"include": &n.Include, "config": &n.Config, "pid": &n.PID, "log": &n.Log} {
		if p := v.str(name); p != "" {
			*to = path(v.get(name))
		}
	}
	return n, n.Include + " " + n.Upstream
}

func (d *decoder) traefik(v *value, path func(*value) string) (*Traefik, string) {
	t := &Traefik{API: v.str("api"), Metrics: v.str("metrics"), Service: v.str("service"), Router: v.str("router"),
		Blue: v.get("blue").texts(), Green: v.get("green").texts()}
	if file := v.str("file"); file != "" {
		t.File = path(v.get("file"))
	}
	if file := v.str("compose"); file != "" {
		t.Compose = d.path(file)
	}
	t.Create = v.true("create")
	if file := v.str("dynamic"); file != "" {
		t.Dynamic = d.path(file)
		if !t.Create {
			d.add(v.get("dynamic").at, "with your own Traefik, put that file in its directory yourself", `"dynamic" needs "create: true"`)
		}
	}
	d.httpURL(v.get("api"))
	d.httpURL(v.get("metrics"))
	d.weighted(v.get("canary"), t, path)
	if t.Router != "" && (len(t.Blue) > 1 || len(t.Green) > 1) {
		d.add(v.get("router").at, "", "a router takes one service per colour")
	}
	return t, t.File + " " + t.Service + t.Router
}

// deriveServers fills in the addresses that follow from a service's engines and ports.
func (d *decoder) deriveServers(v *value, s *Service, t *Traefik) {
	switch {
	case len(t.Blue) > 0 && len(t.Green) > 0:
		return
	case len(t.Blue)+len(t.Green) > 0, t.Router != "":
		d.add(v.at, "", `traefik needs both "blue" and "green"`)
		return
	}

	for c, urls := range map[Colour]*[]string{Blue: &t.Blue, Green: &t.Green} {
		for _, engine := range s.EnginesOf(c) {
			for n := range s.Ports.Replicas() {
				*urls = append(*urls, "http://"+s.Ports.On(engine).Nth(n+1).Address(c))
			}
		}
	}

	all := slices.Sorted(slices.Values(slices.Concat(t.Blue, t.Green)))
	if count := len(all); len(slices.Compact(all)) < count {
		d.add(v.at, "give each engine its own address under ports: engines: {NAME: {ip: ADDRESS, blue: PORT, green: PORT}}", "Traefik would reach two engines at the same address")
	}
}

// httpURL validates the URL of an API or a service.
func (d *decoder) httpURL(v *value) {
	if v == nil {
		return
	}
	u, err := url.Parse(v.text)
	var why string
	switch {
	case hasPassword(v.text):
		why = "secrets do not belong in this file"
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		why = "it must be http://host:port or https://host:port"
	case u.RawQuery != "" || u.Fragment != "" || u.User != nil:
		why = "it must not have a user, query or fragment"
	default:
		if err := checkHostAddress(u.Hostname()); err != nil {
			why = fmt.Sprint(err)
		}
	}
	if why != "" {
		d.add(v.at, "", "bad URL: %s", why)
	}
}

// upkeep decodes what matters between a service's deploys: assets, images, logs and errors.
func (d *decoder) upkeep(v *value, s *Service) {
	s.KeepImages = v.number("keep_images")
	s.LogLimit = v.number("log_limit_mb")
	s.ErrorLimit = ErrorLimit(v.number("max_error_percent"))

	if dir := v.str("assets"); dir != "" {
		if s.Assets = path.Clean(dir); !path.IsAbs(dir) || s.Assets == "/" {
			d.add(v.get("assets").at, "", "assets must be the full path of a directory in the image, such as /app/public/assets")
		}
	}
}
