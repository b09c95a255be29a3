package answers

import (
	"context"
	"slices"
	"testing"
)

func TestUpstreamsAndLogs(t *testing.T) {
	for _, c := range []struct{ command, text, upstream, log string }{
		{"nginx", "http { access_log /srv/a.log main; upstream a { server 192.0.2.1:80; } } # server old:80;", "192.0.2.1", "/srv/a.log"},
		{"nginx", "http { access_log /dev/stdout; server { location / { fastcgi_pass [2001:db8::1]:9000; } } }", "2001:db8::1", "/var/log/nginx/access.log"},
		{"haproxy -f /x", "backend a\n server one App1:80 check\n #server two old:80", "app1", "/var/log/haproxy.log"},
		{"apache2", "ProxyPass / \"http://app1/\"\nCustomLog ${APACHE_LOG_DIR}/a.log combined", "app1", "/var/log/apache2/a.log"},
		{"caddy", "a.test {\n reverse_proxy app1:80 app2:80\n log {\n output file /srv/a.log\n }\n}", "app2", "/srv/a.log"},
	} {
		got, _ := serverWith(c.command, func(context.Context, string) ([]string, error) { return []string{c.text}, nil }).ReadSetup(t.Context())
		if !slices.Contains(got.Upstreams, c.upstream) || slices.Contains(got.Upstreams, "old") || slices.Index(got.Logs, c.log) != 0 {
			t.Errorf("%s: got %+v, want %s and %s", c.command, got, c.upstream, c.log)
		}
	}
}

func TestOnlyPortsThatGetHTTPAreLocalUpstreams(t *testing.T) {
	for _, c := range []struct{ command, text string }{
		{"nginx", "http { server { location /a { proxy_pass http://127.0.0.1:3000/; } location / { fastcgi_pass 127.0.0.1:9000; } } }"},
		{"nginx", "http { upstream app { server localhost:3000; } server { proxy_pass http://app; } } stream { server { proxy_pass 127.0.0.1:6379; } }"},
		{"nginx", "proxy_pass http://[::1]:3000; proxy_pass https://localhost:8443; proxy_pass http://other:80; # proxy_pass http://localhost:1;"},
		{"apache2", "ProxyPass / \"http://localhost:3000/\"\nProxyPass /j ajp://localhost:8009/"},
		{"caddy", "a.test {\n reverse_proxy /api/* :3000\n php_fastcgi localhost:9000\n}"},
		{"haproxy -f /x", "defaults\n mode http\nlisten db\n server a 127.0.0.1:5432\n mode tcp\nbackend b\n server a 127.0.0.1:3000 check\n server b :443 ssl"},
	} {
		got, _ := serverWith(c.command, func(context.Context, string) ([]string, error) { return []string{c.text}, nil }).ReadSetup(t.Context())
		if !slices.Equal(got.LocalPorts, []int{3000}) {
			t.Errorf("%s: got %v, want only 3000", c.text, got.LocalPorts)
		}
	}
}
