package impact

import (
	"fmt"
	"testing"
	"time"

	"ringside/actions/reading/vms"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

func TestInstancesAsHosts(t *testing.T) {
	t.Parallel()
	f := &fleet.Fleet{
		Hosts: []fleet.Host{{Name: "hv", BMC: &fleet.BMC{}}, {Name: "db", BMC: &fleet.BMC{}}, {Name: "far", Site: "shanghai", IPs: []string{"10.0.0.1"}},
			{Name: "node", SSH: &fleet.SSH{Address: "Web.example.com"}}},
		Engines: []fleet.Engine{{Name: "e", Address: "tcp://10.0.0.2:2376"}},
	}
	fleet.Clouds.Set(f, fleet.Cloud{Name: "kvm", Site: "tokyo", Host: "hv"})
	store := watch.NewStore()
	store.Put(fleet.Reading{Source: "cloud/kvm", At: time.Now(), Facts: &cloud.Facts{Instances: cloud.List{Items: []cloud.Instance{
		{ID: "1", Name: "db", State: cloud.Running, Addresses: []string{"10.0.0.1"}},
		{ID: "2", Name: "builder", State: cloud.Running, Addresses: []string{"10.0.0.2"}},
		{ID: "3", Name: "web", State: cloud.Running},
		{ID: "4", Name: "off", State: cloud.Stopped}}}}})
	g, hosts := vms.AsHosts(f, store.State(), []fleet.Target{{Kind: fleet.KindHost, Name: "hv"}})
	if fmt.Sprint(hosts) != "[kvm/db kvm/builder node]" || g.Engines[0].Host != "kvm/builder" || f.Engines[0].Host != "" || len(f.Hosts) != 4 {
		t.Errorf("hosts %v, engines %+v, original %+v", hosts, g.Engines, f)
	}
	var got []string
	for _, l := range HostLoss(f, store.State(), []string{"hv"}, time.Now()) {
		got = append(got, l.Subject+" "+l.Text)
	}
	if want := "[kvm/builder runs engine e, which does not answer: its containers are unknown hv runs 3 instances of kvm: db, builder, web]"; fmt.Sprint(got) != want {
		t.Error(got)
	}
}
