package sandboxes_test

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"ringside/actions"
	plans "ringside/actions/sandboxes"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	labcloud "ringside/backends/lab/cloud"
	"ringside/backends/sandbox"
)

var instances = map[string]fleet.Template{
	cloud.OpenStack: {Image: "debian-${VERSION}", Size: "m1.medium", Network: "default"},
	cloud.EC2:       {Image: "ami-${VERSION}", Size: "t3.large"},
	cloud.KVM:       {Image: "default/debian-${VERSION}.qcow2", Size: "2c-4g"},
}

// inCloud starts a cloud, and returns a function that changes the template to use an
// instance in that cloud.
func (w *world) inCloud(o labcloud.Options) func(*fleet.Fleet) {
	dir, err := os.MkdirTemp("", "cloud") // short enough for a socket path
	w.must(err)
	w.t.Cleanup(func() { os.RemoveAll(dir) })
	o.Name, o.Dir, o.Environment = "c", dir, "development"
	c, err := labcloud.Start(o)
	w.must(err)
	w.t.Cleanup(c.Close)
	w.cloud = c
	t := instances[o.Kind]
	t.Name, t.Cloud, t.Keep, t.Price, t.Memory, t.UserData = "eval", "c", "3d", 2, "4GB", filepath.Join(dir, "user-data")
	w.must(os.WriteFile(t.UserData, []byte("#cloud-config\nhostname: v${VERSION}\n"), 0o600))
	return func(f *fleet.Fleet) {
		fleet.Clouds.Set(f, c.Spec())
		fleet.Templates.Set(f, t)
	}
}

func (b *bastion) instances() []cloud.Instance {
	list, err := b.clouds.All()[0].Whole(b.t.Context())
	b.must(err)
	for i := range list { // a list from KVM may have stale tags
		list[i], err = b.clouds.All()[0].Get(b.t.Context(), list[i].ID)
		b.must(err)
	}
	return list
}

func TestInstanceFromStartToEnd(t *testing.T) {
	t.Parallel()
	for kind := range instances {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.owner.Memory = "6GB"
			there := w.inCloud(labcloud.Options{Kind: kind, Machines: []labcloud.Machine{{Name: "stranger", Tags: map[string]string{cloud.TagUntil: "2020-01-01"}}}})
			one, other := w.bastion(there), w.bastion(there)
			one.do(plans.UpID, "set", "VERSION=13", "wait-healthy", "true")
			contains(t, other.do(plans.UpID, "set", "VERSION=13"), "it already exists")
			contains(t, said(other.planned(plans.UpID, "set", "VERSION=12").Findings), "block: wang is limited to 6.0 GB")
			other.do(plans.ExtendID)
			in := one.instances()[0]
			if in.Name != "eval-wang-13" || in.Owner != "wang" || !in.Until.Equal(w.now().Add(4*day)) {
				t.Fatalf("%+v", in)
			}
			_, err := one.clouds.All()[0].Create(t.Context(), cloud.Request{Name: "its-clone", Image: strings.Replace(instances[kind].Image, "${VERSION}", "13", 1), Size: in.Size, Tags: in.Tags})
			w.must(err)
			one.do(plans.SleepID)
			one.do(plans.WakeID)
			w.add(4 * day)
			other.do(plans.ReapID)
			one.idle()
			if one.is(sandbox.Ended); one.instances()[0].State != cloud.Stopped {
				t.Fatal(one.instances())
			}
			w.add(day)
			contains(t, other.do(plans.ReapID), "deletes 1 instance: eval-wang-13")
			past, _ := other.set.EarlierCharges("2026-11")
			if left := one.instances(); len(left) != 2 || left[0].Name != "its-clone" || left[1].State != cloud.Running || len(past) != 1 || past[0].Units != 192 {
				t.Errorf("%+v\n%+v", left, past)
			}
		})
	}
}

// One process has read the lease and is about to write it when the other runs to
// completion.
func TestInstanceExtendedAtTheLastMoment(t *testing.T) {
	t.Parallel()
	for _, slow := range []string{plans.ReapID, plans.ExtendID} {
		w := newWorld(t)
		var armed atomic.Bool
		arrived, goOn := make(chan struct{}), make(chan struct{})
		release := sync.OnceFunc(func() { close(goOn) })
		there := w.inCloud(labcloud.Options{Kind: cloud.EC2, Seen: func(op string) {
			if op == "CreateTags" && armed.Swap(false) {
				close(arrived)
				<-goOn
			}
		}})
		t.Cleanup(release)
		one, other := w.bastion(there), w.bastion(there)
		one.do(plans.UpID, "set", "VERSION=13", "job", "1")
		w.add(4 * day)
		armed.Store(true)
		wait := one.start(one.planned(slow))
		<-arrived
		if slow == plans.ReapID {
			other.do(plans.ExtendID, "for", "9d")
			release()
			contains(t, story(wait()), "skipped delete")
			other.idle()
			other.is(sandbox.Running)
			continue
		}
		s := other.only()
		place, _ := other.set.Provider("c")
		l := s.Lease
		l.Deleting = true
		w.must(place.Write(t.Context(), s, l)) // the reap is now free to delete it
		release()
		if rec := wait(); rec.Status != actions.Failed || !strings.Contains(story(rec), "being deleted") {
			t.Error(story(rec))
		}
	}
}

func TestAnInstanceIsHealthyOnceItsPortAnswers(t *testing.T) {
	t.Parallel()
	guest, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer guest.Close()

	w := newWorld(t)
	there := w.inCloud(labcloud.Options{Kind: cloud.KVM, Address: func(string) string { return "127.0.0.1" }})
	b := w.bastion(there, func(f *fleet.Fleet) { fleet.Templates.Of(f)[0].Port = guest.Addr().(*net.TCPAddr).Port })
	b.do(plans.UpID, "set", "VERSION=13", "wait-healthy", "true")

	place, err := b.set.Provider("c")
	w.must(err)
	awaits := func(want string) {
		t.Helper()
		text, err := place.Awaited(t.Context(), b.only())
		w.must(err)
		contains(t, text, want)
	}

	guest.Close()
	awaits("does not accept connections")
	w.cloud.Set(labcloud.Faults{Booting: 1})
	awaits("has no address yet")
}
