package ringpush

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/swift"
)

// Progress describes a rebalance in one line. It returns "" if no partition is known to be on its way.
func (p Push) Progress() string {
	if p.Waiting == 0 {
		return ""
	}

	text := fmt.Sprintf("%d of %s arrived", p.Moved-p.Waiting, human.Count(p.Moved, "partition"))
	if p.PerHour >= 1 {
		text += fmt.Sprintf(", %.0f an hour", p.PerHour)
	}
	if left, known := p.TimeLeft(); known {
		text += ", about " + human.About(left) + " left"
	}

	if stuck := p.StuckDisks(); stuck != nil {
		return text + "; stuck: " + human.Few(stuck, 4)
	}
	if awaited := p.AwaitedDisks(); awaited != nil {
		return text + "; waiting for " + human.Few(awaited, 4)
	}
	return text + "; Swift cannot reach the rest"
}

// DescribeWait is Progress with one of the partitions, and with what holds them up.
func (p Push) DescribeWait(o *swift.Overview) string {
	if p.Stranded > 0 {
		return strings.Join(p.Because, "; ")
	}

	text := p.Progress()
	open := o.OpenPartitions(p.Policy)
	if i := slices.IndexFunc(open, func(x swift.OpenPartition) bool { return len(x.To)+len(x.From) > 0 }); i >= 0 {
		text += fmt.Sprintf(" (first: partition %d)", open[i].Partition)
	}
	return strings.TrimSuffix(text+"; "+p.ExplainWait(o), "; ")
}

// TimeLeft gives no estimate while something is known to be in the way.
func (p Push) TimeLeft() (left time.Duration, known bool) {
	if p.Stranded > 0 || p.jam != "" || p.listObstacles() != nil {
		return 0, false
	}
	return p.Rebalance.Left()
}

// Obstacle says why a disk cannot receive data and what to do, or returns "".
func Obstacle(d *swift.DeviceView) string {
	if used, _ := d.Fullness(); used >= FullLimit && DescribeDiskFault(d) == "" {
		return fmt.Sprintf("%s is %.0f%% full: free some space, or lower its weight with swift rings drain --weight", d.Label(), 100*used)
	}
	return DescribeDiskFault(d)
}

// DescribeDiskFault is Obstacle without regard to free space.
func DescribeDiskFault(d *swift.DeviceView) string {
	switch {
	case d.Dead():
		return d.Label() + " is " + string(d.State) + ": mount or replace it, or remove it from the ring" + WarnOfReturn(d)
	case d.State == swift.DeviceOff:
		return d.Node.Label() + " does not answer: bring it back, or remove it from the ring" + WarnOfReturn(d)
	case d.State == swift.ReadOnly:
		return d.Label() + " " + d.Why + WarnOfReturn(d)
	}
	return ""
}

// DescribeJam says which disks are too full to send a ring's copies, or returns "". Lowering their
// weight is no remedy, since it would move the only copies.
func DescribeJam(o *swift.Overview, v *swift.PolicyView) string {
	disks := o.ListJammed(v)
	if disks == nil {
		return ""
	}
	return "Swift cannot send copies from " + human.Some(NameDisks(disks)) + " without room to write: free some space there"
}

func (p Push) listObstacles() (obstacles []string) {
	for _, d := range p.Policy.At {
		if d != nil && p.Backlogs[d.ID()].Missing > 0 && Obstacle(d) != "" {
			obstacles = append(obstacles, Obstacle(d))
		}
	}
	return slices.Compact(obstacles)
}

// ReplicationAdvice is for data that does not move, without a known obstacle.
const ReplicationAdvice = "check that Swift can write to these disks, and that rsyncd and the replication daemons run"

// ExplainWait returns what keeps the data from arriving, or "" if it only takes time.
func (p Push) ExplainWait(o *swift.Overview) string {
	if p.jam != "" {
		return p.jam
	}
	if obstacles := p.listObstacles(); obstacles != nil {
		return joinObstacles(obstacles)
	}
	if failure := DescribeFailingReplication(o, p.Policy); failure != "" {
		return failure
	}
	if p.StuckDisks() != nil && p.Dead != nil && p.Policy.Ring.Quorum().Erasure() {
		return ReplicationAdvice + "; Swift may also need fragments from the dead " + human.Some(NameDisks(p.Dead)) + ": mount or replace it"
	}
	if p.StuckDisks() != nil {
		return ReplicationAdvice
	}
	return ""
}

