package proxies

import (
	"fmt"
	"strings"
	"testing"

	"ringside/backends/webserver"
)

// examinationOf tells the proxy by its language.
func examinationOf(text string) Examination {
	program := "haproxy"
	switch {
	case strings.Contains(text, "reverse_proxy"):
		program = "caddy"
	case strings.Contains(text, "ProxyPass"):
		program = "httpd"
	case strings.Contains(text, ";"):
		program = "nginx"
	}
	return Examination{config: configuration(text), passes: webserver.PassesIn(program, text)}
}

func TestWhichServersNeedAnUpstream(t *testing.T) {
	x := examinationOf(`upstream pool { server shop:80; }
server { server_name shop.test www.shop.test; location / { proxy_pass http://pool; } }
server{ server_name wiki.test; location / { fastcgi_pass wiki:9000; } }`)
	for host, want := range map[string]string{"shop": "[shop.test www.shop.test]", "wiki": "[wiki.test]", "db": "[]"} {
		if got := fmt.Sprint(x.sitesPassingTo([]string{host})); got != want {
			t.Errorf("%s: got %s, want %s", host, got, want)
		}
	}
}

func TestWhichPortAProxyUses(t *testing.T) {
	for config, want := range map[string]int{
		"proxy_pass http://app/;":                                  80,
		"proxy_pass https://app;":                                  443,
		"proxy_pass http://app:8080/;":                             8080,
		"proxy_pass http://my-app:8080/;":                          0,
		"upstream pool { server app weight=2; }":                   80,
		"upstream app { server app:8080; } proxy_pass http://app;": 8080,
		"server app app:8080 check":                                8080,
		"reverse_proxy /api/* app":                                 80,
	} {
		for _, port := range []int{80, 443, 8080} {
			if got := examinationOf(config).passesToPort([]string{"", "app"}, port); got != (port == want) {
				t.Errorf("%s: got %v for port %d, want only %d", config, got, port, want)
			}
		}
	}
}

func TestWhichUpstreamsServeNoFrontPage(t *testing.T) {
	for config, want := range map[string]bool{
		"location / { proxy_pass http://app; }":                                                     false,
		"location /api/ { proxy_pass http://app; } location / { proxy_pass http://front; }":         true,
		"location /ws { proxy_pass http://app; } location / { proxy_pass http://app; }":             false,
		"upstream pool { server app:80; } server { location ^~ /git { proxy_pass http://pool; } }":  true,
		"location /api/ { proxy_pass http://other; }":                                               false,
		"reverse_proxy /api/* app:80\nreverse_proxy front":                                          true,
		"location /a { proxy_pass http://app; } location / { set $to app; proxy_pass http://$to; }": false,
		"location /a { if ($x) { return 403; } proxy_pass http://app; }":                            true,
		"reverse_proxy /* app:80":                    false,
		"handle_path /api/* {\nreverse_proxy app\n}": true,
		`ProxyPass "/wiki" "http://app/"`:            true,
		`ProxyPass "/" "http://app/"`:                false,
	} {
		if got := examinationOf(config).passesOnlyPathsTo([]string{"app"}); got != want {
			t.Errorf("%s: got %v, want %v", config, got, want)
		}
	}
}
