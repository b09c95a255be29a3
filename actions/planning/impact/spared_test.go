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

// An engine that names no host is placed by the name that it reports. While it is silent, it may be anywhere.
func TestEngineWithoutHost(t *testing.T) {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "web1"}, {Name: "web2"}}, Engines: []fleet.Engine{{Name: "a", Address: "tcp://10.0.0.9:2376"}}}
	store := watch.NewStore()
	unchecked := func(host string) bool {
		losses := HostLoss(f, store.State(), []string{host}, time.Now())
		return len(losses) == 1 && losses[0].Unchecked()
	}
	if !unchecked("web1") || !unchecked("web2") {
		t.Error("a silent engine counts as being elsewhere")
	}
	store.Put(fleet.Reading{Source: "docker/a", At: time.Now(), Facts: &docker.Facts{Engine: "a", Hostname: "WEB1.example"}})
	if !unchecked("web1") || unchecked("web2") {
		t.Error("the engine's own name does not place it")
	}
}
