package impact

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
	"ringside/backends/watch"
)

// partitionsOn returns the effect on partitions of losing hosts, on top of what is already
// down. To be safe, nodes in an unknown state count as down. Unreadable partitions block the
// plan; losing primary quorum is a warning.
func partitionsOn(f *fleet.Fleet, s *watch.State, hosts map[string]bool, now time.Time) (out []Loss) {
	for _, c := range f.Clusters {
		o := swift.Latest(f, c, s, now, nil)
		if o.Rings == nil {
			out = append(out, loss("partitions/unread", "warn", c.Name, fmt.Sprintf("impact unknown: cannot read its rings to see if %s in it", sayIsOrAre(slices.Sorted(maps.Keys(hosts))))))
			continue
		}

		var nodes []string
		if o.Unmatched != nil {
			out = append(out, loss("partitions/unmatched", "warn", c.Name, ringpush.DescribeUnmatched(o.Unmatched)))
		}
		if o.RingsErr != nil {
			out = append(out, loss("partitions/unread", "warn", c.Name, "cannot reload its rings: the impact is based on the last good rings"))
		}

		for h := range hosts {
			if len(o.NodesOf(h)) > 0 {
				nodes = append(nodes, h)
			}
		}

		out = append(out, DepartedLoss(o, slices.Collect(maps.Keys(hosts)))...)
		if len(nodes) == 0 {
			continue
		}

		for _, b := range o.Rings.Broken {
			if ringpush.IsUnknownRing(o, b) {
				out = append(out, loss("partitions/unread", "warn", c.Name, b.Name+" cannot be read: the impact on its partitions is unknown"))
			}
		}

		for _, n := range o.Quarantine.Rising {
			if !slices.Contains(nodes, n.Host) && o.Unhealed(n) && sharesPartitions(o, n, nodes) {
				gone := int(n.Facts.Quarantined.Value.New())
				out = append(out, loss("partitions/quarantined", "warn", c.Name, fmt.Sprintf("%s quarantined on %s, and not every node has replicated since: the last good copies may be here", human.Plural(gone, "copy was", "copies were"), n.Label())))
			}
		}

		if unread := listUnreadQuarantines(o, nodes); unread != nil {
			text := "no report of quarantined copies from " + fleet.Fold(unread) + ": the last good copies may be here"
			out = append(out, loss("partitions/quarantined", "warn", c.Name, text).advise("; see ", advice.Command("swift nodes", c.Name)))
		}

		effect, _ := o.WhatIf(swift.Selection{Nodes: nodes})
		silent := listSilentHosts(o, s, nodes, now)
		left := listUndrainedDisks(o, nodes)
		out = append(out, slices.DeleteFunc(clusterLoss(o, effect, nodes), func(l Loss) bool { return (silent != nil || left != nil) && l.ID == "partitions/safe" })...)
		if left != nil {
			out = append(out, loss("partitions/undrained", "warn", c.Name, fmt.Sprintf("%s not finished draining, and may hold the last copies: %s", human.Plural(len(left), "disk has", "disks have"), human.Some(ringpush.NameDisks(left)))).affecting(ringpush.NameDisks(left)).advise("; see ", advice.Command("swift settled", c.Name)))
		}
		if silent != nil {
			out = append(out, loss("partitions/unknown", "warn", c.Name, fmt.Sprintf("%s not answering and already counted as down, but may still serve users", sayIsOrAre(silent))).affecting(silent).advise("; see ", advice.Command("swift nodes", c.Name)))
		}
		out = append(out, describeAssumptions(o)...)
		out = append(out, describeUnsettledRings(o)...)
		out = append(out, dateCopies(o, "note")...)
	}
	return out
}

// usualReplicas is the most that a replicated policy commonly has.
const usualReplicas = 4

// MayBeErasureCoded reports whether a ring that no swift.conf describes has too many replicas to pass for a replicated one.
func MayBeErasureCoded(r ring.Named) bool { return r.Assumed && r.Rows() > usualReplicas }

