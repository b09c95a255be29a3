package endpoint

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpproxy"
	"golang.org/x/net/idna"

	"ringside/backends/base/ownfile"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// Target is an endpoint and the settings for probing it.
type Target struct {
	fleet.Endpoint
	Server string // "haproxy", "nginx" or "caddy", if known

	// Via is a host name and port to resolve instead of those in the URL, for a proxy that is
	// addressed by its own name.
	Via    string
	Header http.Header   // extra request headers
	Tells  string        // a response header that names the colour, if fleet.ColourHeader is missing
	Limit  time.Duration // time limit for each request; default Timeout, or else usualLimit and usualPatience
	// Dial, if set, is used to open TCP connections. HTTP/3 cannot be measured through it.
	Dial func(context.Context) (net.Conn, error)
	// Skip, if set, selects the legs that should not be measured.
	Skip func(netip.AddrPort, Protocol) bool

	// IsFurther marks a service's home page, and its other host names than its own. A swap does not compare those.
	IsFurther bool
	// SharesServer is set if the gate's page is monitored on the same server, and so reports its name and its TLS.
	SharesServer bool

	// HasWorkedForOthers, if set, reports whether a colleague's report has had a key among its Worked.
	HasWorkedForOthers func(ctx context.Context, key string) bool

	Behind      *Backing         // nil if no service is known to be behind it
	OwnRequests *sitecheck.Tally // counts the probes that a proxy takes for users; may be nil

	isAutomatic bool        // the configuration does not list it
	isGuarded   bool        // by the configuration, a middleware may keep this machine out
	isWatched   bool        // its probes repeat, so none may add to what a rate limit has refused
	serviceCA   string      // the service's ca:, which adds to the system's authorities for as long as CA is the same
	proxied     bool        // HTTPS_PROXY applies to it
	memory      string      // the file that says that it has answered well, or ""
	gate        *fleet.Gate // whose statuses it must have, or nil
}

// usualLimit keeps a whole probe under 4 s when packets are dropped.
const usualLimit = 3 * time.Second

// usualPatience is how long a request may take once the server has completed the handshake.
const usualPatience = 10 * time.Second

// proxied reports whether other programs on this machine would reach a URL through a proxy.
func proxied(text string) bool {
	u, err := url.Parse(text)
	if err == nil {
		u, err = httpproxy.FromEnvironment().ProxyFunc()(u)
	}
	return err == nil && u != nil
}

// Of returns a fleet's endpoints: first those in its configuration, then the https URL of
// each proxy whose service has no endpoint of its own, and then the services' further host names.
func Of(f *fleet.Fleet) (out []Target) {
	if f == nil {
		return nil
	}
	named := map[string]bool{}
	for _, e := range fleet.Endpoints.Of(f) {
		t := Target{Endpoint: e, proxied: proxied(e.URL)}
		t.CA = f.Resolve(e.CA)
		if s, ok := f.Service(e.Service); ok && len(s.Traffic) > 0 && !e.Passthrough {
			t.Server = kindOf(s.Traffic[0])
		}
		t.attachHomePage(f)
		out, named[e.Name] = append(out, t), true
	}
	configured := len(out)
	for _, s := range f.Services {
		if slices.ContainsFunc(out, func(t Target) bool { return t.Service == s.Name && !t.IsFurther }) {
			continue
		}
		if own := s.OwnProxy.URL; strings.HasPrefix(own, "https:") || isForUsers(own) {
			t := Target{Endpoint: fleet.Endpoint{Name: s.Name, Environment: s.Environment, Service: s.Name, URL: own + s.Gate.Path}, proxied: proxied(own)}
			if asksLikeGate(s.Gate) {
				t.gate = &s.Gate
			}
			out = append(out, t)
		}
		for _, x := range s.Traffic {
			u, port, err := fleet.ParseEndpointURL(strings.TrimSuffix(x.URL, "/") + s.Gate.Path)
			if err != nil || u.Scheme != "https" {
				continue
			}
			t := Target{Endpoint: fleet.Endpoint{Name: s.Name, Environment: s.Environment, Service: s.Name, CA: x.CA}, Server: kindOf(x), serviceCA: x.CA, isGuarded: s.Routing.Middlewares != nil}
			if asksLikeGate(s.Gate) {
				t.gate = &s.Gate
			}
			if len(s.Traffic) > 1 || named[t.Name] {
				t.Name += "/" + x.Name
			}
			if x.Host != "" && x.Host != u.Host && x.Host != u.Hostname() {
				t.Via = net.JoinHostPort(u.Hostname(), fmt.Sprint(port))
			}
			u.Host = cmp.Or(x.Host, u.Host)
			if t.Via == "" && u.Port() == "" && port != 443 {
				t.Via = net.JoinHostPort(u.Hostname(), fmt.Sprint(port))
			}
			t.URL, t.proxied = u.String(), proxied(u.String())
			out = append(out, t)
		}
	}
	for _, s := range f.Services {
		out = append(out, listFurtherHosts(s, out)...)
	}
	for i := configured; i < len(out); i++ {
		out[i].isAutomatic = true
	}
	for i, home := range out[:configured] {
		isGatesPage := func(t Target) bool {
			return t.Service == home.Service && t.URL != home.URL && strings.HasPrefix(t.URL, home.URL)
		}
		isPlain := home.Addresses == nil && home.Nameserver == "" && home.CA == home.serviceCA
		out[i].SharesServer = home.IsFurther && isPlain && slices.ContainsFunc(out[configured:], isGatesPage)
	}
	return out
}

