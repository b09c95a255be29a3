package deploy

import (
	"path/filepath"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/actions/services"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

func TestDomainMustBeInDNS(t *testing.T) {
	const missing = "shop..example" // the resolver says "no such host" without asking a server
	for _, c := range []struct {
		host   string
		create bool
		want   string
	}{
		{missing, true, "is not in DNS, so it can get no certificate"},
		{missing, false, "is not in DNS, so no request can reach it"},
		{"127.0.0.1", true, ""},
		{"127.0.0.1", false, ""},
	} {
		s := fleet.Service{Name: "shop", FromCompose: true, Engines: []string{"a"}}
		proxy := traffic.New(s, fleet.Traffic{URL: "https://" + c.host, Traefik: &fleet.Traefik{Create: c.create, File: filepath.Join(t.TempDir(), "shop.yaml")}})
		now := services.Present{Service: impact.Service{Service: s, Proxies: []impact.ProxyState{{}}}}

		var tell services.Tell
		if err := CheckProxies(t.Context(), &tell, smallWorld{proxies: []*traffic.Proxy{proxy}}, &now); err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, f := range tell.Findings {
			if text, _, _ := strings.Cut(f.Text, ";"); f.Level == actions.Block {
				got += text
			}
		}
		if got != c.want {
			t.Errorf("%+v: got %v", c, tell.Findings)
		}
	}
}