func joinObstacles(obstacles []string) string {
	const few = 3
	if len(obstacles) > few {
		obstacles = append(obstacles[:few:few], fmt.Sprintf("and %d more", len(obstacles)-few))
	}
	return strings.Join(obstacles, "; ")
}

// DescribeEvidence gives the age of the oldest reading of some rings' data, or says that it was not checked.
func DescribeEvidence(now time.Time, rings ...swift.Settling) string {
	oldest := now
	unchecked := 0
	failed := false
	for _, s := range rings {
		if s.At.Before(oldest) {
			oldest = s.At
		}
		unchecked += s.Unchecked
		failed = failed || s.Unread != ""
	}

	sampled := "data sampled " + human.About(now.Sub(oldest)) + " ago"
	switch {
	case oldest.IsZero() && (failed || unchecked == 0):
		return "data not checked"
	case oldest.IsZero():
		return "data not checked in " + human.Count(unchecked, "partition")
	case failed:
		return sampled + ", not checked now"
	case unchecked > 0:
		return sampled + ", " + human.Count(unchecked, "partition") + " not checked now"
	}
	return sampled
}

// DataEvidence is DescribeEvidence for a whole cluster.
func DataEvidence(o *swift.Overview) string {
	if len(o.Policies) == 0 {
		return DescribeEvidence(o.Now, swift.Settling{})
	}

	var rings []swift.Settling
	for _, v := range o.Policies {
		rings = append(rings, o.Settling(v))
	}
	return DescribeEvidence(o.Now, rings...)
}

// AwaitedDisks names the disks that have yet to receive partitions, or else those that have yet to
// hand some over. The largest backlog comes first.
func (p Push) AwaitedDisks() []string {
	return p.nameBacklogs(func(swift.Backlog) bool { return true })
}

// StuckDisks is like AwaitedDisks, for those that make no progress.
func (p Push) StuckDisks() []string {
	return p.nameBacklogs(func(b swift.Backlog) bool { return b.Stuck })
}

func (p Push) nameBacklogs(counts func(swift.Backlog) bool) []string {
	var receivers, senders []*swift.DeviceView
	for _, d := range p.Policy.At {
		if d == nil {
			continue
		}
		switch b := p.Backlogs[d.ID()]; {
		case !counts(b):
		case b.Missing > 0:
			receivers = append(receivers, d)
		case b.Misplaced > 0:
			senders = append(senders, d)
		}
	}

	slices.SortStableFunc(receivers, func(a, b *swift.DeviceView) int { return p.Backlogs[b.ID()].Missing - p.Backlogs[a.ID()].Missing })
	switch {
	case receivers != nil:
		return NameDisks(receivers)
	case senders != nil:
		return NameDisks(senders)
	}
	return nil
}

// Drain is a node to which no ring assigns a partition.
type Drain struct {
	Node    string   `json:"node"`
	Empty   Answer   `json:"empty"`
	Remains []string `json:"remains"` // "d1/async_pending"

	dead []string // disks whose replicas it may be keeping
}

// Drains calls a node empty only if all its disks were seen without objects, databases and pending updates.
func Drains(o *swift.Overview) (out []Drain) {
	for _, n := range o.Nodes {
		if slices.ContainsFunc(n.Devices, func(d *swift.DeviceView) bool { return d.Parts > 0 || !d.Draining }) {
			continue
		}

		drain := Drain{Node: n.Label(), Empty: Yes, Remains: []string{}}
		for _, d := range n.Devices {
			if !d.RemainsKnown {
				drain.Empty = Uncertain
			}
			for _, dir := range d.Remains {
				drain.Remains = append(drain.Remains, d.Name+"/"+dir)
			}
		}

		if len(drain.Remains) > 0 {
			drain.Empty = No
			drain.dead = NameDisks(slices.DeleteFunc(slices.Clone(o.Devices), func(d *swift.DeviceView) bool { return !d.Dead() || d.Parts == 0 }))
		}
		out = append(out, drain)
	}
	return out
}

func (d Drain) String() string {
	switch d.Empty {
	case Yes:
		return d.Node + " is empty: no objects, databases or pending updates"
	case No:
		if len(d.dead) > 0 {
			return d.Node + " still holds data: " + human.Some(d.Remains) + "; Swift keeps the data that belongs on the dead " + human.Some(d.dead) + " until you replace it or remove it from the rings"
		}
		return d.Node + " still holds data: " + human.Some(d.Remains)
	}
	return d.Node + " may still hold data: not all its disks could be read over SSH"
}
