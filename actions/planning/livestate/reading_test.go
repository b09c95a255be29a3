package livestate

import (
	"context"
	"testing"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

func TestASourceIsReadAbsentOrUnread(t *testing.T) {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "no-ssh"}}}
	for _, name := range []string{"answers", "silent", "fell-silent", "not-asked"} {
		f.Hosts = append(f.Hosts, fleet.Host{Name: name, SSH: &fleet.SSH{}})
		f.Engines = append(f.Engines, fleet.Engine{Name: name})
	}

	store := watch.NewStore()
	for system, facts := range map[string]any{"ssh/": &survey.Facts{}, "docker/": &docker.Facts{}} {
		store.Put(fleet.Reading{Source: system + "answers", Facts: facts})
		store.Put(fleet.Reading{Source: system + "fell-silent", Facts: facts})
		store.Put(fleet.Reading{Source: system + "fell-silent", Err: context.DeadlineExceeded})
		store.Put(fleet.Reading{Source: system + "silent", Err: context.DeadlineExceeded})
	}

	for name, want := range map[string]Status{"answers": Read, "silent": Unread, "fell-silent": Unread, "not-asked": Unread, "no-ssh": Absent} {
		if got := Host(f, store.State(), name).Status; got != want {
			t.Errorf("host %s: got status %d, want %d", name, got, want)
		}
		if got := Engine(f, store.State(), name).Status; got != want {
			t.Errorf("engine %s: got status %d, want %d", name, got, want)
		}
	}
	if Host(f, store.State(), "fell-silent").Facts == nil {
		t.Error("a host that fell silent has lost its last known facts")
	}
}
