package rings

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/ringpush"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// newOverview has three replicas on one disk in each of the given zones. Each disk is 80% full.
func newOverview(t *testing.T, zones ...int) (*swift.Overview, *swift.PolicyView) {
	v := &swift.PolicyView{}
	spec := ring.Spec{PartPower: 2, Rows: [][]uint16{{0, 1, 2, 3}, {1, 2, 3, 0}, {2, 3, 0, 1}}}
	for id, zone := range zones {
		ip := fmt.Sprint("192.0.2.", id)
		spec.Devices = append(spec.Devices, &ring.Device{ID: id, Zone: zone, IP: ip, Port: 6200, Name: "d1", Weight: 100})
		v.At = append(v.At, &swift.DeviceView{Node: &swift.NodeView{Name: ip, State: swift.Up}, Name: "d1", State: swift.DeviceOK, Parts: 3,
			In: []swift.Member{{Ring: "object", Kind: swift.Object, Parts: 3, Weight: 100}}, Usage: &swift.Usage{Mounted: true, Size: 1000, Used: 800}})
	}

	r, err := ring.New(spec)
	if err != nil {
		t.Fatal(err)
	}
	v.Ring = ring.Named{Ring: r, Name: "object", Kind: swift.Object}
	return &swift.Overview{Policies: []*swift.PolicyView{v}, Devices: v.At, Rings: &swift.Rings{Rings: []ring.Named{v.Ring}}}, v
}

func goalFor(action string, d ring.Device) goal {
	return goal{Action: action, Step: 30, Disks: map[string][]ring.Device{"object": {d}}}
}

func expectText(t *testing.T, got any, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("got %v, want %q", got, want)
	}
}

func TestCommandsOfARound(t *testing.T) {
	o, v := newOverview(t, 1, 2, 3, 4)
	v.Builder = &ring.Builder{MinPartHours: 24}
	old := *v.Ring.Device(2)
	old.ID = 0 // as if that ID had been reused
	fresh := ring.Device{Region: 1, Zone: 5, IP: "2001:db8::1", Port: 6200, ReplicationIP: "192.0.2.9", ReplicationPort: 6300, Name: "sdb", Weight: 7.28}

	expectText(t, goalFor(Add, fresh).listCommands(o, v), "[[add r1z5-[2001:db8::1]:6200R192.0.2.9:6300/sdb 2.19] [rebalance --force --seed 1]]")
	expectText(t, goalFor(Add, fresh).listWeights(v.Ring), "[2.19 4.38 6.57 7.28]")
	expectText(t, goalFor(Drain, old).listCommands(o, v), "[[set_weight d2 70] [rebalance --force --seed 1]]")
	expectText(t, goalFor(Drain, old).listWeights(v.Ring), "[70 40 10 0]")
	expectText(t, goalFor(Remove, old).listCommands(o, v), "[[remove --yes d2] [set_min_part_hours 256] [rebalance --force --seed 1] [set_min_part_hours 24]]")

	v.Ring.Device(2).Weight = 0
	expectText(t, goalFor(Drain, old).listCommands(o, v), "[[rebalance --force --seed 1]]")
}

func TestADrainStopsAtItsWeight(t *testing.T) {
	o, v := newOverview(t, 1, 2, 3, 4)
	v.Builder = &ring.Builder{}
	g := goalFor(Drain, *v.Ring.Device(2))
	g.Until = new(55.0)
	g.Overload = 12

	expectText(t, g.listWeights(v.Ring), "[70 55]")
	expectText(t, g.listCommands(o, v), "[[set_overload 12%] [set_weight d2 70]")
	v.Ring.Device(2).Weight = 55
	if g.endsInRemoval() || g.listEdits(v.Ring) != nil {
		t.Errorf("got %v, want the disk to stay at its weight", g.listCommands(o, v))
	}
}

