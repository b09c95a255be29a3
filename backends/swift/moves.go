package swift

import (
	"context"
	"maps"
	"slices"
	"time"

	"ringside/backends/swift/ring"
)

// carryOver returns a copy of the evidence for the current rings. It opens the partitions that have
// moved, and those of the disks that may have lost data.
func (c *Cluster) carryOver(ctx context.Context, o *Overview, saved *Placement, q Question) *Placement {
	next := *saved
	next.Rings = cloneOrMake(saved.Rings) // a ring whose file is damaged for a while keeps its moves
	next.Drained = cloneOrMake(saved.Drained)
	next.Roots = cloneOrMake(saved.Roots)
	next.Absences = maps.Clone(saved.Absences)
	next.Returns = maps.Clone(saved.Returns)
	for _, n := range o.Nodes {
		if n.Facts != nil && n.Facts.Directories.Value.Root != "" {
			next.Roots[n.Name] = n.Facts.Directories.Value.Root
		}
	}

	for _, v := range o.Policies {
		r := saved.Rings[v.Ring.Name].clone()
		given := q.Previous[v.Ring.Name]
		if r.MD5 != v.Ring.File().MD5 || r.Partitions == 0 {
			c.adoptRing(ctx, o, v, r, given)
			next.Tried = time.Time{}
			clear(next.Drained)
		}
		if given != nil && given.File().MD5 != r.Given {
			r.Earlier, r.Given = FromCaller, given.File().MD5
			clear(r.Untried)
			r.openMoves(o, v, given)
			r.presumeStranded(o, v, given)
		}

		if o.hasOtherVersion(v) {
			r.Disagreed = o.Now
		}
		r.trackDisks(v)
		if q.includes(v) {
			r.forgetDisks(func(id string) bool { return o.NamesDisk(q.Forget, id) })
		}
		r.Bare = countBarePartitions(v)
		next.Rings[v.Ring.Name] = r
	}
	next.trackFormerNodes(o)
	return &next
}

// adoptRing turns the evidence for an earlier version, or none, into that for the current one.
func (c *Cluster) adoptRing(ctx context.Context, o *Overview, v *PolicyView, r *RingPlacement, given *ring.Ring) {
	earlier, origin, err := c.findEarlierRings(ctx, v.Ring, r.MD5)
	c.memory.saveRing(v.Ring.Name, c.parsed.contentOf(v.Ring.Ring))

	firstSight := r.Partitions == 0
	renumbered := !firstSight && r.Partitions != v.Ring.Partitions()
	if r.MD5 != v.Ring.File().MD5 {
		r.ringVersion = ringVersion{MD5: v.Ring.File().MD5}
	}
	if renumbered {
		r.Open, r.Lost = nil, nil
		r.Sources, r.Stranded = nil, nil
		r.Damaged = nil
	}
	*r = *r.clone()

	r.Earlier, r.Partitions = origin, v.Ring.Partitions()
	r.Readable = r.Readable && v.Ring.NextPartPower() == 0
	if err != nil {
		r.BackupsUnread = why(err)
	}

	before := r.Disks
	r.Disks = o.listDisks(v.Ring.Ring)
	r.reconsiderStranded()
	r.Departed = slices.DeleteFunc(r.Departed, r.hasDisk)
	if before != nil {
		r.compareDisks(before)
	}
	if firstSight {
		r.meetDisks(o, v)
	}

	for _, old := range earlier {
		r.openMoves(o, v, old)
	}
	if earlier != nil && o.Now.Sub(v.Changed) < recentPush {
		r.presumeStranded(o, v, earlier[0])
	}
	if renumbered || origin == "" && given == nil {
		r.openAll()
	}
}

// listDisks returns the sorted IDs of a ring's disks.
func (o *Overview) listDisks(r *ring.Ring) (ids []string) {
	for _, d := range r.Devices() {
		ids = append(ids, o.diskID(d))
	}
	slices.Sort(ids)
	return ids
}

func (o *Overview) diskID(d *ring.Device) string {
	return nodeName(o.Cluster, d.IP, d.Port) + "/" + d.Name
}

func (r *RingPlacement) hasDisk(id string) bool {
	_, found := slices.BinarySearch(r.Disks, id)
	return found
}

func (r *RingPlacement) compareDisks(before []string) {
	for _, id := range before {
		if !r.hasDisk(id) {
			r.Departed = addNames(r.Departed, id)
		}
	}
	for _, id := range r.Disks {
		if !slices.Contains(before, id) && !slices.Contains(r.Added, id) {
			r.Added = append(r.Added, id)
		}
	}
}

// meetDisks starts without a memory: any disk outside the ring may have left it, and a dead one may be new.
func (r *RingPlacement) meetDisks(o *Overview, v *PolicyView) {
	var outside []string
	for _, d := range o.Devices {
		switch everMounted := d.Usage != nil && d.Usage.WasMounted; {
		case !r.hasDisk(d.ID()):
			outside = append(outside, d.ID())
		case d.IsMounted() && !d.Filling():
			r.Tracked[d.ID()] = markDisk(d)
		case d.Dead() && !everMounted && r.Earlier == "" && !v.isFirstVersion():
			r.Untried[d.ID()] = false
		}
	}

	for _, s := range o.Strays {
		if s.Mounted {
			outside = append(outside, s.Node.Name+"/"+s.Name)
		}
	}
	r.Departed = addNames(r.Departed, outside...)
}

