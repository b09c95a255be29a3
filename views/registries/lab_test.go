package registries

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/registries"
	"ringside/actions/running/runner"
	"ringside/actions/store/ledger"
	"ringside/backends/fleet"
	lab "ringside/backends/lab/registry"
	"ringside/backends/registry"
	"ringside/backends/watch"
	"ringside/views/screen"
)

// With two lab registries, the screen shows that the target is behind, pressing y copies
// the tags and shows progress bars, and both registries end up identical. Cancelling a run
// with x leaves no partial image.
func TestSyncsAgainstTheLab(t *testing.T) {
	lib := lab.NewLibrary()
	start := func(o lab.Options) *lab.Registry {
		x, err := lab.Start(lib, o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(x.Stop)
		return x
	}
	near, far := start(lab.Options{Name: "tokyo"}), start(lab.Options{Name: "shanghai", Latency: 5 * time.Millisecond})
	push := func(tag string, size int64) {
		near.Push("team/web", tag, lib.Build(lab.Image{Name: "team/web:" + tag, Platforms: []string{"linux/amd64"}, Layers: func(p string) []lab.Layer {
			return []lab.Layer{{Name: "a " + tag + p, Size: size}, {Name: "b " + tag + p, Size: size}}
		}}))
	}
	push("1", 4<<20)
	f := &fleet.Fleet{Syncs: []fleet.Sync{{Name: "tyo-sha", From: "tokyo", To: "shanghai", Environment: "development", Repositories: []string{"team/*"}}}}
	for _, x := range []*lab.Registry{near, far} {
		f.Registries = append(f.Registries, fleet.Registry{Name: x.Name(), Address: x.Address(), PlainHTTP: true, Environment: "development",
			Concurrency: fleet.DefaultConcurrency, Streams: fleet.DefaultStreams})
	}
	set, err := registry.NewSet(f)
	if err != nil {
		t.Fatal(err)
	}
	led, err := ledger.Open(t.Context(), filepath.Join(t.TempDir(), "ledger.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer led.Close()
	w := &world{fleet: f, store: watch.NewStore(), now: time.Now()}
	env := &actions.Env{Fleet: f, State: w.store.State, Ledger: led, Actor: ledger.SelfAs("console", ""), Now: time.Now}
	reg := actions.NewRegistry(append(guards.Common(), registries.Guards(set)...)...)
	reg.Add(registries.Actions(set)...)
	runner := runner.New(env, reg, runner.Options{Changed: w.store.Touch})
	running := watch.Run(context.Background(), w.store, set.Syncs()[0])
	defer running.Close(time.Minute)

	r := newRobot(t, w, 100, 30)
	r.Fresh = func() { w.now, w.runs = time.Now(), runner.Live() }
	// carryOut handles the screen's request as the console would.
	carryOut := func() {
		t.Helper()
		switch m := r.Last().(type) {
		case screen.Act:
			p, err := reg.Build(t.Context(), env, m.Action, m.Targets, m.Args)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := runner.Start(t.Context(), p, actions.Approval{Confirmed: true, Reason: "test"}); err != nil {
				t.Fatal(err)
			}
		case screen.RunAct:
			runner.Cancel(m.Run)
		default:
			t.Fatalf("asked for %+v", m)
		}
	}
	ended := func(want actions.Status) {
		t.Helper()
		for end := time.Now().Add(time.Minute); r.screen.snap.Runs[0].Status != want; r.Tick() {
			if time.Now().After(end) {
				t.Fatalf("the run is %s, want %s", r.screen.snap.Runs[0].Status, want)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	r.Until("the first comparison", func() bool {
		return r.screen.pairs.All()[0].Facts != nil && !r.screen.pairs.All()[0].Facts.Swept.IsZero()
	})
	r.Await("a lag", "! 1 behind", "! missing  team/web:1", "not verified", "plain HTTP")
	requests := near.Counts().Total() + far.Counts().Total()
	for _, rows := range []int{21, 60, 30} {
		r.Resize(100, rows)
		r.Tick()
		r.See("IN TOKYO", "IN SHANGHAI", "team/web")
	}
	if more := near.Counts().Total() + far.Counts().Total() - requests; more != 0 || r.screen.Looking() != nil {
		t.Errorf("the repositories took %d requests and asked the sources for %v, want neither", more, r.screen.Looking())
	}

	const crawl = 100 << 10 // bytes per second; slow enough for the test to see each copy
	near.Shape(0, crawl)
	r.Press("y")
	carryOut()
	r.Await("a run", "◐ syncing", "0 of 1 tag")
	r.Await("its bars", "copy 1 tag", "sending", "B/s", "left", "team/web:1")
	near.Shape(0, 0)
	r.Await("its end", "idle", "sent since startup")
	r.page(tagsPage)
	r.Await("both sides", "● equal   team/web:1")
	if a, _ := near.Digest("team/web", "1"); a == "" || !strings.Contains(r.Frame(), short(a)) {
		t.Errorf("%s is not on screen", a)
	}
	ended(actions.Succeeded)
	r.page(syncsPage).See("Last copies", "1 tag, 8.4 MB in ", "B/s: team/web:1")

	push("2", 8<<20)
	set.Syncs()[0].Refresh()
	r.page(tagsPage)
	r.Await("another lag", "! missing team/web:2")
	r.screen.Show("tag/tokyo/team/web:2")
	near.Shape(0, crawl)
	r.Press("y").pick("team/web:2")
	carryOut()
	r.page(syncsPage)
	r.Await("it moves", "sending")
	r.Press("x")
	carryOut()
	ended(actions.Cancelled)
	if _, there := far.Digest("team/web", "2"); there || far.Broken() != nil {
		t.Errorf("the cancelled tag is there: %v, broken: %v", there, far.Broken())
	}
}
