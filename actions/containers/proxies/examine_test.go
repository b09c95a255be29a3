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
