package swift

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	plans "ringside/actions/swift"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Marked items count as down, on top of what is already down, and the figures match the
// backend's.
func TestWhatIfFollowsTheMarks(t *testing.T) {
	w := troubled(t)
	r := newRobot(t, w, 80, 21).page(nodesPage)
	r.Miss("on top of what is down")
	r.Press("space", "space")
	r.See("If 2 nodes go down, on top of what is down now")
	want, _ := w.overview().WhatIf(swift.Selection{Nodes: []string{"sw001", "sw002"}})
	gold := want[2]
	r.See(fmt.Sprintf("%s → %s", span(gold.Now.AtLeast.Degraded, gold.Now.AtMost.Degraded), span(gold.Then.AtLeast.Degraded, gold.Then.AtMost.Degraded)))
	r.page(disksPage).Press("end", "up", "space")
	r.See("If 2 nodes and 1 disk go down")
	r.Press("i").See("If 2 nodes")
	r.Press("esc").Miss("If 2 nodes")
	if n := len(r.screen.nodes.Marked()) + len(r.screen.disks.Marked()); n > 0 {
		t.Errorf("esc left %d marks", n)
	}
	r.page(nodesPage).Press("home", "space").See("If sw001 (4 disks) goes down")
}

func TestWhatIfWithoutMarksTakesTheSelection(t *testing.T) {
	r := newRobot(t, troubled(t), 80, 21).page(nodesPage)
	r.Press("i").See("If sw001 (4 disks) goes down")
	r.Press("space").See("If 2 nodes go down")
}

// The screen never waits for a what-if. It keeps showing the previous answer, runs one
// computation at a time, and eventually answers the latest question.
func TestWhatIfIsWorkedOutBeside(t *testing.T) {
	r := newRobot(t, troubled(t), 80, 21).page(nodesPage)
	r.Press("space")
	before := r.Frame()
	r.Hold = true
	r.Press("space", "space", "space")
	if len(r.Held) != 1 {
		t.Fatalf("%d questions are worked out at once", len(r.Held))
	}
	if !strings.Contains(before, "If sw001") || !strings.Contains(r.Frame(), "If 4 nodes go down") {
		t.Error("the question is not the one that is asked")
	}
	stale := r.Frame()
	if got, want := figuresOf(stale), figuresOf(before); got != want {
		t.Errorf("figures that nobody asked for:\n%s\nwant those of before:\n%s", got, want)
	}
	r.Release()
	if r.screen.ask.busy || !r.screen.ask.current() || len(r.screen.ask.known.to.nodes) != 4 {
		t.Errorf("the last question is not answered: %+v", r.screen.ask.known.to)
	}
	if figuresOf(r.Frame()) == figuresOf(before) {
		t.Error("the figures did not change")
	}
	// Unmarking needs no computation, because the answer with no marks is cached.
	r.Hold = true
	r.Press("esc")
	if !r.screen.ask.current() || r.screen.ask.asked.asks() {
		t.Error("the answer without marks is forgotten")
	}
}

func figuresOf(frame string) string {
	_, panel, _ := strings.Cut(frame, "NO QUORUM")
	return panel
}

// A snapshot triggers a new what-if only if something relevant changed, such as a node going
// down.
func TestWhatIfAsksOnlyWhenItMust(t *testing.T) {
	w := calm(t, 16, 4)
	r := newRobot(t, w, 80, 21).page(nodesPage).Press("space")
	known := r.screen.ask.known.to.o
	r.Tick()
	if r.screen.ask.known.to.o != known {
		t.Error("the same question was worked out again")
	}
	w.silence("sw009")
	r.Tick()
	if r.screen.ask.known.to.o == known || !r.screen.ask.current() {
		t.Error("a node that went down is not in the answer")
	}
}

