package maintenance

import (
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/planning/peers/waves"
	"ringside/backends/base/human"
	"ringside/backends/fleet/advice"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// ringsOf returns a cluster's rings for the planner. What has not arrived counts as down.
func (r *round) ringsOf(c *swift.Overview, acceptedDead []string) (out []waves.Ring) {
	for _, p := range c.Policies {
		off, excused := slices.Clone(p.Off), p.Ring.NewOff()
		off.Merge(p.Maybe)
		for id, d := range p.At {
			if d != nil && d.Dead() && slices.Contains(acceptedDead, d.Label()) {
				excused.Add(id)
			}
		}

		s := c.Settling(p)
		unaccepted := s.Unprovable && r.needsEveryFragment() && !slices.Contains(r.Unproven, p.Ring.File().MD5)
		out = append(out, waves.Ring{Name: c.Cluster.Name + "/" + p.Ring.Title(), Layer: ring.Layer{Ring: p.Held().Ring, Quorum: p.Ring.Quorum(), Off: off},
			Excused: excused, Unsettled: s.Unlocated || unaccepted, HostOf: func(d *ring.Device) string { return p.At[d.ID].Node.Label() }})
	}
	return out
}

// needsEveryFragment reports whether the rule can leave a partition with no fragment to spare.
func (r *round) needsEveryFragment() bool { return r.Rule != waves.OneReplica || r.DeadDisks != nil }

func (now *picture) listDeadDisks() (labels []string) {
	for _, c := range now.Clusters {
		for _, d := range c.Devices {
			if d.Dead() && d.Parts > 0 {
				labels = append(labels, d.Label())
			}
		}
	}
	return labels
}

// describeRebalances names the rings whose data is on its way, for a run that waits.
func (now *picture) describeRebalances() string {
	var rings []string
	for _, c := range now.Clusters {
		for _, p := range c.Policies {
			if s := c.Settling(p); s.Waiting > 0 || s.Unlocated || s.Unprovable {
				rings = append(rings, p.Ring.Name)
			}
		}
	}

	if rings == nil {
		return ""
	}
	return "; not settled: " + human.Few(rings, 3)
}

// acceptFlaws records what the plan shows, and the run therefore does not wait for.
func (b *builder) acceptFlaws(now *picture) {
	if b.AcceptDead {
		b.DeadDisks = now.listDeadDisks()
	}
	if b.DeadDisks != nil {
		b.say("dead-disks", actions.Note, "", "the partitions of %s stay readable, but writes to them may fail; the rule still applies to all other partitions", human.Few(b.DeadDisks, 4))
	}

	for _, c := range now.Clusters {
		involved := slices.ContainsFunc(c.Nodes, func(n *swift.NodeView) bool { return b.has(n.Host) })
		for _, p := range c.Policies {
			if involved && b.needsEveryFragment() && c.Settling(p).Unprovable {
				b.Unproven = append(b.Unproven, p.Ring.File().MD5)
				b.say("unproven", actions.Warn, c.Cluster.Name, "objects of %s may become unreadable: its fragments may have moved, and the disks cannot be read over SSH", p.Ring.Title())
			}
		}
	}
}

// offerDeadDisks returns the flag that would let more hosts go down, or "".
func (b *builder) offerDeadDisks(now *picture, s schedule) (string, []advice.Option) {
	dead := now.listDeadDisks()
	if dead == nil || b.AcceptDead {
		return "", nil
	}

	in := s.input
	in.Rings = nil
	for _, c := range now.Clusters {
		in.Rings = append(in.Rings, b.ringsOf(c, dead)...)
	}

	gain := len(slices.Concat(waves.Plan(in).Waves...)) - len(slices.Concat(s.Waves...))
	if gain <= 0 {
		return "", nil
	}

	accept := advice.Flag("accept-dead-disks")
	return fmt.Sprintf(". %s lets %s continue: the dead disks' partitions then stay readable, but writes may fail", accept, human.Count(gain, "host")), []advice.Option{accept}
}
