package impact

import (
	"fmt"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Each configured system is either spared or has a loss, and one that is silent is never spared.
func TestSparedOrUnchecked(t *testing.T) {
	now := time.Now()
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "idle"}, {Name: "silent"}, {Name: "bare"}, {Name: "unnamed"}},
		Engines: []fleet.Engine{{Name: "a", Host: "idle"}, {Name: "b", Host: "silent"}, {Name: "c", Address: "ssh://ops@unnamed.example"}}}
	store := watch.NewStore()
	store.Put(fleet.Reading{Source: "docker/a", At: now.Add(-2 * time.Second), Facts: &docker.Facts{Engine: "a"}})
	for host, want := range map[string]string{
		"idle":    "containers/none 2s",
		"bare":    "containers/none 0s",
		"silent":  "containers/unread true",
		"unnamed": "containers/unmatched true",
	} {
		got := ""
		losses := HostLoss(f, store.State(), []string{host}, now)
		for _, l := range losses {
			got += fmt.Sprint(l.ID, " ", l.Unchecked())
		}
		for _, s := range HostSpared(f, store.State(), []string{host}, losses, now) {
			got += fmt.Sprint(s.ID, " ", now.Sub(s.At))
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", host, got, want)
		}
	}
}