// describeAssumptions says what the what-if takes for granted. Without swift.conf, a ring with many
// replicas is probably erasure coded, and its figures are too good.
func describeAssumptions(o *swift.Overview) (out []Loss) {
	var assumed []string
	id := "partitions/assumed"
	level := "note"
	for _, v := range o.Policies {
		if !v.Ring.Assumed {
			continue
		}
		assumed = append(assumed, v.Ring.Name)
		if MayBeErasureCoded(v.Ring) {
			id = "partitions/unread"
			level = "warn"
		}
	}

	if assumed != nil {
		out = append(out, loss(id, level, o.Cluster.Name, "no swift.conf describes "+human.Some(assumed)+": assumed to be replicated, but an erasure code fails sooner; set the cluster's swift_conf"))
	}

	for _, text := range ringpush.DescribeDamage(o) {
		out = append(out, loss("partitions/damaged", "note", o.Cluster.Name, text))
	}
	return out
}

// listUnreadQuarantines returns the other nodes that are up, but gave no answer about their quarantine.
// One whose recon lacks that check is left out.
func listUnreadQuarantines(o *swift.Overview, hosts []string) (labels []string) {
	for _, n := range o.Nodes {
		if n.State != swift.Up || slices.Contains(hosts, n.Host) || swift.IsKnown(n.Facts.Quarantined) {
			continue
		}
		if swift.TroubleOf(n.Facts.Quarantined.Err) != swift.Rejected && sharesPartitions(o, n, hosts) {
			labels = append(labels, n.Label())
		}
	}
	return labels
}

// sharesPartitions reports whether a node and one of the hosts are primaries of the same partition.
func sharesPartitions(o *swift.Overview, n *swift.NodeView, hosts []string) bool {
	return slices.ContainsFunc(o.Policies, func(v *swift.PolicyView) bool {
		own, theirs := v.Ring.NewOff(), v.Ring.NewOff()
		for id, d := range v.At {
			switch {
			case d == nil:
			case d.Node == n:
				own.Add(id)
			case slices.Contains(hosts, d.Node.Host):
				theirs.Add(id)
			}
		}

		parts := v.Ring.PartitionsOn(own)
		return parts.Minus(v.Ring.PartitionsOn(theirs)).Len() < parts.Len()
	})
}

// listSilentHosts returns the hosts whose nodes or servers do not answer, unless they are seen to be off. They may
// only be out of this machine's reach.
func listSilentHosts(o *swift.Overview, s *watch.State, hosts []string, now time.Time) (out []string) {
	for _, h := range hosts {
		f, e := bmcstate.Latest(s, h)
		if f != nil && f.Power == bmcstate.Off && !e.IsStale(now) {
			continue
		}
		if slices.ContainsFunc(o.NodesOf(h), func(n *swift.NodeView) bool { return n.Err != nil || n.State == swift.Unknown || n.HasDoubtfulServer() }) {
			out = append(out, h)
		}
	}
	slices.Sort(out)
	return out
}

// listUndrainedDisks returns the hosts' disks that still hold data which the rings assign elsewhere. The
// what-if analysis goes by the primaries, so it does not count those copies.
func listUndrainedDisks(o *swift.Overview, hosts []string) (out []*swift.DeviceView) {
	pushes := ringpush.Pushes(o)
	for _, d := range o.Devices {
		if !slices.Contains(hosts, d.Node.Host) {
			continue
		}

		isSource := func(p ringpush.Push) bool {
			drained := slices.ContainsFunc(d.In, func(m swift.Member) bool { return m.Parts == 0 && m.Ring == p.Policy.Ring.Name })
			if p.Backlogs[d.ID()].Misplaced > 0 {
				return drained || p.Policy.Figures.AtMost.Unreadable > 0
			}
			mayBeMoving := p.Unlocated || p.Unprovable
			return drained && d.Leftover() && mayBeMoving
		}
		if len(d.Remains) > 0 || slices.ContainsFunc(pushes, isSource) {
			out = append(out, d)
		}
	}
	return out
}

// HarmsPartitions reports whether Swift may lose more than a spare replica.
func (l Loss) HarmsPartitions() bool {
	return slices.Contains([]string{"partitions/unreadable", "partitions/doubtful", "partitions/unarrived", "partitions/undrained", "partitions/quorum"}, l.ID)
}

