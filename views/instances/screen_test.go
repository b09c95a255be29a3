package instances

import (
	"fmt"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/keymap"
	"ringside/views/screen"
	"ringside/views/screen/screentest"
	"ringside/views/screen/summary"
)

type robot struct{ screentest.Robot[*robot] }

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// world returns three clouds, one of which has stopped answering, and a host. extra is the
// number of additional instances in the first cloud. No client can log in.
func world(extra int) (*cloud.Set, screen.Snapshot) {
	f := &fleet.Fleet{
		Hosts:   []fleet.Host{{Name: "sw001", Site: "tokyo", Tags: []string{"owner=storage"}, BMC: &fleet.BMC{}}},
		Engines: []fleet.Engine{{Name: "edge", Address: "ssh://10.0.0.7"}},
	}
	fleet.Clouds.Set(f, fleet.Cloud{Name: "private", OpenStack: "x", File: "/none", Site: "tokyo"}, fleet.Cloud{Name: "aws", AWS: "x", File: "/none"}, fleet.Cloud{Name: "kvm", Libvirt: "x"})
	fleet.Prices.Set(f, fleet.Price{Size: "m1.*", PerHour: "0.5 USD"})
	vm := func(name, owner string, state cloud.State) cloud.Instance {
		return cloud.Instance{ID: "id-" + name, Name: name, Owner: owner, State: state, Size: "m1.small", Project: "shop", Created: now.Add(-72 * time.Hour)}
	}
	list := []cloud.Instance{vm("app", "田中", cloud.Running), vm("eval", "wang", cloud.Running), vm("lost", "", cloud.Running), vm("new", "li", cloud.Failed), vm("old", "li", cloud.Running)}
	list[0].Addresses, list[0].Parts = []string{"10.0.0.7"}, []cloud.Part{{Kind: "address", Name: "10.0.0.7", Kept: true}}
	list[1].Until, list[3].Fault, list[4].Requested = now.Add(-48*time.Hour), "No valid host was found", cloud.Stopped
	for i := range extra {
		list = append(list, vm(fmt.Sprint("vm", i), "ci", cloud.Running))
	}
	store := watch.NewStore()
	store.Put(fleet.Reading{Source: "cloud/private", At: now, Facts: &cloud.Facts{Instances: cloud.List{Items: list}}})
	store.Put(fleet.Reading{Source: "cloud/aws", At: now.Add(-4 * time.Minute), Facts: &cloud.Facts{Instances: cloud.List{Items: []cloud.Instance{vm("bastion", "sato", cloud.Running)}}}})
	store.Put(fleet.Reading{Source: "cloud/aws", At: now, Err: &fleet.Error{Why: "Request has expired.", Hint: "log in to AWS again"}})
	store.Put(fleet.Reading{Source: "bmc/sw001", At: now, Facts: &bmcstate.Facts{Power: bmcstate.On}})
	run := actions.RunRecord{ID: "r1", Title: "start private/app", Status: actions.Succeeded, Created: now.Add(-time.Hour), Actor: actions.Actor{User: "ops"}, Targets: []fleet.Target{{Kind: fleet.KindInstance, ID: "id-app"}}}
	return cloud.NewSet(f, cloud.Options{Getenv: func(string) string { return "" }}), screen.Snapshot{Fleet: f, State: store.State(), Now: now, Runs: []actions.RunRecord{run}}
}

func TestKVMGuestsHaveTheirHost(t *testing.T) {
	t.Parallel()
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "hv1"}}}
	fleet.Clouds.Set(f, fleet.Cloud{Name: "kvm", Libvirt: "x", Host: "hv1"})
	store := watch.NewStore()
	store.Put(fleet.Reading{Source: "cloud/kvm", At: now, Facts: &cloud.Facts{Instances: cloud.List{Items: []cloud.Instance{{ID: "1", Name: "app"}}}}})

	clouds := cloud.NewSet(f, cloud.Options{Getenv: func(string) string { return "" }})
	if got := Machines(clouds, &screen.Snapshot{Fleet: f, State: store.State(), Now: now}, false)[0].Host; got != "hv1" {
		t.Errorf("got the host %q, want hv1", got)
	}
}

