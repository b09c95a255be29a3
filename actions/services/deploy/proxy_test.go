package deploy

import (
	"path/filepath"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

func TestDomainMustBeInDNS(t *testing.T) {
	const missing = "shop..example" // the resolver says "no such host" without asking a server
	for _, c := range []struct {
		url    string
		create bool
		want   string
	}{
		{"https://" + missing, true, "is not in DNS, so it can get no certificate"},
		{"https://" + missing, false, "is not in DNS, so it can get no certificate"},
		{"http://" + missing, false, "is not in DNS, so no request can reach it"},
		{"https://127.0.0.1", true, ""},
		{"https://127.0.0.1", false, ""},
	} {
		s := fleet.Service{Name: "shop", FromCompose: true, Engines: []string{"a"}}
		proxy := traffic.New(s, fleet.Traffic{URL: c.url, Traefik: &fleet.Traefik{Create: c.create, File: filepath.Join(t.TempDir(), "shop.yaml")}})
		now := services.Present{Service: deployed.Service{Service: s, Proxies: []deployed.ProxyState{{}}}}
		if !c.create { // the user's own proxy has the route already
			now.Proxies[0].View = &traffic.View{Live: fleet.Blue}
		}

		var tell services.Findings
		if err := CheckProxies(t.Context(), &tell, smallWorld{proxies: []*traffic.Proxy{proxy}}, &now); err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, f := range tell {
			if text, _, _ := strings.Cut(f.Text, ";"); f.Level == actions.Block {
				got += text
			}
		}
		if got != c.want {
			t.Errorf("%+v: got %v", c, tell)
		}
	}
}

// Otherwise the watch would fail a good release.
func TestFirstDeployAwaitsTheCertificateOfAnyProxy(t *testing.T) {
	s := fleet.Service{Name: "shop", FromCompose: true}
	w := smallWorld{proxies: []*traffic.Proxy{traffic.New(s, fleet.Traffic{URL: "https://shop.example", Caddy: &fleet.Caddy{}})}}
	now := services.Present{Service: deployed.Service{Service: s, Proxies: []deployed.ProxyState{{View: &traffic.View{Live: fleet.Blue}}}}}
	setups, err := PresumeProxies(t.Context(), w, &now)
	if err != nil {
		t.Fatal(err)
	}

	steps, err := setups.Steps(w, s, "")
	if err != nil || len(steps) != 1 || steps[0].Key != services.StepCertificate {
		t.Errorf("got %v, %v; want only the wait for a certificate", steps, err)
	}
}
