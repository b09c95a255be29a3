package rings

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/swift"
)

func isEmpty(d *swift.DeviceView) bool { return d.Parts == 0 && d.RemainsKnown && len(d.Remains) == 0 }

func isDead(d *swift.DeviceView) bool { return d.Dead() || d.Node.State == swift.Down }

// nameTargets names a node instead of its disks if all of them are meant. A node may have ninety.
func nameTargets(disks []*swift.DeviceView) (names []string) {
	isLeftOut := func(d *swift.DeviceView) bool { return !slices.Contains(disks, d) }
	for _, d := range disks {
		name := d.Label()
		if len(d.Node.Devices) > 1 && !slices.ContainsFunc(d.Node.Devices, isLeftOut) {
			name = d.Node.Label()
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func adviseOn(action string, o *swift.Overview, disks []*swift.DeviceView) *advice.Advice {
	var targets []fleet.Target
	for _, name := range nameTargets(disks) {
		targets = append(targets, fleet.Target{Kind: fleet.KindDevice, Scope: o.Cluster.Name, Name: name, Site: o.Cluster.Site, Environment: o.Cluster.Environment})
	}
	return advice.Action(action, targets...)
}

// listDead returns the dead disks that are in the goal's way, and that it does not remove at once.
func (g goal) listDead(o *swift.Overview) (dead []*swift.DeviceView) {
	own, leaving := g.listDisks(o), g.givenUp().listDisks(o)
	isUsed := func(m swift.Member) bool { return g.Disks[m.Ring] != nil && (m.Weight > 0 || m.Parts > 0) }

	for _, d := range o.Devices {
		matters := slices.Contains(own, d) || slices.ContainsFunc(d.In, isUsed)
		givenUp := slices.Contains(leaving, d)
		if isDead(d) && matters && !givenUp {
			dead = append(dead, d)
		}
	}
	return dead
}

// checkDead fails for dead disks that stay: the builder would move replicas onto them, and drained disks would never empty.
func (g goal) checkDead(o *swift.Overview) error {
	dead := g.listDead(o)
	if dead == nil {
		return nil
	}

	cause := "data cannot move to or from the dead " + labelDisks(dead)
	all := addDeadInTheWay(o, slices.Concat(keepDisks(g.givenUp().listDisks(o), isDead), dead))
	switch removal := (goal{Action: Remove}).withLeaving(o, all); {
	case removal.checkDiskCount(o) != nil:
		return fmt.Errorf("%s, and too few disks would be left without it: replace it, or put others in its place with swift rings add", cause)
	case g.Action == Remove:
		return advice.Errorf("data would move to the dead %s: bring it back, or remove it too: %s", labelDisks(dead), adviseOn(Remove, o, all))
	}
	return advice.Errorf("%s: replace it, or remove it first: %s", cause, adviseOn(Remove, o, all))
}

// addDeadInTheWay adds the dead disks that share a ring with these, or with each other.
func addDeadInTheWay(o *swift.Overview, disks []*swift.DeviceView) []*swift.DeviceView {
	for {
		dead := goal{Action: Remove}.withLeaving(o, disks).listDead(o)
		if dead == nil {
			return disks
		}
		disks = slices.Concat(disks, dead)
	}
}

// replaceDead makes an addition remove the dead disks, if removing them first would make something worse.
func (s stage) replaceDead(ctx context.Context, g goal) goal {
	o := s.outlook.Now
	own := g.listDisks(o)
	dead := keepDisks(g.listDead(o), func(d *swift.DeviceView) bool { return !slices.Contains(own, d) })
	if dead == nil {
		return g
	}

	removal := goal{Action: Remove, Disks: collectDevices(g.listRings(o), dead)}
	if first := removal.withLeaving(o, addDeadInTheWay(o, dead)); first.checkDiskCount(o) == nil {
		r, err := s.rehearse(ctx, removal, "trying to remove the dead disks first")
		if err != nil || r.listObjections(removal, o) == nil {
			return g
		}
	}

	g.Replaced = removal.Disks
	g.Step = 100 // with less weight, the builder would crowd the dead disks' replicas onto the old ones
	return g
}

func (g goal) checkRemovable(o *swift.Overview) error {
	inUse := slices.DeleteFunc(g.listDisks(o), func(d *swift.DeviceView) bool { return isEmpty(d) || g.Action == Remove && isDead(d) })
	if len(inUse) == 0 {
		return nil
	}

	all := addDeadInTheWay(o, inUse)
	if drain := (goal{Action: Drain}).withLeaving(o, all); drain.checkDiskCount(o) != nil {
		return fmt.Errorf("neither dead nor seen empty: %s; add other disks, and then drain it", labelDisks(inUse))
	}
	return advice.Errorf("neither dead nor seen empty: %s; move the data off first: %s", labelDisks(inUse), adviseOn(Drain, o, all))
}

// reviewRemoval judges the first round as the run will, so that a loss can be accepted beforehand.
// first is nil if there was no time to build it.
func (s *liveSite) reviewRemoval(ctx context.Context, o *swift.Overview, first *round) []actions.Finding {
	postpone := func(why string) []actions.Finding {
		return []actions.Finding{actions.NotChecked("rings/copies-unread", labelDisks(s.givenUp().listDisks(o)), why+"; the run does it first, and stops if data could be lost")}
	}
	const tooSlow = "reading the other copies takes too long here"
	if first == nil {
		return postpone(tooSlow)
	}
	if checkDeployed(o) != nil {
		return postpone("reading the other copies needs the present rings on every host")
	}

	outlook, err := s.readOutlook(ctx, first)
	if ctx.Err() != nil {
		return postpone(tooSlow)
	}
	if err != nil {
		return refuse("copies", err)
	}
	findings := s.acceptLoss(outlook)
	return slices.Concat(findings, refuse("copies", s.checkCopies(outlook, first)), describeDamage(outlook.Now))
}

// acceptLoss sets p.AcceptedLoss, and returns the finding that a person must accept for it.
func (p *params) acceptLoss(l *swift.Outlook) []actions.Finding {
	dead := slices.DeleteFunc(p.givenUp().listDisks(l.Now), func(d *swift.DeviceView) bool { return !isDead(d) })
	if len(dead) == 0 {
		return nil
	}

	var losses []string
	remedy := "bring a disk back if you can"
	p.AcceptedLoss = map[string]int{}
	for _, v := range p.listRings(l.Now) {
		lost := p.countLost(l.Now, v, l.EffectOn(v))
		if lost == 0 {
			continue
		}

		p.AcceptedLoss[v.Ring.Name] = lost
		losses = append(losses, human.Count(lost, "partition")+" of "+v.Ring.Name)
		if l.Now.Settling(v).Waiting > 0 {
			remedy = "bring a disk back, or try again when replication has delivered what it can"
		}
	}

	if losses != nil {
		return []actions.Finding{block("last-copies", "data may be lost for good: the last copies of %s may be on the dead %s; %s", strings.Join(losses, ", "), labelDisks(dead), remedy)}
	}
	return []actions.Finding{actions.NewFinding("rings/given-up", actions.Warn, "", "removes the dead "+labelDisks(dead)+" and gives up the copies there; Swift makes new ones from the others")}
}

// countLost also looks at the partitions that were moving off the disks when they died.
func (g goal) countLost(o *swift.Overview, v *swift.PolicyView, effect swift.PushEffect) int {
	lost := effect.Abandoned
	for _, former := range o.FormerDisks(v) {
		if slices.ContainsFunc(g.givenUp().listDisks(o), func(d *swift.DeviceView) bool { return d.ID() == former.ID }) {
			lost = max(lost, former.Stranded)
		}
	}
	return lost
}