// attachHomePage gives an endpoint that names no service the only one whose "/" it is, and that service's ca.
func (t *Target) attachHomePage(f *fleet.Fleet) {
	if t.Service != "" {
		return
	}
	isHomeOf := func(site string) bool { return t.URL == strings.TrimSuffix(site, "/")+"/" }

	var owners []string
	var proxy fleet.Traffic
	for _, s := range f.Services {
		at := slices.IndexFunc(s.Traffic, func(x fleet.Traffic) bool { return x.Host == "" && isHomeOf(x.URL) })
		if at >= 0 {
			proxy = s.Traffic[at]
		}
		if at >= 0 || isHomeOf(s.OwnProxy.URL) {
			owners = append(owners, s.Name)
		}
	}
	if len(owners) != 1 {
		return
	}

	t.Service = owners[0]
	t.IsFurther = true
	t.Server = kindOf(proxy)
	if t.CA == "" {
		t.CA = proxy.CA
		t.serviceCA = proxy.CA
	}
}

// listFurtherHosts returns an endpoint for each name, redirect and route's host that has none yet.
func listFurtherHosts(s fleet.Service, known []Target) (further []Target) {
	at := slices.IndexFunc(s.Traffic, func(x fleet.Traffic) bool { return x.Traefik != nil && x.Traefik.Create })
	if at < 0 {
		return nil
	}
	site, _, err := fleet.ParseEndpointURL(s.Traffic[at].URL)
	if err != nil || site.Scheme != "https" {
		return nil
	}

	for _, host := range s.FurtherHosts() {
		isKnown := func(t Target) bool { u, err := url.Parse(t.URL); return err == nil && u.Hostname() == host }
		if slices.ContainsFunc(known, isKnown) {
			continue
		}

		page := s.Gate.Path
		isGuarded := s.Routing.Middlewares != nil
		route := slices.IndexFunc(s.Routes, func(r fleet.FurtherRoute) bool { return r.Host == host })
		if route >= 0 && !slices.Contains(s.Routing.Names, host) {
			page = cmp.Or(s.Routes[route].Path, "/")
			isGuarded = isGuarded || len(s.Routing.OfRoutes[s.Routes[route].String()]) > 0
		}

		address := "https://" + strings.TrimSuffix(net.JoinHostPort(host, site.Port()), ":") + page
		e := fleet.Endpoint{Name: s.Name + "/" + host, Environment: s.Environment, Service: s.Name, URL: address, CA: s.Traffic[at].CA}
		further = append(further, Target{Endpoint: e, IsFurther: true, serviceCA: e.CA, isGuarded: isGuarded, proxied: proxied(address)})
	}
	return further
}

