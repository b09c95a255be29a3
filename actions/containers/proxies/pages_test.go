package proxies

import (
	"fmt"
	"testing"

	"ringside/backends/docker"
)

func TestPagesAreAskedAsTheProxyWould(t *testing.T) {
	for config, want := range map[string]string{
		"server { server_name a.test b.test; location /api/ { proxy_pass http://web:81; } }":              "[{a.test 81 /api/}]",
		"server {\n location /api/\n {\n proxy_pass http://web/v1/; } }":                                  "[{ 80 /v1/}]",
		"upstream pool { server web:82 weight=2; } server { location / { proxy_pass http://pool; } }":     "[{ 82 /}]",
		"location = /hook { proxy_pass http://web; } location / { proxy_pass http://other; }":             "[]",
		"location /a { rewrite ^/a(.*) /$1 break; proxy_pass http://web; }":                               "[{ 80 /}]",
		"location ~ ^/a/ { proxy_pass http://web; }":                                                      "[{ 80 /}]",
		"stream { server { proxy_pass web:3306; } }":                                                      "[]",
		"location / { fastcgi_pass web:9000; proxy_pass https://web; }":                                   "[]",
		"a.test {\n handle_path /api/* {\n reverse_proxy web:81\n }\n reverse_proxy /b/* web\n}":          "[{a.test 81 /} {a.test 80 /b/}]",
		"ServerName a.test\nProxyPass \"/x\" \"http://web:81/y\"":                                         "[{a.test 81 /y}]",
		"defaults\n log global\n mode http\nbackend b\n server one web:81 check":                          "[{ 81 /}]",
		"{\n email a@b\n}\na.test, b.test {\n reverse_proxy web:81 {\n header_up X {host}\n }\n}":         "[{a.test 81 /}]",
		"a.test {\n reverse_proxy web:9000 {\n transport fastcgi\n }\n}":                                  "[]",
		"<VirtualHost *:80>\nservername a.test\nProxyPass / \\\n http://web/\n</VirtualHost>":             "[{a.test 80 /}]",
		"defaults\n mode http\nbackend b\n server-template s 3 web:81":                                    "[{ 81 /}]",
		"defaults\n mode http\nbackend b\n default-server send-proxy-v2\n server one web:81":              "[]",
		"defaults\n mode http\nbackend b\n mode tcp\n server one web:81":                                  "[]",
		"defaults\n mode http\nbackend b\n server one web:81\nlisten db\n mode tcp\n server one web:3306": "[{ 81 /}]",
		"listen stats\n mode http\nlisten db\n server one web:3306":                                       "[]",
	} {
		if got := fmt.Sprint(examinationOf(config).findPages([]string{"web"})); got != want {
			t.Errorf("%s: got %s, want %s", config, got, want)
		}
	}

	for protocol, want := range map[string]string{"http": "[{a.test 81 /api}]", "tcp": "[]"} {
		c := &docker.Container{Labels: map[string]string{
			"traefik." + protocol + ".routers.a.rule":                      "Host(`a.test`) && PathPrefix(`/api`)",
			"traefik." + protocol + ".services.a.loadbalancer.server.port": "81",
		}}
		if got := fmt.Sprint(PagesOf(c, nil)); got != want {
			t.Errorf("Traefik over %s: got %s, want %s", protocol, got, want)
		}
	}
}