func (r *RingPlacement) openAll() {
	for part := range r.Partitions {
		r.Open.Add(part)
	}
}

// openMoves notes the replicas that differ from an earlier ring.
func (r *RingPlacement) openMoves(o *Overview, v *PolicyView, old *ring.Ring) {
	r.compareDisks(o.listDisks(old))
	r.Unfinished = nil
	shift := v.Ring.PartPower() - old.PartPower()
	if shift < 0 {
		r.openAll()
		return
	}

	for m := range ring.Moves(old, v.Ring.Ring, v.Ring.Quorum()) {
		r.Open.Add(m.Part)
		primaries := old.Primaries(m.Part >> shift)
		for _, i := range m.From {
			r.Sources[m.Part] = addNames(r.Sources[m.Part], o.diskID(primaries[i]))
		}
	}
}

// presumeStranded notes the partitions that lost too many disks in the last push. That needs no SSH.
func (r *RingPlacement) presumeStranded(o *Overview, v *PolicyView, last *ring.Ring) {
	disks := o.listDisks(last)
	removed := slices.DeleteFunc(disks, r.hasDisk)
	if len(removed) == 0 || last.PartPower() != v.Ring.PartPower() {
		return
	}

	for part, sources := range r.Sources {
		var gone []string
		primaries := last.Primaries(part)
		for _, d := range primaries {
			if id := o.diskID(d); slices.Contains(removed, id) && slices.Contains(sources, id) {
				gone = append(gone, id)
			}
		}
		if gone != nil && len(primaries)-len(gone) < v.Ring.Quorum().Read() {
			r.Stranded[part] = addNames(r.Stranded[part], gone...)
		}
	}
}

// diskMark is what recon said of a disk when its partitions were last opened.
type diskMark struct {
	Used  int64     `json:"Used"` // the most since then
	Since time.Time `json:"Since"`
}

func markDisk(d *DeviceView) diskMark {
	if d.Usage == nil {
		return diskMark{}
	}
	return diskMark{d.Usage.Used, d.Usage.Since}
}

// isContradictedBy reports whether the disk was replaced, or has lost a tenth of its data.
func (m diskMark) isContradictedBy(d *DeviceView) bool {
	if d.Usage == nil || !d.Usage.Mounted {
		return false
	}
	replaced := d.Usage.Anew && d.Usage.Since.After(m.Since)
	return replaced || d.Usage.Used < m.Used-m.Used/10
}

// trackDisks opens the partitions of the disks that are new, back or emptier than before.
func (r *RingPlacement) trackDisks(v *PolicyView) {
	changed := v.Ring.NewOff()
	maps.DeleteFunc(r.Tracked, func(id string, _ diskMark) bool { return !r.hasDisk(id) })

	for id, d := range v.At {
		if d != nil && d.Dead() {
			delete(r.Tracked, d.ID())
			delete(r.Read, d.ID())
		}
		if d == nil || !d.IsMounted() || v.Off.Has(id) {
			continue
		}

		delete(r.Untried, d.ID())
		mark, tracked := r.Tracked[d.ID()]
		switch now := markDisk(d); {
		case !tracked || mark.isContradictedBy(d):
			changed.Add(id)
			r.Tracked[d.ID()] = now
			r.Unfinished = nil
			delete(r.Read, d.ID())
		case now.Used > mark.Used+mark.Used/100:
			r.Tracked[d.ID()] = now
		}
	}

	r.Open.Merge(v.Ring.PartitionsOn(changed))
	r.Added = slices.DeleteFunc(r.Added, func(id string) bool {
		_, works := r.Tracked[id]
		return works || !r.hasDisk(id)
	})
}

// forgetDisks gives up what former primaries may still hold.
func (r *RingPlacement) forgetDisks(named func(id string) bool) {
	r.Departed = slices.DeleteFunc(r.Departed, named)
	r.Sources.removeDisks(named)
	r.Stranded.removeDisks(named)
	for part := range slices.Clone(r.Lost).All() {
		r.Lost.Set(part, r.Stranded[part] != nil)
	}
}

// reconsiderStranded leaves it to the next reading whether the disks that are back in the ring have enough.
func (r *RingPlacement) reconsiderStranded() {
	isBack := func(id string) bool { return r.hasDisk(id) && slices.Contains(r.Departed, id) }
	for part, disks := range r.Stranded {
		if slices.ContainsFunc(disks, isBack) {
			r.Sources[part] = addNames(r.Sources[part], disks...)
			delete(r.Stranded, part)
		}
	}
}

// releaseDisks stops reading the departed disks that no open partition needs.
func (r *RingPlacement) releaseDisks() {
	sources, stranded := r.Sources.byDisk(), r.Stranded.byDisk()
	r.Departed = slices.DeleteFunc(r.Departed, func(id string) bool { return sources[id] == nil && stranded[id] == nil })
}

// countBarePartitions counts those that dead disks have left without a copy to spare.
func countBarePartitions(v *PolicyView) (count int) {
	dead, quorum := v.Ring.NewOff(), v.Ring.Quorum()
	for id, d := range v.At {
		if d != nil && d.Dead() {
			dead.Add(id)
		}
	}

	for part := range v.Ring.PartitionsOn(dead).All() {
		if v.Ring.Part(part, dead, quorum).Fragments <= quorum.Read() {
			count++
		}
	}
	return count
}
