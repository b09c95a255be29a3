package impact

import (
	"slices"
	"testing"
	"time"

	"ringside/backends/swift"
)

// level returns the level of one finding for the loss of the hosts, or "".
func (r *ringed) level(id string, hosts ...string) string {
	list := HostLoss(r.fleet, r.store.State(), hosts, time.Now())
	if i := slices.IndexFunc(list, func(l Loss) bool { return l.ID == id }); i >= 0 {
		return list[i].Level
	}
	return ""
}

func TestPossibleLossCounts(t *testing.T) {
	t.Parallel()
	r := newRinged(t)
	hosts := []string{"sw001", "sw002", "sw003"}
	r.look()
	for _, h := range hosts {
		for _, d := range []string{"d1", "d2", "d3"} {
			r.lab.Empty(h, d)
		}
	}
	if o := r.look(); len(lacking(o)) != 9 {
		t.Fatalf("backfilling: %v", diskNames(lacking(o)))
	}
	for _, down := range [][]string{hosts, hosts[:1]} {
		if got := r.level("partitions/unreadable", down...); got != "block" {
			t.Errorf("%v may hold the last copies: %q", down, got)
		}
	}
}

func TestReplicasOnTheirWay(t *testing.T) {
	t.Parallel()
	r := newRinged(t)
	o := r.look()
	if got := r.level("partitions/unarrived", "sw001", "sw002"); got != "" {
		t.Errorf("settled: %q", got)
	}
	r.lab.Delay(o.Nodes[7].Host, 20*time.Hour)
	r.look()
	if got := r.level("partitions/unarrived", "sw001", "sw002"); got != "warn" {
		t.Errorf("one replica is left, and may not have arrived: %q", got)
	}
	if got := r.level("partitions/unarrived", "sw001"); got != "" {
		t.Errorf("two replicas are left: %q", got)
	}
}

func TestDisksThatHaveNotDrained(t *testing.T) {
	t.Parallel()
	o := pushed(t)
	n := o.Nodes[3]
	d := &swift.DeviceView{Node: n, Draining: true, In: []swift.Member{{Ring: "object"}}, Usage: &swift.Usage{}}
	d.Usage.Mounted, d.Usage.Size, d.Usage.Used = true, 100, 50
	n.Host, n.Devices = "n4", []*swift.DeviceView{d}
	o.Devices = n.Devices
	if undrained(o, []string{"n4"}) != nil {
		t.Error("the ring has settled, so the data is not Swift's")
	}
	n.Skipping = []swift.Kind{swift.Object}
	if p := Pushes(o)[0]; p.Safe != Uncertain {
		t.Errorf("a pass that looked at nothing: %s, %q", p.Safe, p.Because)
	}
	if len(undrained(o, []string{"n4"})) != 1 || undrained(o, []string{"n1"}) != nil {
		t.Error("only n4 has data left to hand over")
	}
	if d.Usage.Used = 1; undrained(o, []string{"n4"}) != nil {
		t.Error("the disk is empty")
	}
}
