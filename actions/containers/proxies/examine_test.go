package proxies

import (
	"fmt"
	"testing"
)

func TestWhichServersNeedAnUpstream(t *testing.T) {
	const config configuration = `upstream pool { server shop:80; }
server { server_name shop.test www.shop.test; location / { proxy_pass http://pool; } }
server{ server_name wiki.test; location / { fastcgi_pass wiki:9000; } }`
	for host, want := range map[string]string{"shop": "[shop.test www.shop.test]", "wiki": "[wiki.test]", "db": "[]"} {
		if got := fmt.Sprint(config.serversPassingTo([]string{host})); got != want {
			t.Errorf("%s: got %s, want %s", host, got, want)
		}
	}
}

func TestWhichPortAProxyUses(t *testing.T) {
	for config, want := range map[configuration]int{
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
			if got := config.passesToPort([]string{"", "app"}, port); got != (port == want) {
				t.Errorf("%s: got %v for port %d, want only %d", config, got, port, want)
			}
		}
	}
}

func TestWhichUpstreamsServeNoFrontPage(t *testing.T) {
	for config, want := range map[configuration]bool{
		"location / { proxy_pass http://app; }":                                                    false,
		"location /api/ { proxy_pass http://app; } location / { proxy_pass http://front; }":        true,
		"location /ws { proxy_pass http://app; } location / { proxy_pass http://app; }":            false,
		"upstream pool { server app:80; } server { location ^~ /git { proxy_pass http://pool; } }": true,
		"location /api/ { proxy_pass http://other; }":                                              false,
		"reverse_proxy /api/* app:80\nreverse_proxy front":                                         true,
		"reverse_proxy /* app:80":                                                                  false,
		"handle_path /api/* {\nreverse_proxy app\n}":                                               true,
		`ProxyPass "/wiki" "http://app/"`:                                                          true,
		`ProxyPass "/" "http://app/"`:                                                              false,
	} {
		if got := config.passesOnlyPathsTo([]string{"app"}); got != want {
			t.Errorf("%s: got %v, want %v", config, got, want)
		}
	}
}
