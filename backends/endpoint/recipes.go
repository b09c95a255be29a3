package endpoint

import (
	"cmp"
	"fmt"
	"strings"
)

// Recipe is the configuration that gives one kind of server what it lacks.
type Recipe struct {
	Server string   `json:"server"`
	Lines  []string `json:"lines"`
}

// servers lists the kinds of server that have recipes, in the order of a cookbook.
var servers = [...]string{"HAProxy", "nginx", "Caddy"}

// cookbook holds one recipe for each of servers. PORT stands for the endpoint's port.
type cookbook [len(servers)]string

var (
	forHTTP2 = cookbook{"bind :PORT ssl crt CERT alpn h2,http/1.1", "http2 on;  # before 1.25.1: listen PORT ssl http2;", "servers { protocols h1 h2 h3 }  # the default"}
	forHTTP3 = cookbook{
		"bind quic4@:PORT ssl crt CERT alpn h3  # 2.6+, built with QUIC\nhttp-response set-header alt-svc 'h3=\":PORT\"; ma=86400'",
		"listen PORT quic reuseport;  # 1.25 or later\nadd_header Alt-Svc 'h3=\":PORT\"; ma=86400';",
		"servers { protocols h1 h2 h3 }  # the default since 2.6"}
	forHTTP3OnIPv6 = cookbook{"bind quic6@:PORT ssl crt CERT alpn h3", "listen [::]:PORT quic reuseport;", "bind 0.0.0.0 [::]  # or remove bind"}
	forTLS13       = cookbook{"ssl-default-bind-options ssl-min-ver TLSv1.2  # no ssl-max-ver", "ssl_protocols TLSv1.2 TLSv1.3;", "tls { protocols tls1.2 tls1.3 }  # the default"}
	forIPv6        = cookbook{"bind [::]:PORT v6only ssl crt CERT alpn h2,http/1.1", "listen [::]:PORT ssl;", "bind 0.0.0.0 [::]  # or remove bind"}
)

// recipes returns the recipe for the endpoint's server, or all of them if it is unknown. The
// Server header of HAProxy's backends passes through it, so "nginx" there is only a hint, and
// HAProxy's recipe is kept.
func (r *Report) recipes(book cookbook) (out []Recipe) {
	header := ""
	for _, l := range r.Legs() {
		header = cmp.Or(header, l.server)
	}
	hinted := strings.HasPrefix(header, "nginx") || strings.HasPrefix(header, "caddy")
	for i, name := range servers {
		kind := strings.ToLower(name)
		if r.server == kind || r.server == "" && (!hinted || kind == "haproxy" || strings.HasPrefix(header, kind)) {
			out = append(out, Recipe{name, strings.Split(strings.ReplaceAll(book[i], "PORT", fmt.Sprint(r.Port)), "\n")})
		}
	}
	return out
}