func kindOf(x fleet.Traffic) string {
	switch {
	case x.HAProxy != nil:
		return "haproxy"
	case x.Nginx != nil:
		return "nginx"
	case x.Caddy != nil:
		return "caddy"
	}
	return ""
}

// Parse returns the target that a user typed: the name of a target in known, a URL or a
// host name. A suffix such as @203.0.113.10:8443 selects one address.
func Parse(text string, known []Target) (Target, error) {
	what, address := text, ""
	if i := strings.LastIndexByte(text, '@'); i > 0 {
		if _, err := fleet.ParseAddress(text[i+1:], 443); err == nil {
			what, address = text[:i], text[i+1:]
		}
	}
	var t Target
	if i := slices.IndexFunc(known, func(t Target) bool { return t.Name == what }); i >= 0 {
		t = known[i]
	} else {
		if t.URL = what; !strings.Contains(what, "://") {
			t.URL = "https://" + what
		}
		u, _, err := fleet.ParseEndpointURL(t.URL)
		if err != nil {
			return t, err
		}
		t.Name, t.proxied = sanitize.Line(u.Host+strings.TrimSuffix(u.Path, "/")), proxied(t.URL)
	}
	if address != "" {
		t.Name, t.Addresses = t.Name+"@"+address, []string{address}
	}
	return t, nil
}

// Pinned returns a target that probes exactly the addresses in r, regardless of later DNS
// changes.
func (t Target) Pinned(r *Report) Target {
	t.Addresses = nil
	for _, a := range r.Addresses {
		t.Addresses = append(t.Addresses, a.At.String())
	}
	return t
}

// ShownURL returns the URL without the secrets that its query may hold.
func (t Target) ShownURL() string { return sanitize.Line(redact.Text(t.URL)) }

// Source returns the name of the endpoint's source.
func (t Target) Source() string { return fleet.KindEndpoint + "/" + t.Name }

// Subject returns the target that identifies the endpoint in problems and holds.
func (t Target) Subject() fleet.Target {
	return fleet.Target{Kind: fleet.KindEndpoint, Name: t.Name, Site: t.Site, Environment: t.Environment}
}

// NeedsProxy reports whether this machine is set up to reach the endpoint through a proxy, which no probe uses.
func (t Target) NeedsProxy() bool { return t.proxied }

// Interval returns how often the endpoint is probed.
func (t Target) Interval() time.Duration { return max(time.Second, cmp.Or(t.Every, 5*time.Minute)) }

// prober is a target that has been parsed and is ready to use.
type prober struct {
	Target
	url   *url.URL
	port  uint16
	roots *x509.CertPool

	patience time.Duration // for a whole request; Limit is for the steps up to the handshake
}

// isPlain reports whether the URL has no TLS. Browsers then use only HTTP/1.1.
func (p *prober) isPlain() bool { return p.url.Scheme == "http" }

// newProber is no method, so that the packages that use a Target do not compile quic-go's generic types again.
func newProber(t Target) (p *prober, err error) {
	p = &prober{Target: t}
	p.Limit, p.patience = cmp.Or(t.Limit, t.Timeout, usualLimit), cmp.Or(t.Limit, t.Timeout, max(usualPatience, 2*t.SlowAfter))
	if p.url, p.port, err = fleet.ParseEndpointURL(t.URL); err != nil {
		return nil, err
	}
	// DNS and certificates use only the ASCII form: bücher.example is xn--bcher-kva.example.
	if host, err := idna.Lookup.ToASCII(p.url.Hostname()); err == nil {
		p.url.Host = host + strings.TrimPrefix(p.url.Host, p.url.Hostname())
	}
	if t.CA == "" {
		_, _ = x509.SystemCertPool() // load it now, so that it does not skew the first handshake's timing
		return p, nil
	}
	read := ownfile.ReadCA
	if t.CA == t.serviceCA {
		read = sitecheck.ReadAuthorities
	}
	roots, err := read(t.CA)
	if err != nil {
		return nil, err
	}
	p.roots = roots
	return p, nil
}

// isForUsers reports whether a URL means the same on this machine as on its server.
func isForUsers(text string) bool {
	u, _, err := fleet.ParseEndpointURL(text)
	return err == nil && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback()
}
