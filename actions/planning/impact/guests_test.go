package impact

import (
	"testing"
	"time"

	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

func TestAComputeNodeIsNeverTakenForEmpty(t *testing.T) {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "c1.example.com"}}}
	fleet.Clouds.Set(f, fleet.Cloud{Name: "os", OpenStack: "os"})

	for name, c := range map[string]struct {
		placement    cloud.Placement
		daemon, want string
	}{
		"member's login":     {cloud.Placement{Denied: true}, "nova-compute", "instances/unknown"},
		"no compute node":    {cloud.Placement{Denied: true}, "nova-api", ""},
		"empty":              {cloud.Placement{Whole: true, Nodes: []string{"c1"}}, "nova-compute", ""},
		"namesake elsewhere": {cloud.Placement{Whole: true, Nodes: []string{"c1.example.org"}}, "kolla-nova_compute-container", "instances/unknown"},
		"list failed":        {cloud.Placement{Nodes: []string{"c1"}}, "sshd", "instances/unread"},
	} {
		host := &survey.Facts{}
		host.Services.Items = []survey.Service{{Name: c.daemon}}
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "cloud/os", At: time.Now(), Facts: &cloud.Facts{Placement: c.placement}})
		store.Put(fleet.Reading{Source: survey.Name + "/c1.example.com", At: time.Now(), Facts: host})

		got := ""
		for _, l := range HostLoss(f, store.State(), []string{"c1.example.com"}, time.Now()) {
			got += l.ID
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