func TestHostsWithoutABMC(t *testing.T) {
	t.Parallel()
	clouds, snap := world(0)
	snap.Fleet.Hosts = []fleet.Host{{Name: "app"}, {Name: "hv1"}, {Name: "hv2"}} // app is an instance
	store := watch.NewStore()
	store.Put(fleet.Reading{Source: "cloud/private", At: now, Facts: &cloud.Facts{Instances: cloud.List{Items: []cloud.Instance{{ID: "1", Name: "app"}}}}})
	store.Put(fleet.Reading{Source: "cloud/aws", At: now, Facts: &cloud.Facts{}})
	store.Put(fleet.Reading{Source: survey.Name + "/hv1", At: now, Facts: &survey.Facts{}})
	physical := func() (out string) {
		snap.State = store.State()
		for _, m := range Machines(clouds, &snap, true) {
			if m.Kind == Metal {
				out += fmt.Sprintf("%s %s;", m.Name, m.State)
			}
		}
		return out
	}
	if got := physical(); got != "" {
		t.Errorf("while a cloud is unread: %s", got)
	}
	store.Put(fleet.Reading{Source: "cloud/kvm", At: now, Facts: &cloud.Facts{}})
	if got, want := physical(), "hv1 running;hv2 unknown;"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestPage(t *testing.T) {
	t.Parallel()
	clouds, snap := world(0)
	start := func(t *testing.T, w, h int) (*robot, *Screen) {
		r, s := &robot{}, New(clouds)
		r.Start(t, r, s, func() screen.Snapshot { return snap }, w, h)
		return r, s
	}
	for _, size := range [][2]int{{80, 20}, {140, 36}} {
		t.Run(fmt.Sprint(size[0]), func(t *testing.T) {
			r, _ := start(t, size[0], size[1])
			r.Looks("list").Press("z").Looks("owners").Press("/").Text("owner:li").Press("enter").ASCII()
		})
	}
	for _, size := range [][2]int{{1, 1}, {20, 3}, {140, 2}} {
		r, _ := start(t, size[0], size[1])
		r.Press("z").Frame()
	}
	r, s := start(t, 80, 20)
	if r.Press("*"); len(s.Selection()) != 6 {
		t.Errorf("a selection with instances must leave the host out: %v", s.Selection())
	}
	r.Press("esc", "/").Text("10.0.0.7").Press("enter", "enter").Await("the cloud's answer", "not found")
	r.See("engine edge", "kept if the instance is deleted", "ringside  start private/app by ops, run r1")
	r.Run(s.Show("cloud//aws"))
	r.See("bastion", "was running 4m ago").Miss("lost")
}

func TestLongCostAndEndAreNotCut(t *testing.T) {
	t.Parallel()
	clouds, snap := world(0)
	fleet.Prices.Set(snap.Fleet, fleet.Price{Size: "m1.*", PerHour: "8 credits"})
	snap.Now = now.AddDate(0, 0, 800)
	for _, w := range []int{80, 140} {
		r := &robot{}
		r.Start(t, r, New(clouds), func() screen.Snapshot { return snap }, w, 20)
		r.See("114w ago 192.00 credits")
	}
}

func TestLongNamesStayDistinct(t *testing.T) {
	t.Parallel()
	clouds, snap := world(0)
	var list []cloud.Instance
	for _, name := range []string{"billing-stage-1", "billing-stage-2", "billing-stage-reports-worker-3"} {
		list = append(list, cloud.Instance{ID: name, Name: name, Owner: "li", State: cloud.Running})
	}
	store := watch.NewStore()
	store.Put(fleet.Reading{Source: "cloud/private", At: now, Facts: &cloud.Facts{Instances: cloud.List{Items: list}}})
	snap.State = store.State()
	r := &robot{}
	r.Start(t, r, New(clouds), func() screen.Snapshot { return snap }, 80, 20)
	r.See("stage-1 ", "stage-2 ", "ker-3 ")
}

func TestProblems(t *testing.T) {
	t.Parallel()
	clouds, snap := world(0)
	var got []string
	for _, p := range System(clouds).Problems(&snap) {
		got = append(got, p.Subject.Name+": "+p.Text+": "+p.Why)
	}
	want := `["private: 1 instance has failed: new" "private: 1 instance has no owner: lost" "private: 1 instance runs past its end date: eval" "aws: cannot list its instances: Request has expired. (log in to AWS again)"]`
	if fmt.Sprintf("%q", got) != want {
		t.Errorf("%q", got)
	}
}

// BenchmarkKey moves through 1,000 instances, with a new snapshot before each key.
func BenchmarkKey(b *testing.B) {
	clouds, snap := world(994)
	s := New(clouds)
	s.Resize(140, 36)
	for i := 0; b.Loop(); i++ {
		s.snap.State = nil
		s.Refresh(snap)
		s.Do([]keymap.ID{keymap.Down, keymap.Up}[i/40%2])
		s.View()
	}
}

func TestEC2TroubleHasASign(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		in   cloud.Instance
		want summary.Sign
	}{
		{cloud.Instance{State: cloud.Running}, summary.Good},
		{cloud.Instance{State: cloud.Running, Impaired: "fails its system status check"}, summary.Warn},
		{cloud.Instance{State: cloud.Running, Retires: "Amazon retires it"}, summary.Warn},
		{cloud.Instance{State: cloud.Stopped, Fault: "Server.ScheduledStop"}, summary.Warn},
		{cloud.Instance{State: cloud.Stopped, Fault: "Server.SpotInstanceShutdown"}, summary.Off},
	} {
		m := &Machine{Instance: c.in, Kind: cloud.EC2}
		m.Owner = "shop"
		if got := m.Sign(now); got != c.want {
			t.Errorf("%s: got %v, want %v", m.Status(), got, c.want)
		}
	}
}