// In a healthy cluster, any one node is safe to take down, and so is the largest safe set
// once it is marked.
func TestSafe(t *testing.T) {
	w := calm(t, 16, 4)
	r := newRobot(t, w, 140, 37).page(nodesPage)
	for _, n := range r.screen.nodes.All() {
		c, _ := w.overview().WhatIf(swift.Selection{Nodes: []string{n.Name}})
		below, parts := 0, 0
		for _, d := range n.Devices {
			parts += d.Parts
		}
		for _, f := range c {
			below += f.Then.AtMost.BelowQuorum
		}
		if (below == 0) != n.loss.safe() || n.loss.belowQuorum != below || n.loss.replicas != parts {
			t.Errorf("%s: %+v, want %d below quorum", n.label, n.loss, below)
		}
	}
	r.Press("m")
	marked := r.screen.nodes.Marked()
	if toast, ok := r.Last().(screen.Toast); !ok || toast.Bad != (len(marked) == 0) {
		t.Errorf("N said %+v", r.Last())
	}
	for _, f := range r.screen.ask.known.figures {
		if f.Then.AtMost.BelowQuorum > 0 {
			t.Errorf("the safe set puts %d partitions of %s below quorum", f.Then.AtMost.BelowQuorum, f.Policy.Ring.Name)
		}
	}
	r.Press("esc", "home", "n")
	n, _ := r.screen.nodes.Current()
	if l := r.Last().(screen.Toast); n.Key() == address(0) && !l.Bad {
		t.Error("n went nowhere and said nothing")
	} else if n.Key() != address(0) && !n.loss.safe() {
		t.Errorf("n went to %s, which is not safe", n.label)
	}
}

// With only replicated rings, a whole zone is safe to take down, and the n key steps
// through the safe nodes.
func TestNextSafeWalks(t *testing.T) {
	w := calm(t, 16, 4)
	w.rings.Rings = w.rings.Rings[:3]
	w.put(swift.RingsSource("objects"), &swift.Rings{Cluster: "objects", Rings: w.rings.Rings, Conf: w.rings.Conf}, nil)
	r := newRobot(t, w, 140, 37).page(nodesPage)
	r.Press("n", "space") // sw002 is marked
	if got := r.screen.ask.asked.nodes; len(got) != 1 || got[0] != address(1) {
		t.Fatalf("marked %v", got)
	}
	for _, n := range r.screen.nodes.All() {
		if n.Zone == 2 && !n.loss.safe() {
			t.Errorf("%s is in the zone of the marked one and not safe: %+v", n.label, n.loss)
		}
	}
	r.Press("n")
	if n, _ := r.screen.nodes.Current(); n.Zone != 2 || n.label == "sw002" {
		t.Errorf("the next safe node is %s of zone %d", n.label, n.Zone)
	}
	r.Press("m")
	if n := len(r.screen.nodes.Marked()); n < 4 {
		t.Errorf("the largest safe set has %d nodes, a zone has 4", n)
	}
}

// Actions apply to hosts.
func TestActsAreOnHosts(t *testing.T) {
	r := newRobot(t, troubled(t), 80, 21).page(nodesPage)
	r.Press("X")
	want := screen.Act{Action: "power.off", Targets: []fleet.Target{{Kind: fleet.KindHost, Name: "sw001", Site: "tokyo", Environment: "production"}}}
	if got := fmt.Sprintf("%+v", r.Last()); got != fmt.Sprintf("%+v", want) {
		t.Errorf("X asks for %s", got)
	}
	r.Press("space", "space", "a")
	if m, ok := r.Last().(screen.Menu); !ok || len(m.Targets) != 2 || len(r.screen.Selection()) != 2 {
		t.Errorf("a asks for %+v, the selection is %v", r.Last(), r.screen.Selection())
	}
	r.Press("end", "space", "X") // sw016 is not a host in the fleet
	if m, ok := r.Last().(screen.Toast); !ok || !m.Bad || !strings.Contains(m.Text, "10.0.0.16") || r.screen.Selection() != nil {
		t.Errorf("a node without a host: %+v", r.Last())
	}
	r.page(disksPage)
	if m, ok := r.Press("a").Last().(screen.Menu); !ok || len(m.Targets) != 1 || m.Targets[0].Kind != "device" {
		t.Errorf("a on a disk asks for %+v", r.Last())
	}
	r.page(nodesPage).Press("esc", "home", "enter", "X")
	if m, ok := r.Last().(screen.Act); !ok || m.Targets[0].Name != "sw001" {
		t.Errorf("X on an opened node asks for %+v", r.Last())
	}
}

