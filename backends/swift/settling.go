package swift

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ringside/backends/swift/ring"
)

const (
	ringReload = 15 * time.Second // how long Swift may go on using the previous ring
	// Delivery is how long a ring may take from its builder to the nodes, if nobody saw it arrive.
	Delivery = 12 * time.Hour
)

// Settling is the one judgement of whether a ring's data is where the ring wants it. The replicas
// that are known to be on their way are absent from PolicyView.Held.
type Settling struct {
	Rebalance
	Seen   bool   // every disk that is up was read, so passes do not matter
	Unread string // why the last reading missed some

	At        time.Time // when the last whole reading began; zero if there was none
	Sampled   int       // the partitions that it read
	Unchecked int       // the partitions in question that were not read
	// Incomplete means that the disks can be read, but the last reading did not answer the question.
	Incomplete    bool
	CutShort      bool   // it is Incomplete because it failed, or ran out of time
	Earlier       string // where the earlier ring came from; "" if there is none
	BackupsUnread string

	Bare     int       // partitions that dead disks have left without a copy to spare
	Stranded int       // partitions whose last copies may be on FormerDisks
	Orphans  ring.Bits // partitions with fragments that Swift cannot rebuild

	// Unlocated means that any partition may have a replica on its way, and which ones is unknown.
	Unlocated bool
	// Unprovable means that fragments may have moved, which only the disks can confirm.
	Unprovable bool
	ByDate     bool // the ring's date stands in for its arrival

	Nodes, Done int
	Passes      map[Pass][]string // the labels of the nodes; nil if Seen

	Dead, DeadOnArrival []*DeviceView // the latter are new, and have never worked
	PerhapsNew          []*DeviceView // dead at first sight, with their data on other disks
	Backfilling         []*DeviceView // by their used space; nil if Seen
}

// Pass is what a node's replication says about the current ring.
type Pass int

const (
	PassClean   Pass = iota
	PassDue          // none has begun and ended since the ring arrived
	PassUndated      // the last one may have begun before the ring arrived
	PassFailed       // other than because of a dead disk
	PassMoving       // it still moved data
	PassMasked       // the handoffs of a dead disk look like failed transfers
	PassSkipped      // it looked at no data
	PassUnreported
)

// Settling judges a ring by its data, or else by its nodes' passes.
func (o *Overview) Settling(v *PolicyView) Settling {
	r := o.Placement.of(v.Ring)
	unchecked := r.countUnchecked()
	s := Settling{Rebalance: r.Rebalance, Seen: r.coversAll(v) && unchecked == 0, Unread: r.Unread,
		At: r.At, Sampled: r.Sampled, Unchecked: max(unchecked, r.Skipped), Earlier: r.Earlier, BackupsUnread: r.BackupsUnread,
		Bare: r.Bare, Stranded: len(r.Stranded), Orphans: r.Orphans}
	s.CutShort = r.Skipped > 0 || r.Readable && r.Unread != ""
	s.Incomplete = s.CutShort || r.Readable && !s.Seen

	for id, d := range v.At {
		switch {
		case d == nil:
		case d.Dead():
			s.Dead = append(s.Dead, d)
			if slices.Contains(r.Added, d.ID()) {
				s.DeadOnArrival = append(s.DeadOnArrival, d)
			} else if r.Untried[d.ID()] {
				s.PerhapsNew = append(s.PerhapsNew, d)
			}
		case d.Data == Down && !s.Seen && v.Ring.Parts(id) > 0:
			s.Backfilling = append(s.Backfilling, d)
		}
	}

	if len(s.PerhapsNew) == 1 && o.Now.Sub(v.Changed) > recentPush { // an ordinary failure
		s.PerhapsNew = nil
	}

	nodes := slices.DeleteFunc(slices.Clone(o.Nodes), func(n *NodeView) bool { return !n.InRing(v.Ring.Name) })
	s.Nodes = len(nodes)
	if !s.Seen {
		s.judgePasses(o, v, nodes)
		s.Unlocated = s.Unlocated || s.Incomplete && len(r.Sources) > 0
		return s
	}

	for _, n := range nodes {
		if !slices.ContainsFunc(n.Devices, func(d *DeviceView) bool { return r.Backlogs[d.ID()] != Backlog{} }) {
			s.Done++
		}
	}
	return s
}

