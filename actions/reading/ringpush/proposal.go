package ringpush

import (
	"fmt"
	"slices"

	"ringside/backends/base/human"
	"ringside/backends/swift"
)

// JudgeProposal says whether one proposed ring is safe to push now. Unlike Pushes, it knows what
// would move, so it allows the push that removes a dead disk or node.
func JudgeProposal(l *swift.Outlook, ringName string) Push {
	v, _ := l.Now.Policy(ringName)
	return JudgeEffect(l, v, l.EffectOn(v), nil)
}

// JudgeEffect is JudgeProposal for a caller that has accepted a part of the effect, and that some
// nodes and proxies do not report their rings.
func JudgeEffect(l *swift.Outlook, v *swift.PolicyView, effect swift.PushEffect, absent []string) Push {
	o := l.Now
	p := NewPush(o, v)
	p.exempt = slices.Clone(absent)
	for _, n := range o.Nodes {
		if after, stays := l.After.Node(n.Name); n.State == swift.Down && (!stays || !after.InRing(v.Ring.Name)) {
			p.exempt = append(p.exempt, n.Label())
		}
	}

	checkRingFiles(o, &p)
	if p.Safe == No {
		remedy := "compare with the ring that the nodes have"
		if delivery := AdviseDelivery(o, v.Ring.Name); delivery != nil {
			remedy += ", or finish its push first: " + delivery.String()
		}
		p.addReason(No, "%s", remedy)
		return p
	}

	p.checkRemainingCopies(effect)
	p.checkReceivers(effect)
	p.checkNewAddresses(l.After)
	if failure := DescribeFailingReplication(o, v); failure != "" && effect.Live > 0 {
		p.addReason(No, "%s", failure)
	}
	checkReading(o, &p)
	if effect.Live > 0 {
		checkStranded(o, &p)
		checkPasses(o, &p)
	}
	checkRelinker(o, &p)
	return p
}

func (p *Push) checkRemainingCopies(e swift.PushEffect) {
	remedy := "move fewer replicas at once, and drain a disk before you remove it"
	if p.Policy.Off.Len() > 0 {
		remedy = "first repair the dead disks, or push a ring that only removes them"
	} else if p.jam != "" {
		remedy = p.jam
	} else if obstacles := p.listObstacles(); obstacles != nil {
		remedy = joinObstacles(obstacles)
	} else if p.Waiting > 0 {
		remedy = "wait until the data of the last move has arrived"
	} else if slices.ContainsFunc(p.Policy.At, func(d *swift.DeviceView) bool { return d != nil && d.Damage != nil }) {
		remedy = "first repair the disk with damaged directories, or unmount and remove it"
	}

	if e.Unreadable > 0 {
		p.addReason(No, "%s would keep too few live copies for a read; %s", human.Count(e.Unreadable, "partition"), remedy)
	}
	if e.Abandoned > 0 {
		p.addReason(No, "the last copies of %s may be on disks that are down; bring them back first, or push only if you accept the loss", human.Count(e.Abandoned, "partition"))
	}
	if e.Several > 0 {
		p.addReason(No, "%s would move several live replicas at once; push the ring after each rebalance", human.Count(e.Several, "partition"))
	}
	if e.Overtaken > 0 {
		p.addReason(No, "%s would move again while a replica is still moving; wait with swift settled --wait", human.Count(e.Overtaken, "partition"))
	}
	if e.Dropped != nil {
		p.addReason(No, "it removes disks that still hold data: %s; keep them with weight 0", human.Some(NameDisks(e.Dropped)))
	}
}