// Show can jump to every kind of subject, even before anything has been read.
func TestShow(t *testing.T) {
	r := newRobot(t, troubled(t), 80, 21)
	r.screen.Show("node/objects/sw007")
	if n, _ := r.screen.nodes.Current(); r.screen.tab != nodesPage || n.label != "sw007" {
		t.Errorf("at %s of page %d", n.label, r.screen.tab)
	}
	r.screen.Show("device/objects/sw009/d3")
	if d, _ := r.screen.disks.Current(); r.screen.tab != disksPage || d.label != "sw009/d3" {
		t.Errorf("at %s of page %d", d.label, r.screen.tab)
	}
	r.screen.Show("cluster//objects")
	if r.screen.tab != overviewPage {
		t.Errorf("the cluster is on page %d", r.screen.tab)
	}

	w := troubled(t)
	known := w.store
	w.store = calm(t, 4, 2).store // start with a different snapshot
	late := newRobot(t, w, 80, 21)
	late.screen.Show("node/objects/sw011")
	late.screen.Do(keymap.Open)
	if late.screen.detail != nil {
		t.Fatal("something else was opened")
	}
	w.store = known
	late.Tick()
	if late.screen.detail == nil || late.screen.detail.label != "sw011" {
		t.Error("what was meant is not opened as soon as it is known")
	}
	if looking := late.screen.Looking(); fmt.Sprint(looking) != "map[swift/objects:[10.0.0.11]]" {
		t.Errorf("looking at %v", looking)
	}
}

func TestBackLeavesStepByStep(t *testing.T) {
	r := newRobot(t, troubled(t), 80, 21).page(nodesPage)
	r.Press("space", "/").Text("sw00").Press("enter", "enter")
	for _, step := range []struct {
		what string
		left func() bool
	}{
		{"the node", func() bool { return r.screen.detail == nil }},
		{"the filter", func() bool { return len(r.screen.nodes.Shown()) == 16 }},
		{"the marks", func() bool { return len(r.screen.nodes.Marked()) == 0 }},
		{"the page", func() bool { return r.screen.tab == overviewPage }},
	} {
		if step.left() {
			t.Fatalf("%s was left too early", step.what)
		}
		if !r.screen.Back() || !step.left() {
			t.Fatalf("%s is not left", step.what)
		}
	}
	if r.screen.Back() {
		t.Error("there was nothing left to leave")
	}
}

func TestRingsMenuPlansForTheSelection(t *testing.T) {
	r := newRobot(t, troubled(t), 80, 21)
	r.page(nodesPage).Press("home", "B")
	r.Answer(kit.Item{ID: "Drain sw001"})
	if act, _ := r.Last().(screen.Act); act.Action != "rings.drain" || fmt.Sprint(act.Targets) != "[objects/sw001]" {
		t.Errorf("got %+v, want a drain of sw001", r.Last())
	}
}