func (s *Settling) judgePasses(o *Overview, v *PolicyView, nodes []*NodeView) {
	pushed := slices.ContainsFunc(nodes, func(n *NodeView) bool { return n.arrival(v).Changed })
	recent := pushed || o.Now.Sub(v.Changed) < Delivery

	s.Passes = map[Pass][]string{}
	for _, n := range nodes {
		pass := o.judgePass(v, n)
		s.Passes[pass] = append(s.Passes[pass], n.Label())

		arrived, evidence := o.findArrival(v, n)
		s.ByDate = s.ByDate || evidence == byDate
		recent = recent || evidence == observed && o.Now.Sub(arrived) < Delivery

		strayFailure := pass == PassFailed && o.JudgeTransfers(n, v.Ring, nil) == TransfersStray
		isNoise := !recent && (n.State == Down || strayFailure)
		s.Unlocated = s.Unlocated || pass != PassClean && !isNoise
	}
	s.Done = len(s.Passes[PassClean])

	if neverMoved := !pushed && v.isFirstVersion(); neverMoved {
		s.Unlocated = false
		return
	}

	looksEmpty := func(d *DeviceView) bool { return d != nil && d.Filling() && d.below(0.5) }
	movesFragments := v.Ring.Quorum().Erasure() && v.Ring.NextPartPower() == 0
	s.Unprovable = movesFragments && (recent || slices.ContainsFunc(v.At, looksEmpty))
}

// isFirstVersion relies on the builder, which counts a version for each device that it adds and for each rebalance.
func (v *PolicyView) isFirstVersion() bool {
	return v.Builder != nil && v.Ring.Version() == len(v.At)+1
}

func (s Settling) isSettledByPasses() bool {
	doubtful := s.Unlocated || s.Unprovable || s.Incomplete
	return !doubtful && s.Waiting == 0
}

// arrivalEvidence says how the time of a ring's arrival is known.
type arrivalEvidence int

const (
	observed     arrivalEvidence = iota // the node said so, or was seen without the ring
	byDate                              // the ring was old when it was first seen there
	byFirstSight                        // it was there by then
)

func (n *NodeView) arrival(v *PolicyView) Arrival {
	if n.Facts == nil {
		return Arrival{}
	}
	return n.Facts.Arrived[v.Ring.Name]
}

func (o *Overview) findArrival(v *PolicyView, n *NodeView) (time.Time, arrivalEvidence) {
	seen := n.arrival(v)
	read, wasRead := o.Placement.of(v.Ring).Arrived[n.Name]
	switch {
	case wasRead && read.Before(seen.At):
		return read, observed
	case wasRead && !seen.At.IsZero(), seen.Changed:
		return seen.At, observed
	case seen.At.IsZero(), !v.Changed.IsZero() && seen.At.Sub(v.Changed) >= Delivery:
		return v.Changed, byDate
	}
	return seen.At, byFirstSight
}

// judgePass remembers a clean pass: a later failure does not take back the data that has arrived.
func (o *Overview) judgePass(v *PolicyView, n *NodeView) Pass {
	seen := n.arrival(v)
	hasOurs := seen.At.IsZero() || seen.MD5 == v.Ring.File().MD5
	began, known := n.PassBegan(v.Ring)
	arrived, evidence := o.findArrival(v, n)
	tooEarly := !began.After(arrived.Add(ringReload))
	undated := tooEarly && evidence == byFirstSight && began.After(v.Changed.Add(ringReload))

	switch {
	case n.Skips(v.Ring):
		return PassSkipped
	case hasOurs && o.Placement.of(v.Ring).Clean[n.Name]:
		return PassClean
	case !known, seen.At.IsZero() && n.Facts.RingMD5.Err != nil: // it may have another ring
		return PassUnreported
	case !hasOurs, tooEarly && !undated:
		return PassDue
	}

	outcome := o.judgeMovement(v, n, evidence)
	if outcome == PassClean && undated {
		return PassUndated
	}
	return outcome
}

