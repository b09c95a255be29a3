package webserver

import (
	"fmt"
	"strings"
	"testing"
)

func TestASiteHasOnlyItsOwnUpstreams(t *testing.T) {
	for _, c := range []struct {
		command, text string
		want          map[string]string // by the site's name, on port 80
	}{
		{"nginx -c /c", `stream { server { listen 5432; proxy_pass 127.0.0.1:6432; } }
			http {
				server { server_name shop.test; location / { proxy_pass http://Shop/; } location /api { uwsgi_pass 127.0.0.1:3031; } }
				server { server_name wiki.test; location / { proxy_pass http://127.0.0.1:3000; } }
				server { server_name static.test; }
				server { server_name _; location / { proxy_pass http://127.0.0.1:9; } }
				upstream shop { server web1:8000; }
			}`,
			map[string]string{"Shop.test": "web1:8000 127.0.0.1:3031", "wiki.test": "127.0.0.1:3000", "static.test": "", "other.test": ""}},
		{"nginx -c /c", `http { server { listen 80; location / { proxy_pass http://localhost:8000; } } }`,
			map[string]string{"any.test": "localhost:8000"}},
		{"apache2 -f /c", "Listen 80\n<Proxy balancer://b>\nBalancerMember http://web1:8000\n</Proxy>\n" +
			"<VirtualHost *:80>\nServerName shop.test\nProxyPass / balancer://b/\n</VirtualHost>\n" +
			"<VirtualHost *:80>\nServerName wiki.test\nProxyPass / http://127.0.0.1:3000/\n</VirtualHost>\n",
			map[string]string{"shop.test": "web1:8000", "wiki.test": "127.0.0.1:3000"}},
		{"caddy --config /c", "(other) {\nreverse_proxy :9\n}\nhttp://php.test {\nphp_fastcgi unix//run/php.sock\n}\n" +
			"http://shop.test {\nreverse_proxy {\nto :8000 :8001\n}\n}\nhttp://wiki.test {\nreverse_proxy :3000\n}\n",
			map[string]string{"shop.test": "localhost:8000 localhost:8001", "wiki.test": "localhost:3000", "php.test": ""}},
		{"caddy --config /c", "http://shop.test\nreverse_proxy :8000\n",
			map[string]string{"shop.test": "localhost:8000", "other.test": ""}},
		{"haproxy -f /c", "frontend web\nbind :80\nacl is_shop hdr(host) -i shop.test\nuse_backend shop if is_shop\n" +
			"use_backend wiki if { hdr(host) wiki.test }\nuse_backend wiki if !is_shop\ndefault_backend wiki\n" +
			"backend shop\nserver a 127.0.0.1:8000\nbackend wiki\nserver a 127.0.0.1:3000\n",
			map[string]string{"shop.test": "127.0.0.1:8000", "wiki.test": "127.0.0.1:3000", "other.test": ""}},
		{"haproxy -f /c", "frontend web\nbind :80\ndefault_backend shop\nbackend shop\nserver a web1:8000\nlisten db\nbind :5432\nserver a db1:5432\n",
			map[string]string{"any.test": "web1:8000"}},
	} {
		setup, err := serverWith(c.command, filesOf(map[string]string{"/c": c.text})).ReadSetup(t.Context())
		if err != nil {
			t.Fatal(err)
		}

		for name, want := range c.want {
			var found []string
			for _, m := range FindUpstreams(setup.Routes, name, 80) {
				found = append(found, fmt.Sprint(m.Host, ":", m.Port))
			}
			if got := strings.Join(found, " "); got != want {
				t.Errorf("%s, %s: got %q, want %q", c.command, name, got, want)
			}
		}
	}
}

func TestPassesFollowTheIncludesOfADump(t *testing.T) {
	const dump = `# configuration file /etc/nginx/nginx.conf:
# configuration file for a.test
http { server { include names; location /api/ { include snippets/[!_]*; } } include [[:alpha:]]dd; }

# configuration file /etc/nginx/names:
server_name a.test;

# configuration file /etc/nginx/snippets/app:
proxy_pass http://app:8000;

# configuration file /etc/nginx/odd:
server { server_name b.test; location / { proxy_pass http://other:81; } }
`
	var got []string
	for _, p := range PassesIn("nginx", dump) {
		got = append(got, fmt.Sprintln(p.Sites, p.Path, p.Host, p.Port))
	}
	if want := "[a.test] /api/ app 8000\n[b.test] / other 81\n"; strings.Join(got, "") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAPassInALocationsSnippetIsFoundOnAHost(t *testing.T) {
	setup, err := serverWith("nginx", filesOf(map[string]string{
		"/etc/nginx/nginx.conf":   "http { server { server_name a.test; location / { include snippets/app; } } }",
		"/etc/nginx/snippets/app": "proxy_pass http://127.0.0.1:8000;",
	})).ReadSetup(t.Context())
	if got := fmt.Sprint(setup.LocalPorts); got != "[8000]" || err != nil {
		t.Errorf("got the ports %s and %v, want 8000", got, err)
	}
}
