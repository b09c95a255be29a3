package swift

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

const (
	defaultReclaimAge = 7 * 24 * time.Hour
	// lapseNotice is how long before reclaim_age a lapse begins.
	lapseNotice = 24 * time.Hour
)

// Lapse describes a disk that has been away for about as long as Swift remembers deletions. If it returns
// after that, it brings deleted objects back.
type Lapse struct {
	Since      time.Time
	Stage      LapseStage
	ReclaimAge time.Duration
	Assumed    bool // ReclaimAge is Swift's default, since no node's setting was read
}

// LapseStage says how certain the danger of a Lapse is.
type LapseStage int

// Stages, from the mildest.
const (
	LapseNears   LapseStage = iota // the disk can still return safely
	LapseOverdue                   // it was first seen away more than reclaim_age ago
)

// Began returns when the disk became a danger. A reclaim_age of under two days gives half of it as notice.
func (l Lapse) Began() time.Time {
	return l.Since.Add(max(l.ReclaimAge-lapseNotice, l.ReclaimAge/2))
}

// IsOverdue reports whether deleted objects may come back if the disk returns now.
func (d *DeviceView) IsOverdue() bool { return d.Lapse != nil && d.Lapse.Stage == LapseOverdue }

// findReclaimAge returns how long the others remember the deletions that a node has missed: the shortest
// of their settings, or else the node's own. The objects' stands in for one that was not read.
func (p *Placement) findReclaimAge(k Kind, node string) (age time.Duration, assumed bool) {
	if p == nil {
		return defaultReclaimAge, true
	}

	for other, ages := range p.ReclaimAges {
		if theirs := ages[k]; theirs > 0 && other != node {
			age = min(cmp.Or(age, theirs), theirs)
		}
	}
	switch age = cmp.Or(age, p.ReclaimAges[node][k]); {
	case age > 0:
		return age, false
	case k != Object:
		return p.findReclaimAge(Object, node)
	}
	return defaultReclaimAge, true
}

// findReclaimAgeOf returns the shortest among a disk's rings.
func (p *Placement) findReclaimAgeOf(o *Overview, d *DeviceView) (age time.Duration, assumed bool) {
	age, assumed = defaultReclaimAge, true
	for i, m := range o.listReplicatedRings(d) {
		if own, isAssumed := p.findReclaimAge(m.Kind, d.Node.Name); i == 0 || own < age {
			age, assumed = own, isAssumed
		}
	}
	return age, assumed
}

// listReplicatedRings leaves out those with one replica, where no other disk takes a deletion in its place.
func (o *Overview) listReplicatedRings(d *DeviceView) []Member {
	return slices.DeleteFunc(slices.Clone(d.In), func(m Member) bool {
		r, _ := o.Rings.Ring(m.Ring)
		return r.Replicas() <= 1
	})
}

// ReclaimAge returns how long the others remember the deletions that a node's servers of a kind have missed.
func (o *Overview) ReclaimAge(k Kind, n *NodeView) time.Duration {
	age, _ := o.Placement.findReclaimAge(k, n.Name)
	return age
}

// findLapses sets the Absence, Lapse and Return of each disk. One whose node was not asked has no lapse.
func (o *Overview) findLapses() {
	if o.Placement == nil || o.NobodyAnswers {
		return
	}

	hasData := slices.ContainsFunc(o.Nodes, o.MayHaveData)
	for _, d := range o.Devices {
		d.Return = o.Placement.Returns[d.ID()]
		a, isAway := o.Placement.findAbsence(d)
		if !isAway && d.Return.LateAt.IsZero() {
			continue
		}

		isAtRisk := hasData && len(o.listReplicatedRings(d)) > 0
		if !isAtRisk {
			d.Return = Return{At: d.Return.At}
		}
		wasAsked := d.Node.State == Up || d.Node.Err != nil
		if !isAway || !wasAsked || d.State == DeviceOK {
			continue
		}

		d.Absence = &a
		if lapse := o.judgeAbsence(d, a); isAtRisk && !o.Now.Before(lapse.Began()) {
			d.Lapse = &lapse
		}
	}
}

func (o *Overview) judgeAbsence(d *DeviceView, a Absence) Lapse {
	lapse := Lapse{Since: a.Since}
	lapse.ReclaimAge, lapse.Assumed = o.Placement.findReclaimAgeOf(o, d)

	if o.Now.Sub(a.Since) >= lapse.ReclaimAge {
		lapse.Stage = LapseOverdue
	}
	return lapse
}

// ReadLapses reads just enough for the Lapse of the disks on some hosts. It waits only for a node with a
// disk that is overdue, since the others are probably switched off.
func (c *Cluster) ReadLapses(ctx context.Context, hosts []string, report func(fleet.Reading)) {
	c = c.forInspection()
	defer c.close()

	rings, err := c.rings.read(ctx, report)
	if err != nil {
		return // it is in the reading
	}
	saved := *c.memory.loadPlacement(nil)
	saved.Rings = nil // the evidence of moves needs all nodes
	report(fleet.Reading{Source: PlacementSource(c.spec.Name), At: time.Now(), Facts: &saved})

	var wg safe.Group
	defer wg.Wait()
	hostAt := c.fleet.Addresses()
	for _, p := range rings.places(c.spec) {
		if p.isOn(hosts, hostAt) && saved.mayBeOverdue(p.node) {
			wg.Go(c.Name()+" node", func() { c.newNode(p).read(ctx, report) })
		}
	}
}

func (p *Placement) mayBeOverdue(node string) bool {
	dates := slices.Collect(maps.Values(p.Replicated[node]))
	for id, a := range p.Absences {
		if strings.HasPrefix(id, node+"/") {
			dates = append(dates, a.Since)
		}
	}

	return slices.ContainsFunc(Kinds, func(k Kind) bool {
		age, _ := p.findReclaimAge(k, node)
		return slices.ContainsFunc(dates, func(since time.Time) bool { return time.Since(since) >= age })
	})
}