// The key asks for a policy and opens a plan. The latest result stays on screen.
func TestProbe(t *testing.T) {
	w := troubled(t)
	r := newRobot(t, w, 80, 21)
	r.Press("H")
	r.Answer(nil)
	if _, ok := r.Last().(screen.Act); ok {
		t.Fatal("a plan although nobody chose")
	}
	r.Press("H")
	r.Answer(kit.Item{ID: "archive"})
	act, ok := r.Last().(screen.Act)
	if !ok || act.Action != plans.Probe || act.Args["storage-policy"] != "archive" || fmt.Sprint(act.Targets) != "[objects]" {
		t.Fatalf("asked for %+v", r.Last())
	}
	step := func(s actions.Status, err, out string) actions.StepRecord {
		return actions.StepRecord{Status: s, Error: err, Output: []string{"found done", out}}
	}
	run := actions.RunRecord{Kind: plans.Probe, Targets: act.Targets, Params: []byte(`{"policy":"archive"}`), Status: actions.Running, Alive: true,
		Steps: []actions.StepRecord{step(actions.Succeeded, "", "written in 12 ms"), step(actions.Succeeded, "", "read back in 3 ms"), step(actions.Succeeded, "", "deleted in 4 ms")}}
	see := func(parts ...string) {
		t.Helper()
		other := run
		other.Kind = "power.on"
		elsewhere := run
		elsewhere.Targets = []fleet.Target{{Kind: fleet.KindCluster, Name: "backup"}}
		older := run
		older.Status = actions.Interrupted
		w.runs = []actions.RunRecord{other, elsewhere, run, older}
		r.Tick()
		r.Press("home", "pgdown", "pgdown").See(parts...)
	}
	r.Miss("test object")
	see("writing, reading back and deleting an object")
	run.Status, run.Alive, run.Ended = actions.Succeeded, false, w.now.Add(-3*time.Minute)
	see("● test object", "3m ago, policy archive: written in 12 ms, read back in 3 ms,", "deleted in 4 ms")
	run.Status, run.Steps[1] = actions.Failed, step(actions.Failed, "read it back: 503 Service Unavailable", "")
	see("✗ test object", "503 Service Unavailable")
	run.Status = actions.Running
	see("unfinished")
}

// One cluster is shown at a time, a key switches between them, and marks and lookups do not
// carry over.
func TestClusters(t *testing.T) {
	w := troubled(t)
	second := w.fleet.Clusters[0]
	second.Name = "backup"
	w.fleet.Clusters = append(w.fleet.Clusters, second)
	w.put(swift.RingsSource("backup"), &swift.Rings{Cluster: "backup", Rings: w.rings.Rings, Conf: w.rings.Conf}, nil)
	r := newRobot(t, w, 80, 21).See("objects (1 of 2)").page(nodesPage).Press("space", "C")
	r.Answer(kit.Item{ID: "backup"})
	r.See("backup (2 of 2)", "? 16 unknown").Miss("marked")
	r.screen.Show("cluster//objects")
	r.See("objects (1 of 2)")
	newRobot(t, calm(t, 4, 2), 80, 21).Press("C")
}

// The screen shows no status before it has data.
func TestBeforeAnythingIsRead(t *testing.T) {
	w := calm(t, 4, 2)
	empty := &world{fleet: w.fleet, store: w.store, now: noon}
	fresh := calm(t, 4, 2)
	fresh.fleet.Clusters[0].Name = "other"
	r := newRobot(t, &world{fleet: fresh.fleet, store: empty.store, now: noon}, 80, 21)
	r.See("reading the ring files for other").page(nodesPage).See("the rings are not loaded").Miss("● 0 up of 0 ·")
	w.fleet.Clusters[0].Name = "broken"
	w.put(swift.RingsSource("broken"), nil, &fleet.Error{Where: "cluster broken: rings", Trouble: swift.BadFile, Why: "object.ring.gz: unexpected end", Hint: "copy it again"})
	newRobot(t, w, 80, 21).See("unexpected end", "the nodes are unknown until the ring files are read")
	none := newRobot(t, &world{fleet: &fleet.Fleet{}, store: w.store, now: noon}, 80, 21)
	none.See("no Swift cluster found")
	for range pages { // no key may cause a panic when there is no data
		none.Press("tab")
		for _, k := range []string{"L", "H", "C", "c", "w", "down", "end"} {
			none.Press(k)
		}
		if none.screen.tab == nodesPage {
			none.Press("n", "m", "i", "space", "*", "enter", "a", "X", "o")
		}
		none.Frame()
	}
}