// listMovingRings returns the rings whose replicas may not have arrived, without its being known which.
func listMovingRings(o *swift.Overview) (out []ringpush.Push) {
	return slices.DeleteFunc(ringpush.Pushes(o), func(p ringpush.Push) bool { return !p.Unlocated && !p.Unprovable })
}

// describeUnsettledRings reports rings that have not finished replicating since their last push. The
// what-if analysis assumes that replicas are at their new locations, which may not be true
// yet.
func describeUnsettledRings(o *swift.Overview) (out []Loss) {
	var rings, unknown []string
	for _, p := range ringpush.Pushes(o) {
		switch title := p.Policy.Ring.Title(); {
		case p.Waiting > 0:
			rings = append(rings, human.Count(p.Waiting, "partition")+" of "+title)
		case p.Unlocated && p.Incomplete:
			unknown = append(unknown, title+", whose check did not finish")
		case p.Unlocated && len(p.Passes[swift.PassUnreported])+len(p.Passes[swift.PassUndated]) == p.Nodes-p.Done:
			unknown = append(unknown, fmt.Sprintf("%s on %d of %d nodes", title, p.Nodes-p.Done, p.Nodes))
		case p.Unlocated:
			rings = append(rings, fmt.Sprintf("%s on %d of %d nodes", title, p.Nodes-p.Done, p.Nodes))
		case p.Unprovable:
			unknown = append(unknown, title+", whose disks were not read")
		}
	}

	text := ""
	if rings != nil {
		text = "not replicated since the last ring push: " + strings.Join(rings, ", ") + "; "
	}
	if unknown != nil {
		text += "replication since the last ring push is unknown: " + strings.Join(unknown, ", ") + "; "
	}
	if text != "" {
		out = append(out, loss("partitions/unsettled", "note", o.Cluster.Name, text+"replicas may still be in their old locations"))
	}
	return out
}

// dateCopies gives the age of what is known of the copies that must remain, if the disks can be read.
// The level is for a reading that failed, or did not finish.
func dateCopies(o *swift.Overview, level string) []Loss {
	seen := false
	for _, v := range o.Policies {
		s := o.Settling(v)
		if s.CutShort {
			text := "other copies: " + ringpush.DataEvidence(o) + "; " + cmp.Or(s.Unread, "run the command again to continue the check")
			return []Loss{loss("partitions/unchecked", level, o.Cluster.Name, text)}
		}
		seen = seen || s.Seen
	}

	if !seen {
		return nil
	}
	return []Loss{loss("partitions/sampled", "note", o.Cluster.Name, "other copies: "+ringpush.DataEvidence(o))}
}

// harm holds the partitions that a selection may damage, by level of damage.
type harm struct {
	lost, doubtful, unarrived, weak, degraded ringpush.PartitionCounts
	rings                                     []actions.RingHarm
}

// harmOf sums up the effect. A rebalance moves one replica of a partition, so until a ring
// has settled, a partition with none to spare may be lost.
func harmOf(o *swift.Overview, effect []swift.WhatIf) (sum harm) {
	pushes := listMovingRings(o)
	for _, w := range effect {
		h := w.Harm()
		sum.lost.Add(w.Policy, h.Unreadable)
		sum.doubtful.Add(w.Policy, h.Doubtful)
		sum.weak.Add(w.Policy, h.BelowQuorum)
		sum.degraded.Add(w.Policy, h.Degraded)
		if slices.ContainsFunc(pushes, func(p ringpush.Push) bool { return p.Policy == w.Policy }) {
			sum.unarrived.Add(w.Policy, h.Marginal)
			h.Doubtful += h.Marginal
		}

		if w.Devices > 0 {
			sum.rings = append(sum.rings, actions.RingHarm{
				Name:        w.Policy.Ring.Title(),
				Partitions:  w.Policy.Ring.Partitions(),
				Degraded:    h.Degraded,
				BelowQuorum: h.BelowQuorum,
				Unreadable:  cmp.Or(h.Unreadable, h.Doubtful),
				IsUncertain: h.Unreadable == 0,
			})
		}
	}
	return sum
}

const notArrived = "; replication may not have finished since the last ring push"

