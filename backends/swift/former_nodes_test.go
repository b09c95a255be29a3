package swift

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/swift/ring"
)

func TestAFormerNodeCountsOnlyWithAKnownOlderRing(t *testing.T) {
	r, err := ring.New(ring.Spec{PartPower: 1, Version: 5, Rows: [][]uint16{{0, 0}}, Devices: []*ring.Device{{IP: "192.0.2.1", Port: 6200, Name: "d1", Weight: 1}}})
	if err != nil {
		t.Fatal(err)
	}
	spec := fleet.Cluster{NodesBy: "port"}
	spec.Rings.Path = t.TempDir()
	spec.Recon.Timeout = time.Minute
	rings := &Rings{Rings: []ring.Named{{Ring: r, Name: "object"}}, Versions: map[string]map[string]int{"object": {"old": 4, "present": 5}}}
	o := &Overview{Cluster: spec, Now: time.Now(), Rings: rings}

	for sum, want := range map[string]string{"old": "[object]", "present": "[]", "foreign": "[]"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"/etc/swift/object.ring.gz": %q}`, sum)
		}))
		node := server.Listener.Addr().String()
		p := &Placement{Roots: map[string]string{node: "/srv/node"}}
		ask := func() string {
			p.trackFormerNodes(o)
			New(&fleet.Fleet{}, spec).askFormerNodes(t.Context(), o, p.Former)
			return fmt.Sprint(p.Former[node].Older)
		}

		running := ask()
		server.Close()
		if stopped := ask(); running != want || stopped != "[]" {
			t.Errorf("%s ring: got %s, and %s once stopped; want %s and none", sum, running, stopped, want)
		}
	}
}