func TestANewDiskJoinsTheRingsOfItsPeers(t *testing.T) {
	o, v := newOverview(t, 1, 2, 3, 4)
	o.Policies = append(o.Policies, &swift.PolicyView{})
	ssd := v.At[3]
	ssd.Name = "ssd"
	ssd.Usage.Size = 100
	ssd.In = []swift.Member{{Ring: "account"}}
	j := joiner{now: o, earlier: earlierRuns{{goal: goalFor(Remove, ring.Device{IP: "192.0.2.9", Name: "back"})}}}

	for _, c := range []struct {
		name string
		size int64
		want string
	}{
		{"ssd", 100, "[account]"}, {"ssd", 200, "[account]"}, {"d1", 100, "[account]"},
		{"d1", 2000, "[object]"}, {"d9", 1020, "[object]"}, {"back", 100, "[object]"},
		{"d9", 400, "[]"}, {"d1", 200, "[]"},
	} {
		if got := fmt.Sprint(j.findUsualRings("192.0.2.9/"+c.name, c.name, c.size)); got != c.want {
			t.Errorf("%s of size %d joins %s, want %s", c.name, c.size, got, c.want)
		}
	}
}

func TestEachNodeGetsItsZone(t *testing.T) {
	j := joiner{fleet: &fleet.Fleet{}, now: &swift.Overview{Nodes: []*swift.NodeView{{Name: "a"}, {Name: "b"}, {Name: "c"}}}}
	for given, want := range map[string]string{
		"r1z1":          "map[a:r1z1 b:r1z1]",
		"b=r1z2,r1z1":   "map[a:r1z1 b:r1z2]",
		"r1z1,r1z2":     "say which node",
		"c=r1z1":        "not among those to add",
		"a=r1z1,a=r1z2": "two values",
	} {
		j.args = actions.Args{"zone": given}
		expectText(t, fmt.Sprint(j.assignToNodes("zone", []ring.Device{{IP: "a"}, {IP: "b"}})), want)
	}
}

func TestAnAdditionDoesNotIgnoreAnotherPlace(t *testing.T) {
	o, v := newOverview(t, 1, 2, 3, 4)
	o.Nodes = []*swift.NodeView{v.At[1].Node, v.At[2].Node}
	disks := []ring.Device{newDevice(1, 1, 1), newDevice(2, 2, 1)}

	for _, c := range []struct{ arg, value, want string }{
		{"zone", "", "<nil>"},
		{"zone", "r1z2", "<nil>"},
		{"zone", "192.0.2.1=r1z1", "<nil>"},
		{"zone", "r1z3", "with r1z1, not r1z3"},
		{"zone", "192.0.2.1=r1z2", "with r1z1, not r1z2"},
		{"replication-ip", "192.0.2.1=192.0.2.1", "<nil>"},
		{"replication-ip", "192.0.2.1=192.0.2.9", "with 192.0.2.1, not 192.0.2.9"},
	} {
		j := joiner{now: o, args: actions.Args{c.arg: c.value}}
		j.zones = must(j.assignToNodes("zone", disks))
		j.replicationIPs = must(j.assignToNodes("replication-ip", disks))
		expectText(t, j.checkUnmoved(map[string][]ring.Device{"object": disks}), c.want)
	}
}

func TestOnlyDeadOrEmptyDisksAreRemoved(t *testing.T) {
	o, v := newOverview(t, 1, 2, 3, 4)
	g, d := goalFor(Remove, *v.Ring.Device(0)), v.At[0]

	d.Parts = 0
	expectText(t, g.checkRemovable(o), "not dead, and not confirmed to be empty")
	d.Remains, d.RemainsKnown = []string{"async_pending"}, true
	expectText(t, g.checkRemovable(o), "not dead, and not confirmed to be empty")
	d.State = swift.Unmounted
	expectText(t, g.checkRemovable(o), "<nil>")
	expectText(t, goalFor(Drain, *v.Ring.Device(0)).checkRemovable(o), "not dead, and not confirmed to be empty")
	expectText(t, goalFor(Drain, *v.Ring.Device(1)).checkDead(o), "ringside swift rings remove 192.0.2.0/d1")
}

