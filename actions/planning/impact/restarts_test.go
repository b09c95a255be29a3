package impact

import (
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/watch"
)

func TestRestartsThatEmptyAPool(t *testing.T) {
	f := &fleet.Fleet{
		Hosts:    []fleet.Host{{Name: "a"}, {Name: "b"}, {Name: "c"}},
		Clusters: []fleet.Cluster{{Name: "objects", Proxies: []string{"http://b:8080", "http://c:8080"}}},
		Services: []fleet.Service{{Name: "web", Traffic: []fleet.Traffic{{SSH: "a", HAProxy: &fleet.HAProxy{}}, {SSH: "b", HAProxy: &fleet.HAProxy{}}}}},
	}
	for line, want := range map[string]string{
		"haproxy a b":     "restart/pool web",
		"swift-proxy b c": "restart/pool objects",
		"haproxy a c":     "",
		"swift-proxy a b": "",
		"cron a b c":      "",
	} {
		words := strings.Fields(line)
		var restarts []Restart
		for _, host := range words[1:] {
			restarts = append(restarts, Restart{fleet.Target{Name: host}, words[:1]})
		}

		got := ""
		for _, l := range RestartLoss(f, watch.NewStore().State, restarts, time.Now()) {
			got += l.ID + " " + l.Subject
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
