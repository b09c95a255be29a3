package graphs

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions/store/series"
	"ringside/backends/fleet"
	"ringside/backends/lab/amtest"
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

// writePast returns ten minutes of a host and of its containers, as node_exporter and cAdvisor report them.
// In the sixth minute the host's counters and those of db start again, and a new container replaces web.
func writePast(scrapeInterval time.Duration) string {
	const restart, end = 5*time.Minute + 20*time.Second, 10 * time.Minute
	var text strings.Builder
	write := func(name string, from, to time.Duration, value func(time.Duration) float64) {
		for at := 7 * time.Second; at < to; at += scrapeInterval {
			if at >= from {
				fmt.Fprintf(&text, "%s %g %d\n", name, value(at), noon.Add(at).Unix())
			}
		}
	}
	level := func(n float64) func(time.Duration) float64 { return func(time.Duration) float64 { return n } }
	counter := func(perSecond float64) func(time.Duration) float64 {
		return func(at time.Duration) float64 {
			if at < restart {
				return perSecond * (time.Hour + at).Seconds()
			}
			return perSecond * (time.Minute + at - restart).Seconds()
		}
	}

	const node, cAdvisor = `instance="web1:9100"`, `instance="web1:8080"`
	write(`node_uname_info{nodename="web1",`+node+`}`, 0, end, level(1))
	for mode, share := range map[string]float64{"idle": 0.75, "user": 0.25, "steal": 0} {
		write(`node_cpu_seconds_total{cpu="0",mode="`+mode+`",`+node+`}`, 0, end, counter(share))
	}

	const cpu = `container_cpu_usage_seconds_total{cpu="total",` + cAdvisor
	write(cpu+`,id="/"}`, 0, end, counter(2)) // the whole machine
	write(cpu+`,id="/docker/d",name="db"}`, 0, end, counter(0.5))
	write(cpu+`,id="/docker/a",name="web"}`, 0, restart, counter(0.25))
	write(cpu+`,id="/docker/b",name="web"}`, restart, end, counter(0.25))
	write(`container_memory_working_set_bytes{id="/docker/d",name="db",`+cAdvisor+`}`, 0, end, level(300))
	write(`container_memory_working_set_bytes{id="/docker/b",name="web",`+cAdvisor+`}`, restart, end, level(100))
	return text.String()
}

func TestRealPrometheusHasContainersAndGapsAtRestarts(t *testing.T) {
	for scrapeInterval, want := range map[time.Duration][]string{
		15 * time.Second: {"web1 [25 25 NaN 25 25 25]", "e/db [50 50 NaN 50 50 50]", "e/db [300 300 300 300 300 300]", "e/web [25 25 25 25 25 25]", "e/web [NaN NaN 100 100 100 100]"},
		time.Minute:      {"web1 [25 25 25 NaN 25 25]", "e/db [50 50 50 NaN 50 50]", "e/db [300 300 300 300 300 300]", "e/web [25 25 25 NaN 25 25]", "e/web [NaN NaN NaN 100 100 100]"},
	} {
		f := fleetOf("web1")
		f.Engines = []fleet.Engine{{Name: "e", Host: "web1"}}
		fleet.GraphSources.Set(f, fleet.GraphSource{Prometheus: amtest.PrometheusWithPast(t, writePast(scrapeInterval)).URL})
		r := newRig(t, f)

		within := series.Range{Since: minute(3), Step: time.Minute, Columns: 6}
		targets, err := r.Find(t.Context(), []string{"web1", "db", "web"}, within)
		must(t, err)
		a, err := r.Read(t.Context(), targets, within)
		must(t, err)

		var got []string
		for _, g := range a.Graphs {
			got = append(got, fmt.Sprintf("%s %.3g", Target{Subject: g.Subject}.Name(), g.Parts[0].Peak))
		}
		if !slices.Equal(got, want) {
			t.Errorf("with a scrape every %v:\ngot  %q\nwant %q", scrapeInterval, got, want)
		}
	}
}