// judgeMovement says whether a pass has left data in its old place.
func (o *Overview) judgeMovement(v *PolicyView, n *NodeView, evidence arrivalEvidence) Pass {
	if v.Ring.Quorum().Erasure() { // the reconstructor reports only times
		return PassClean
	}
	if o.JudgeTransfers(n, v.Ring, nil) != TransfersClean { // any failure may be a partition that has not moved
		return PassFailed
	}

	// The handoffs of a dead disk are sent again in every pass, and never removed.
	pass := n.Facts.Replication.Of(v.Ring.Kind).Value
	if (pass.Stuck() || pass.Moving()) && pass.Handoffs > 2 && pass.Handoffs <= o.countDeadTransfers(v.Ring.Kind) {
		if evidence != byDate && !countsFailedHandoffs(n.Facts.Version.Value) {
			return PassMasked
		}
		pass.Handoffs = 0
	}

	switch {
	case v.Ring.Kind == Object && pass.Stuck():
		return PassFailed
	case pass.Moving():
		return PassMoving
	}
	return PassClean
}

// countDeadTransfers returns the most transfers that the handoffs of dead disks cause in a node's pass.
func (o *Overview) countDeadTransfers(k Kind) (count int64) {
	for _, v := range o.Policies {
		if v.Ring.Kind != k || v.Ring.Quorum().Erasure() {
			continue
		}
		for id, d := range v.At {
			if d != nil && d.Dead() {
				count += int64(v.Ring.Parts(id) * v.Ring.Rows())
			}
		}
	}
	return count
}

func countsFailedHandoffs(version string) bool {
	v := make([]int, 3)
	_, _ = fmt.Sscanf(version, "%d.%d.%d", &v[0], &v[1], &v[2]) // an unknown version counts as old
	return slices.Compare(v, []int{2, 31, 1}) >= 0
}

// findCleanNodes returns the nodes whose clean pass is worth remembering. While some have another
// ring, they hand partitions back.
func (o *Overview) findCleanNodes(v *PolicyView) map[string]bool {
	clean, before := map[string]bool{}, o.Placement.of(v.Ring).Clean
	agreed := !o.hasOtherVersion(v)
	for _, n := range o.Nodes {
		hasRing := agreed && !n.arrival(v).At.IsZero()
		if (hasRing || before[n.Name]) && n.InRing(v.Ring.Name) && o.judgePass(v, n) == PassClean {
			clean[n.Name] = true
		}
	}
	return clean
}

// Dead reports whether the node answers, and says that the disk does not work.
func (d *DeviceView) Dead() bool {
	return d.State == Unmounted || d.State == Faulty || d.State == Absent
}

// Held returns the ring without the replicas that are on their way.
func (p *PolicyView) Held() ring.Named {
	r := p.Ring
	r.Ring = cmp.Or(p.held, r.Ring)
	return r
}

// joinPlacement sets what was seen on a disk.
func (o *Overview) joinPlacement(d *DeviceView) {
	if o.Placement == nil {
		return
	}
	d.FileSystem = o.Placement.FileSystems[d.ID()]
	if d.Parts == 0 && d.IsMounted() {
		d.Remains, d.RemainsKnown = o.Placement.Drained[d.ID()]
	}
	if len(o.Placement.Unwritable) > 0 {
		d.setUnwritable(o.Placement.Unwritable[d.ID()])
	}

	for _, m := range d.In {
		named, _ := o.Rings.Ring(m.Ring)
		r := o.Placement.of(named)
		d.Damage = append(d.Damage, r.listDamage(d)...)
		if r.Waiting > 0 {
			d.Awaited += r.Backlogs[d.ID()].Missing
		}
	}
}

// isAccountedFor reports whether it is known which replicas a disk lacks, in all its rings.
func (o *Overview) isAccountedFor(d *DeviceView) bool {
	return !slices.ContainsFunc(d.In, func(m Member) bool {
		named, _ := o.Rings.Ring(m.Ring)
		return !o.Placement.of(named).accountsFor(d)
	})
}