func (p *Push) checkReceivers(e swift.PushEffect) {
	var obstacles, unknown []string
	for _, d := range e.Receivers {
		member := d.In[slices.IndexFunc(d.In, func(m swift.Member) bool { return m.Ring == p.Policy.Ring.Name })]
		switch state := d.StateIn(member); {
		case DescribeDiskFault(d) != "", Obstacle(d) != "" && slices.Contains(e.Gainers, d):
			obstacles = append(obstacles, Obstacle(d))
		case state == swift.Unknown:
			unknown = append(unknown, d.Label())
		case state == swift.Down || len(d.Node.Facts.Unserved) > 0:
			obstacles = append(obstacles, "a server on "+d.Node.Label()+" does not answer: start it")
		case d.Node.ConfDiffers:
			obstacles = append(obstacles, d.Node.Label()+" has a different swift.conf: copy the cluster's file there")
		}
	}

	if obstacles != nil {
		p.addReason(No, "data would move to disks that cannot take it: %s", joinObstacles(slices.Compact(obstacles)))
	}
	if unknown != nil {
		p.addReason(Uncertain, "data would move to disks that do not report: %s; check recon there", human.Some(unknown))
	}
}

// checkNewAddresses is for the disks that keep their data, but get another address or port.
func (p *Push) checkNewAddresses(after *swift.Overview) {
	name := p.Policy.Ring.Name
	proposed, _ := after.Policy(name)
	memberOf := func(d *swift.DeviceView, id int) swift.Member {
		return d.In[slices.IndexFunc(d.In, func(m swift.Member) bool { return m.Ring == name && m.ID == id })]
	}

	var silent, unknown []string
	for id, was := range p.Policy.At[:min(len(p.Policy.At), len(proposed.At))] {
		is := proposed.At[id]
		if was == nil || is == nil {
			continue
		}

		member := memberOf(is, id)
		hasMoved := is.Node.Name != was.Node.Name || member.Port != memberOf(was, id).Port
		if !hasMoved || member.Parts == 0 {
			continue
		}

		address := fmt.Sprintf("%s on port %d", is.Label(), member.Port)
		if state := is.StateIn(member); state == swift.Unknown {
			unknown = append(unknown, address)
		} else if state != swift.Up {
			silent = append(silent, address)
		}
	}

	if silent != nil {
		p.addReason(No, "no %s server has these disks at their new addresses: %s; correct the ring, or start the servers", p.Policy.Ring.Kind, human.Some(silent))
	}
	if unknown != nil {
		p.addReason(Uncertain, "these disks do not report at their new addresses: %s; check the ring, and recon there", human.Some(unknown))
	}
}

// DescribeFailingReplication returns "" if replication works, apart from transfers to disks with a known obstacle.
func DescribeFailingReplication(o *swift.Overview, v *swift.PolicyView) string {
	isDamaged := func(d *swift.DeviceView) bool { return d.Damage != nil }

	// A disk with an obstacle also keeps handoffs from leaving.
	anyObstacle := slices.ContainsFunc(o.Devices, func(d *swift.DeviceView) bool { return Obstacle(d) != "" || isDamaged(d) })
	usesRsync := v.Ring.Kind == swift.Object && !v.Ring.Quorum().Erasure()

	var failing, idle []string
	for _, n := range o.Nodes {
		if n.State != swift.Up || !n.InRing(v.Ring.Name) {
			continue
		}

		pass := n.Facts.Replication.Of(v.Ring.Kind).Value
		failed := o.JudgeTransfers(n, v.Ring, nil) == swift.TransfersFailed
		stuck := usesRsync && pass.Stuck() && !anyObstacle
		if failed || stuck {
			failing = append(failing, n.Label())
		}

		last := pass.Last
		took := pass.Took
		if v.Ring.Quorum().Erasure() {
			last = n.Facts.Reconstruction.Value.Last
			took = n.Facts.Reconstruction.Value.Took
		}

		overdue := !last.IsZero() && o.Now.Sub(last) > max(PassLimit, 2*took)
		if overdue || n.Skips(v.Ring) {
			idle = append(idle, n.Label())
		}
	}

	switch {
	case failing != nil:
		return "transfers failed in the last pass of " + human.Some(failing) + ": check rsyncd on the other nodes, and the replicator's log"
	case idle != nil:
		return "replication is not running on " + human.Some(idle) + ": check its daemons"
	}
	return ""
}
