package impact

import (
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions/reading/readingtest"
	"ringside/actions/reading/ringpush"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// level returns the level of one finding for the loss of the hosts, or "".
func level(r *readingtest.Cluster, id string, hosts ...string) string {
	list := HostLoss(r.Fleet, r.Store.State(), hosts, time.Now())
	if i := slices.IndexFunc(list, func(l Loss) bool { return l.ID == id }); i >= 0 {
		return list[i].Level
	}
	return ""
}

func TestPossibleLossCounts(t *testing.T) {
	t.Parallel()
	r := readingtest.NewCluster(t)
	hosts := []string{"sw001", "sw002", "sw003"}
	r.Poll()
	for _, h := range hosts {
		for _, d := range []string{"d1", "d2", "d3"} {
			r.Lab.Empty(h, d)
		}
	}
	if o := r.Poll(); len(ringpush.ListBackfilling(o)) != 9 {
		t.Fatalf("backfilling: %v", ringpush.NameDisks(ringpush.ListBackfilling(o)))
	}
	for _, down := range [][]string{hosts, hosts[:1]} {
		if got := level(r, "partitions/unreadable", down...); got != "block" {
			t.Errorf("%v may hold the last copies: %q", down, got)
		}
	}
}

func TestReplicasOnTheirWay(t *testing.T) {
	t.Parallel()
	r := readingtest.NewCluster(t)
	o := r.Poll()
	if got := level(r, "partitions/unarrived", "sw001", "sw002"); got != "" {
		t.Errorf("settled: %q", got)
	}
	r.Lab.Delay(o.Nodes[7].Host, 20*time.Hour)
	r.Poll()
	if got := level(r, "partitions/unarrived", "sw001", "sw002"); got != "warn" {
		t.Errorf("one replica is left, and may not have arrived: %q", got)
	}
	if got := level(r, "partitions/unarrived", "sw001"); got != "" {
		t.Errorf("two replicas are left: %q", got)
	}
}

func TestDisksThatHaveNotDrained(t *testing.T) {
	t.Parallel()
	o := readingtest.PushedRings(t)
	n := o.Nodes[3]
	d := &swift.DeviceView{Node: n, Draining: true, In: []swift.Member{{Ring: "object"}}, Usage: &swift.Usage{}}
	d.Usage.Mounted, d.Usage.Size, d.Usage.Used = true, 100, 50
	n.Host, n.Devices = "n4", []*swift.DeviceView{d}
	o.Devices = n.Devices
	if listUndrainedDisks(o, []string{"n4"}) != nil {
		t.Error("the ring has settled, so the data is not Swift's")
	}
	n.Skipping = []swift.Kind{swift.Object}
	if p := ringpush.Pushes(o)[0]; p.Safe != ringpush.Uncertain {
		t.Errorf("a pass that looked at nothing: %s, %q", p.Safe, p.Because)
	}
	if len(listUndrainedDisks(o, []string{"n4"})) != 1 || listUndrainedDisks(o, []string{"n1"}) != nil {
		t.Error("only n4 has data left to hand over")
	}
	if d.Usage.Used = 1; listUndrainedDisks(o, []string{"n4"}) != nil {
		t.Error("the disk is empty")
	}
}

// A plan's impact is reported by its worst effect, on top of what is already down.
//
// Promise (data): When a plan takes a storage node down, a replaced disk counts as empty until replication has covered it.
func TestPartitionsOn(t *testing.T) {
	r := readingtest.NewCluster(t)
	r.Poll()
	ask := func(hosts ...string) map[string]string {
		out := map[string]string{}
		for _, l := range HostLoss(r.Fleet, r.Store.State(), hosts, time.Now()) {
			if !strings.HasPrefix(l.ID, "partitions/") || l.Subject != "objects" {
				t.Errorf("unexpected: %+v", l)
			}
			out[l.Level] = l.Text
		}
		return out
	}
	if got := ask("sw001"); got["block"] != "" || !strings.Contains(got["note"], "partitions lose a replica: ") {
		t.Errorf("one host: %v", got)
	}
	if got := ask("sw001", "sw002", "sw003", "sw004"); !strings.Contains(got["block"], "become unreadable") || !strings.Contains(got["warn"], "fall below primary quorum") || !strings.Contains(got["warn"], "writes rely on handoffs") {
		t.Errorf("four hosts: %v", got)
	}
	r.Amend(r.Known().Nodes[4], func(f *swift.Node) {
		f.Quarantined.Value = swift.Quarantine{Quarantined: swift.Quarantined{Objects: 5}, Since: time.Now(), Rose: time.Now()}
	})
	if got := ask("sw001"); !strings.Contains(got["warn"], "5 copies were quarantined on sw005") {
		t.Errorf("one host, and quarantine on another: %v", got)
	}
	if got := ask("sw005"); got["warn"] != "" {
		t.Errorf("the host with the quarantine: %v", got)
	}
	if got := ask("elsewhere"); len(got) != 0 {
		t.Errorf("a host of no cluster: %v", got)
	}
	// Replaced disks are still empty, so losing two hosts destroys the last copies.
	if got := ask("sw002", "sw003"); got["block"] != "" {
		t.Errorf("two hosts: %v", got)
	}
	for _, d := range []string{"d1", "d2", "d3"} {
		r.Lab.Empty("sw001", d)
	}
	r.Poll()
	if got := ask("sw002", "sw003"); !strings.Contains(got["block"], "3 disks are still backfilling and count as down: sw001/d1, sw001/d2, sw001/d3") {
		t.Errorf("two hosts and three empty disks: %v", got)
	}
	// Two hosts are already down. Their loss is not attributed to the plan, but a third host
	// holds the last replica of some partitions.
	r.Lab.Stop("sw001")
	r.Lab.Stop("sw002")
	r.Poll()
	if got := ask("sw003"); got["block"] == "" {
		t.Errorf("a third host: %v", got)
	}
	if got := ask("sw001"); got["block"] != "" || !strings.Contains(got["warn"], "sw001 is not answering and already counted as down") || got["note"] != "" {
		t.Errorf("a host that is silent: %v", got)
	}
	if got := partitionsOn(r.Fleet, &watch.State{}, map[string]bool{"sw001": true}, time.Now()); len(got) != 1 || got[0].Level != "warn" || !strings.Contains(got[0].Text, "impact unknown") {
		t.Errorf("nothing was read: %v", got)
	}
}