func TestAdviceNamesANodeOnlyForAllItsDisks(t *testing.T) {
	_, v := newOverview(t, 1, 1, 2, 3)
	node := v.At[0].Node
	node.Devices = v.At[:2]
	v.At[1].Node, v.At[1].Name = node, "d2"

	expectText(t, nameTargets(v.At[:3]), "[192.0.2.0 192.0.2.2/d1]")
	expectText(t, nameTargets(v.At[1:3]), "[192.0.2.0/d2 192.0.2.2/d1]")
}

func TestARemovedDiskIsNotAddedAgain(t *testing.T) {
	o, v := newOverview(t, 1, 2, 3, 4)
	g, gone := goalFor(Add, ring.Device{IP: "192.0.2.9", Name: "d1", Weight: 100}).keepPresent(o)

	expectText(t, gone, "[192.0.2.9/d1]")
	if !g.isReached(o) || len(g.listRings(o)) != 1 {
		t.Errorf("got the edits %v for %d rings, want none and the ring still watched", g.listEdits(v.Ring), len(g.listRings(o)))
	}
}

func TestUnfitBuildersAreRefusedByName(t *testing.T) {
	o, v := newOverview(t, 1, 2, 3, 4)
	g := goalFor(Drain, *v.Ring.Device(0))

	expectText(t, g.checkBuilders(o), "no object.builder")
	v.Builder = &ring.Builder{Version: 7}
	expectText(t, g.checkBuilders(o), "object.builder does not match")
	v.Builder.NextPartPower = 3
	expectText(t, g.checkBuilders(o), "partition power of object")
	v.Composite = true
	expectText(t, g.checkBuilders(o), "object is a composite ring")
}

func TestMinPartHoursCountFromThePush(t *testing.T) {
	o, v := newOverview(t, 1, 2, 3, 4)
	built := time.Unix(1e9, 0)
	v.Builder = &ring.Builder{MinPartHours: 24, LastMoves: built}
	g := goalFor(Drain, *v.Ring.Device(0))

	expectText(t, g.findEarliestRebalance(o, nil).Sub(built), "24h")
	expectText(t, g.findEarliestRebalance(o, &round{Pushed: built.Add(time.Hour)}).Sub(built), "25h")
}

func TestAChangeExcludesWorkOnlyInItsCluster(t *testing.T) {
	var p params
	p.Cluster = fleet.Target{Kind: fleet.KindCluster, Name: "objects"}
	p.Hosts = []string{"sw1"}
	change := footprintOf([]actions.StepRecord{{Effects: p.effects()}})

	waves := actions.StepRecord{Target: actions.Turns}
	reboot := func(host string) actions.StepRecord {
		return actions.StepRecord{Effects: actions.TakesDown.On(fleet.Target{Kind: fleet.KindHost, Name: host})}
	}
	for name, c := range map[string]struct {
		steps []actions.StepRecord
		want  bool
	}{
		"maintenance of a node":  {[]actions.StepRecord{waves, reboot("sw1")}, true},
		"maintenance elsewhere":  {[]actions.StepRecord{waves, reboot("web1")}, false},
		"a command on a node":    {[]actions.StepRecord{reboot("sw1")}, false},
		"one of its disks":       {[]actions.StepRecord{{Target: fleet.Target{Kind: fleet.KindDevice, Scope: "objects"}}}, true},
		"another cluster's disk": {[]actions.StepRecord{{Target: fleet.Target{Kind: fleet.KindDevice, Scope: "archive"}}}, false},
	} {
		if got := change.isDisturbedBy(footprintOf(c.steps)); got != c.want {
			t.Errorf("%s: excluded is %v, want %v", name, got, c.want)
		}
	}
}

func TestTheSlowestRingGivesTheTimeLeft(t *testing.T) {
	move := func(perHour float64) ringpush.Push {
		return ringpush.Push{Policy: &swift.PolicyView{}, Settling: swift.Settling{Rebalance: swift.Rebalance{Waiting: 60, PerHour: perHour}}}
	}
	expectText(t, describeTimeLeft([]ringpush.Push{move(10), move(60)}), "about 6 h left")
	expectText(t, describeTimeLeft([]ringpush.Push{move(10), move(0)}), "at least 6 h left")
}