// clusterLoss describes the effect, with one finding per level of damage.
func clusterLoss(o *swift.Overview, effect []swift.WhatIf, nodes []string) (out []Loss) {
	h := harmOf(o, effect)
	unknown := ""
	if n := o.NodeCount().Unknown; n > 0 {
		unknown = fmt.Sprintf("; worst case: %s as down", human.Plural(n, "unknown node counted", "unknown nodes counted"))
	}

	empty := slices.DeleteFunc(ringpush.ListBackfilling(o), func(d *swift.DeviceView) bool { return slices.Contains(nodes, d.Node.Host) })
	if len(empty) > 0 {
		unknown += "; " + human.Plural(len(empty), "disk is still backfilling and counts", "disks are still backfilling and count") + " as down: " + human.Some(ringpush.NameDisks(empty))
	}
	if unreliable := listUnreliableDisks(o, nodes); unreliable != nil {
		unknown += "; read-only or unreported disks count as down: " + human.Some(ringpush.NameDisks(unreliable))
	}
	if slices.ContainsFunc(o.Devices, func(d *swift.DeviceView) bool { return d.Awaited > 0 }) {
		unknown += "; replicas that have not arrived count as down"
	}

	totals := map[string]int{}
	for _, w := range effect {
		totals["unreadable"] += w.Then.AtMost.Unreadable
		totals["quorum"] += w.Then.AtMost.BelowQuorum
	}

	add := func(key, level, one, several string, f ringpush.PartitionCounts, then string) {
		if f.Total > 0 {
			l := loss("partitions/"+key, level, o.Cluster.Name, human.Plural(f.Total, "partition "+one, "partitions "+several)+": "+f.String()+then+unknown)
			l.extent = f.Total
			l.total = totals[key]
			out = append(out, l)
		}
	}
	add("unreadable", "block", "becomes unreadable", "become unreadable", h.lost, "")
	add("doubtful", "warn", "may become unreadable", "may become unreadable", h.doubtful, ": some disks hold much less data than others, and no replication pass has been seen on them")
	add("unarrived", "warn", "may become unreadable", "may become unreadable", h.unarrived, notArrived)
	add("quorum", "warn", "falls below primary quorum", "fall below primary quorum", h.weak, "; "+h.weak.DescribeWrites())
	add("degraded", "note", "loses a replica", "lose a replica", h.degraded, "")
	if len(out) == 0 {
		out = append(out, loss("partitions/safe", "note", o.Cluster.Name, human.Plural(len(nodes), "host is a storage node", "hosts are storage nodes")+", but no partition loses a replica"))
	}
	out[0].rings = h.rings
	return out
}

// listUnreliableDisks returns the disks of other hosts that may be down, although their nodes answer.
func listUnreliableDisks(o *swift.Overview, hosts []string) (disks []*swift.DeviceView) {
	for _, d := range o.Devices {
		isUnreliable := d.State == swift.ReadOnly || d.State == swift.NotKnown || d.IsUnmeasured()
		if isUnreliable && d.Node.State == swift.Up && !slices.Contains(hosts, d.Node.Host) {
			disks = append(disks, d)
		}
	}
	return disks
}

func sayIsOrAre(names []string) string {
	if len(names) == 1 {
		return names[0] + " is"
	}
	return fleet.Fold(names) + " are"
}

// DepartedLoss guards the disks that have left a ring, until their data is seen elsewhere. It takes
// the names of hosts or disks.
func DepartedLoss(o *swift.Overview, names []string) []Loss {
	var disks []string
	level := "warn"
	text := "Ringside has not confirmed that the data of former Swift disks was copied to other disks: "
	for _, v := range o.Policies {
		for _, d := range o.FormerDisks(v) {
			if !o.NamesDisk(names, d.ID) {
				continue
			}
			disks = append(disks, o.LabelDisk(d.ID))
			if d.Stranded > 0 {
				level = "block"
				text = "the last copies of some objects may be on former Swift disks: "
			}
		}
	}

	if disks == nil {
		return nil
	}
	disks = slices.Compact(slices.Sorted(slices.Values(disks)))
	return []Loss{loss("partitions/undrained", level, o.Cluster.Name, text+human.Some(disks)).affecting(disks).advise("; see ", advice.Command("swift settled", o.Cluster.Name))}
}
