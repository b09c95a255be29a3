package graphs

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"ringside/actions/store/series"
	"ringside/backends/fleet"
)

func TestWhichSeriesAreAHosts(t *testing.T) {
	f := fleetOf("web[1-5]")
	f.Hosts[0].IPs = []string{"192.0.2.1"}
	f.Engines = []fleet.Engine{{Name: "docker-a", Host: "web3"}}
	var nodes []map[string]string
	for instance, nodename := range map[string]string{
		"192.0.2.1:9100": "other", "web1.staging.example:9100": "web1", // the address decides
		"web2.example:9100":   "ip-10-0-0-2",
		"192.0.2.3:9100":      "Web3.example",
		"web4.a.example:9100": "web4", "web4.b.example:9100": "web4",
	} {
		nodes = append(nodes, map[string]string{"instance": instance, "nodename": nodename})
	}

	targets := matchNodes(f, "instance", nodes)
	if want := map[string]string{"192.0.2.1:9100": "web1", "web2.example:9100": "web2", "192.0.2.3:9100": "web3"}; !maps.Equal(targets.hostAt, want) {
		t.Errorf("the hosts are %v, want %v", targets.hostAt, want)
	}
	if notes := targets.describeAmbiguous(nil); len(notes) != 1 || !strings.HasPrefix(notes[0], "web4 is not drawn") {
		t.Errorf("the notes are %q, want one for web4", notes)
	}
	if got := []string{targets.engineAt("192.0.2.3:8080"), targets.engineAt("cadvisor:8080")}; got[0] != "docker-a" || got[1] != "" {
		t.Errorf("cAdvisor's engines are %q, want docker-a and none", got)
	}
}

func TestANameStaysTextInAQuery(t *testing.T) {
	p := &prometheusSource{hostLabel: "instance"}
	got, _ := p.selectSubjects([]string{`endpoint:a.b"} or up{c="`, "host:x"}, fleet.KindEndpoint, expressions[series.ResponseTime], scrapeTargets{})
	if want := `endpoint=~"a\\.b\"\\} or up\\{c=\""`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestPrometheusGetsItsLoginAndItsGapsAreKept(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isKnown := r.Header.Get("Authorization") == "Bearer opensesame" && r.Header.Get("X-Scope-OrgID") == "shop"
		if !isKnown || r.URL.Path != "/base/api/v1/query_range" {
			http.Error(w, "no", http.StatusUnauthorized)
			return
		}
		at := func(n int) int64 { return noon.Add(time.Duration(n) * time.Minute).Unix() }
		fmt.Fprintf(w, `{"status":"success","data":{"result":[{"metric":{"sync":"mirror"},"values":[[%d,"0"],[%d,"NaN"],[%d,"4"],[%d,"9"]]}]}}`, at(1), at(2), at(3), at(4))
	}))
	defer web.Close()
	t.Setenv("GRAPHS_TOKEN", "opensesame")

	f := &fleet.Fleet{Syncs: []fleet.Sync{{Name: "mirror"}}, Credentials: map[string]fleet.Credential{"token": {Password: fleet.Secret{Env: "GRAPHS_TOKEN"}}}}
	fleet.GraphSources.Set(f, fleet.GraphSource{Prometheus: web.URL}, fleet.GraphSource{Prometheus: web.URL + "/base/", Credential: "token", Tenant: "shop"})
	a := newRig(t, f).read(t, afterNoon, "mirror")
	if len(a.Graphs) != 1 || fmt.Sprint(a.Graphs[0].Parts[0].Peak) != "[0 NaN 4]" {
		t.Errorf("the graphs are %+v, want one with 0, a gap and 4", a.Graphs)
	}
	if !a.IsPartial || !strings.Contains(fmt.Sprint(a.Notes), `check "credential"`) {
		t.Errorf("the notes are %q, partial: %t; want one for the server that refused", a.Notes, a.IsPartial)
	}
}
