package maintenance

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
)

func TestAHostGoesBackIfItsSiteFailsWithoutIt(t *testing.T) {
	var requests atomic.Int32
	var r *rig
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		// The depool step asks once before its command.
		runs, _ := r.env.Ledger.Runs(request.Context(), actions.RunQuery{Limit: 1})
		isDepooling := len(runs) > 0 && actions.ByTarget(runs[0].Steps, keyDepool)["sw001"].Status == actions.Running
		if isDepooling && requests.Add(1) > 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(site.Close)
	r = newRig(t, lab.Options{Hosts: bmc.Many(2), Engines: []lab.EngineOptions{}}, func(f *fleet.Fleet) {
		f.Hosts[0].Role, f.Hosts[1].Role = "web", "web"
		fleet.Endpoints.Set(f, fleet.Endpoint{Name: "shop", URL: site.URL, Environment: f.Hosts[0].Environment})
	})

	progress := r.ends(r.start("sw001"+pooling), actions.Failed)
	if got := progress.Hosts[0].Error; !strings.Contains(got, "so Ringside put the host back") || r.reboots != nil {
		t.Errorf("got %q and the reboots %v, want it put back without one", got, r.reboots)
	}
	if got := r.judge(r.target("sw002")); got != 0 {
		t.Errorf("its peer gets %q, want no finding", got)
	}
}
