package ringpush_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"ringside/actions/reading/readingtest"
	"ringside/actions/reading/ringpush"
	"ringside/backends/swift"
)

func TestPushes(t *testing.T) {
	type overview = *swift.Overview
	pass := func(failure, handoffs, removed int64) func(overview) {
		return func(o overview) {
			r := &o.Nodes[1].Facts.Replication.Object.Value
			r.Attempted, r.Failure, r.Handoffs, r.Removed = 200, failure, handoffs, removed
		}
	}
	arrived := func(written, seen time.Duration, changed bool) func(overview) {
		return func(o overview) {
			o.Policies[0].Changed = readingtest.Noon.Add(-written)
			o.Nodes[1].Facts.Arrived = map[string]swift.Arrival{"object": {MD5: o.Policies[0].Ring.File().MD5, At: readingtest.Noon.Add(-seen), Changed: changed}}
		}
	}
	seen := func(r swift.Rebalance) func(overview) {
		return func(o overview) {
			o.Policies[1].Changed = readingtest.Noon
			record := &swift.RingPlacement{}
			record.Read, record.Rebalance = map[string]bool{"n1/d1": true}, r
			o.Placement = &swift.Placement{Rings: map[string]*swift.RingPlacement{"object-1": record}}
		}
	}
	dead := func(added ...string) func(overview) {
		return func(o overview) {
			o.Placement = &swift.Placement{Rings: map[string]*swift.RingPlacement{"object": {Added: added}}}
			for _, n := range o.Nodes[:2] {
				n.Devices[0].State = swift.Unmounted
				o.Policies[0].At = append(o.Policies[0].At, n.Devices[0])
			}
		}
	}
	power := func(next int, finished ...swift.Relinked) func(overview) {
		return func(o overview) {
			o.Policies[0].Ring.Ring = readingtest.TinyRing(t, next)
			for _, n := range o.Nodes {
				n.Facts.Relinker.Value.Finished = finished
			}
		}
	}
	for name, c := range map[string]struct {
		change func(overview)
		safe   string // for the replicated ring, then the erasure-coded one
		says   string // for the first ring
	}{
		"all has come through":          {func(overview) {}, "yes yes", ""},
		"transfers failed":              {pass(1, 0, 0), "no unknown", "1 has failed transfers in the last pass: n2"},
		"transfers failed uncounted":    {pass(0, 157, 0), "no unknown", "1 has failed transfers in the last pass: n2"},
		"no replication server":         {func(o overview) { o.Nodes[1].Facts.Unserved = []string{"n2:6300"} }, "unknown unknown", "1 has no server on the replication address: n2"},
		"data is moving":                {pass(0, 52, 15), "no yes", "1 is still moving data: n2"},
		"a write to a handoff":          {pass(0, 2, 1), "yes yes", ""},
		"fragments may have moved":      {func(o overview) { o.Policies[1].Changed = readingtest.Noon.Add(-2 * time.Hour) }, "yes unknown", ""},
		"fragments were seen in place":  {seen(swift.Rebalance{Moved: 9}), "yes yes", ""},
		"fragments are on their way":    {seen(swift.Rebalance{Moved: 9, Waiting: 1}), "yes no", ""},
		"a dead disk":                   {dead(), "yes yes", ""},
		"new disks are not mounted":     {dead("n1/d1", "n2/d1"), "no yes", "2 new disks cannot take their data: n1/d1, n2/d1"},
		"a ring that was built earlier": {arrived(11*time.Hour, 0, false), "unknown yes", "first saw this ring there: n2"},
		"pushed late":                   {arrived(2*time.Hour, time.Minute, true), "no yes", "1 has not replicated since: n2"},
		"not yet reloaded":              {arrived(2*time.Hour, 90*time.Minute+10*time.Second, true), "no yes", "1 has not replicated since: n2"},
		"pushed late, then a pass":      {arrived(2*time.Hour, 91*time.Minute, true), "yes yes", ""},
		"an old ring at first sight":    {arrived(13*time.Hour, 0, false), "yes yes", ""},
		"a new ring at first sight":     {arrived(2*time.Hour, 80*time.Minute, false), "unknown yes", "first saw this ring there: n2"},
		"not relinked":                  {power(2), "no yes", "4 have not finished swift-object-relinker relink"},
		"relinked":                      {power(2, swift.Relinked{Device: "d1", Power: 1, NextPower: 2}), "yes yes", ""},
		"another policy is relinked":    {power(2, swift.Relinked{Device: "d1", Policy: 1, Power: 1, NextPower: 2}), "no yes", "relink"},
		"not cleaned up":                {power(1, swift.Relinked{Device: "d1", Power: 0, NextPower: 1}), "no yes", "cleanup"},
		"a node has another ring": {func(o overview) {
			o.Files[0].Groups = []swift.Group{{MD5: "a", Members: []string{"n1", "n2", "n3", "proxy p"}}, {MD5: "old", Members: []string{"n4"}}}
		}, "no yes", "1 has a different ring: n4"},
		"most have another than we": {func(o overview) { o.Files[0].Ours = "b" }, "no yes", "5 have a ring that differs from ours: n1, n2, n3 and 2 more"},
		"a node has none":           {func(o overview) { o.Files[0].Missing = []string{"n2"} }, "no yes", "1 has no readable ring: n2"},
		"a node cannot read it":     {func(o overview) { o.Files[0].Unreadable = []string{"n2"} }, "no yes", "1 has no readable ring: n2"},
		"a node does not tell":      {func(o overview) { o.Files[0].Unknown = []string{"n2"} }, "unknown yes", "1 does not report its ring: n2"},
		"a proxy is down":           {func(o overview) { o.Proxies[0].State = swift.Down }, "unknown unknown", "proxy p"},
		"a proxy never answered":    {func(o overview) { o.Proxies[0].Facts = nil }, "unknown unknown", "proxy p"},
		"a proxy without recon":     {func(o overview) { o.Proxies[0].Facts = &swift.Proxy{} }, "unknown unknown", "proxy p"},
		"replicated before": {func(o overview) {
			o.Nodes[1].Facts.Replication.Object.Value.Last = readingtest.Noon.Add(-3 * time.Hour)
		}, "no yes", "1 has not replicated since: n2"},
		"reconstructed before": {func(o overview) { o.Nodes[1].Facts.Reconstruction.Value.Last = readingtest.Noon.Add(-30 * time.Hour) }, "yes no", ""},
		"the pass was under way": {func(o overview) {
			o.Nodes[1].Facts.Replication.Object.Value.Took = time.Hour + time.Second
		}, "no yes", "1 has not replicated since: n2"},
		"a node that never answered": {func(o overview) { o.Nodes[1].Facts = nil }, "unknown unknown", "1 does not report its last pass: n2"},
		"a daemon that never ran":    {func(o overview) { o.Nodes[1].Facts.Replication.Object.Null = true }, "unknown yes", "n2"},
		"a node without its devices": {func(o overview) { o.Nodes[1].Devices, o.Nodes[1].Facts = nil, nil }, "yes yes", ""},
		"no is more than unknown": {func(o overview) {
			o.Files[0].Unknown = []string{"n2"}
			o.Nodes[0].Facts.Replication.Object.Value.Last = readingtest.Noon.Add(-3 * time.Hour)
		}, "no yes", "1 has not replicated since: n1; 1 does not report its ring"},
		"nobody knows when": {func(o overview) { o.Policies[0].Changed = time.Time{} }, "unknown yes", "the ring's write time is unknown"},
		"the hours are not over": {func(o overview) { o.Policies[0].Builder.LastMoves = readingtest.Noon.Add(-10 * time.Minute) }, "no yes",
			"min_part_hours (1 h) expires in 50 min"},
		"without a builder":  {func(o overview) { o.Policies[0].Builder = nil }, "yes yes", ""},
		"our rings are gone": {func(o overview) { o.RingsErr = errors.New("x") }, "unknown unknown", "cannot reload our ring files"},
	} {
		t.Run(name, func(t *testing.T) {
			o := readingtest.PushedRings(t)
			c.change(o)
			list := ringpush.Pushes(o)
			if got := string(list[0].Safe) + " " + string(list[1].Safe); got != c.safe {
				t.Errorf("%s, want %s: %q %q", got, c.safe, list[0].Because, list[1].Because)
			}
			if said := strings.Join(list[0].Because, "; "); !strings.Contains(said, c.says) {
				t.Errorf("%q does not say %q", said, c.says)
			}
			for _, p := range list {
				if (p.Safe == ringpush.Yes) != (len(p.Because) == 0) {
					t.Errorf("%s because %q", p.Safe, p.Because)
				}
				if (p.Left != "") != (p.Policy.Builder == nil) {
					t.Errorf("not looked at: %q", p.Left)
				}
			}
		})
	}
}

func TestSettled(t *testing.T) {
	for list, want := range map[string]ringpush.Answer{"": ringpush.Uncertain, "yes": ringpush.Yes, "yes yes": ringpush.Yes, "yes unknown": ringpush.Uncertain, "unknown no": ringpush.No, "no unknown": ringpush.No, "no yes": ringpush.No} {
		var pushes []ringpush.Push
		for _, a := range strings.Fields(list) {
			pushes = append(pushes, ringpush.Push{Safe: ringpush.Answer(a)})
		}
		if got := ringpush.Settled(pushes); got != want {
			t.Errorf("%q: %s, want %s", list, got, want)
		}
	}
}

func TestADrainedNodeIsEmptyOnlyIfSeenSo(t *testing.T) {
	for want, d := range map[ringpush.Answer]swift.DeviceView{ringpush.Uncertain: {}, ringpush.Yes: {RemainsKnown: true}, ringpush.No: {RemainsKnown: true, Remains: []string{"async_pending"}}} {
		d.Draining = true
		o := &swift.Overview{Nodes: []*swift.NodeView{{Devices: []*swift.DeviceView{&d, {Draining: true, RemainsKnown: true}}}}}
		if got := ringpush.Drains(o); len(got) != 1 || got[0].Empty != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
