package endpoint

import (
	"cmp"
	"fmt"
	"strings"
)

// Recipe is the configuration that adds a missing feature to one kind of server.
type Recipe struct {
	Server string   `json:"server"`
	Lines  []string `json:"lines"`
}

// servers lists the kinds of server that have recipes, in cookbook order.
var servers = [...]string{"HAProxy", "nginx", "Caddy"}

// cookbook holds one recipe for each entry in servers. PORT is a placeholder for the
// endpoint's port. A line that starts with "6 " is only for endpoints that have an IPv6
// address.
type cookbook [len(servers)]string

// Caddy offers all of these features unless its configuration restricts them. Binding both
// 0.0.0.0 and [::] does not help: Caddy 2.6 then fails to start.
const (
	caddyProtocols = "# 2.6 or later: remove \"protocols\" from the global servers block"
	caddyBind      = "# remove \"bind\" and \"default_bind\", or add your IPv6 address"
)

var (
	forHTTP2 = cookbook{"bind :PORT ssl crt CERT alpn h2,http/1.1\n6 bind [::]:PORT v6only ssl crt CERT alpn h2,http/1.1",
		"http2 on;  # before 1.25.1: add http2 to each listen line", caddyProtocols}
	forHTTP3 = cookbook{
		"bind quic4@:PORT ssl crt CERT alpn h3  # 2.6+, built with QUIC\n6 bind quic6@:PORT v6only ssl crt CERT alpn h3\nhttp-response set-header alt-svc 'h3=\":PORT\"; ma=86400'",
		"listen PORT quic reuseport;  # 1.25+, built with http_v3_module\n6 listen [::]:PORT quic reuseport;\nadd_header Alt-Svc 'h3=\":PORT\"; ma=86400';",
		caddyProtocols}
	forHTTP3OnIPv6 = cookbook{"bind quic6@:PORT v6only ssl crt CERT alpn h3", "listen [::]:PORT quic reuseport;", caddyBind}
	forTLS13       = cookbook{"ssl-default-bind-options ssl-min-ver TLSv1.2  # no ssl-max-ver", "ssl_protocols TLSv1.2 TLSv1.3;", "# remove \"protocols\" from the site's tls block"}
	forIPv6        = cookbook{"bind [::]:PORT v6only ssl crt CERT alpn h2,http/1.1", "listen [::]:PORT ssl;  # before 1.25.1: ssl http2", caddyBind}
)

// recipes returns the recipe for the endpoint's server, or all recipes if the server is
// unknown. HAProxy forwards the Server header of its backends, so "nginx" in that header is
// only a hint, and the HAProxy recipe is included too.
func (r *Report) recipes(store cookbook) (out []Recipe) {
	if r.plain { // all recipes are for TLS
		return nil
	}

	header, six := "", false
	for a, l := range r.Legs() {
		header, six = cmp.Or(header, l.server), six || a.At.Addr().Is6() && a.Translated != "NAT64"
	}
	hinted := strings.HasPrefix(header, "nginx") || strings.HasPrefix(header, "caddy")
	for i, name := range servers {
		kind := strings.ToLower(name)
		if r.server == kind || r.server == "" && (!hinted || kind == "haproxy" || strings.HasPrefix(header, kind)) {
			recipe := Recipe{Server: name}
			for _, line := range strings.Split(strings.ReplaceAll(store[i], "PORT", fmt.Sprint(r.Port)), "\n") {
				if line, only := strings.CutPrefix(line, "6 "); six || !only {
					recipe.Lines = append(recipe.Lines, line)
				}
			}
			out = append(out, recipe)
		}
	}
	return out
}
