package swift

import (
	"maps"
	"slices"
	"time"
)

// Absence is the time in which a disk has been seen unable to take writes: it was unmounted or
// read-only, or its node was down. It is stored.
type Absence struct {
	Since   time.Time `json:"Since"`
	IsDated bool      `json:"IsDated,omitempty"` // the cluster was read shortly before, so it did not begin much earlier
	Seen    time.Time `json:"Seen"`              // about the latest reading that has found it away
}

// Return is the end of a disk's latest Absence. It is stored.
type Return struct {
	At time.Time `json:"At"`

	// These are set if it has come back after reclaim_age, and was not seen empty or replaced since.
	LateAt    time.Time     `json:"LateAt,omitzero"`
	LateAfter time.Duration `json:"LateAfter,omitempty"`
	IsUnsure  bool          `json:"IsUnsure,omitempty"` // its file system may be a new one
}

// HasOldContents reports whether the disk has come back late, and is known to be the one that left.
func (r Return) HasOldContents() bool { return !r.LateAt.IsZero() && !r.IsUnsure }

// returnsKept is as long as a replacement waits for its disk.
const returnsKept = 14 * 24 * time.Hour

// lateReturnShown is long enough for one message.
const lateReturnShown = time.Hour

// IsNews reports whether the disk has come back late a short while ago.
func (r Return) IsNews(now time.Time, reclaimAge time.Duration) bool {
	return now.Sub(r.LateAt) < min(lateReturnShown, reclaimAge)
}

// leftAt returns when the absence before a late return began.
func (r Return) leftAt() time.Time { return r.LateAt.Add(-r.LateAfter) }

// longGap returns the time between two readings in which a disk may have come back and replicated.
func longGap(reclaimAge time.Duration) time.Duration { return min(lapseNotice, reclaimAge/3) }

// advanceDate moves a stored date in steps that are small beside a long gap, or the file would change all the time.
func advanceDate(date, now time.Time, reclaimAge time.Duration) time.Time {
	if now.Sub(date).Abs() < longGap(reclaimAge)/24 {
		return date
	}
	return now.UTC()
}

// takesNoWrites goes by p, since it may have a later reading over SSH than the view.
func (p *Placement) takesNoWrites(d *DeviceView) bool {
	isReadOnly := d.IsMounted() && p.Unwritable[d.ID()] != ""
	return d.Dead() || d.State == DeviceOff || isReadOnly
}

// trackAbsences dates the disks that take no writes, and notes those that do again.
func (p *Placement) trackAbsences(o *Overview) {
	absences, returns := map[string]Absence{}, map[string]Return{}
	for _, d := range o.Devices {
		reclaimAge, _ := p.findReclaimAgeOf(o, d)
		a, wasAway := p.findAbsence(d)
		back := p.Returns[d.ID()]
		fileSystem := p.FileSystems[d.ID()]

		switch {
		case p.findEvidenceOfWork(d.Node.Name, o.Now) != "":
			if wasAway && a.Since.Before(p.Unreachable[d.Node.Name].First) { // the disk had left before its node fell silent
				absences[d.ID()] = a
			}
		case p.takesNoWrites(d):
			if !wasAway || fileSystem.isNewSince(a.Since) {
				a = Absence{Since: o.Now.UTC(), IsDated: o.Now.Sub(p.Looked).Abs() <= longGap(reclaimAge)}
			}
			isTakenOutAgain := d.Node.State == Up && back.IsNews(o.Now, reclaimAge)
			if isTakenOutAgain && !fileSystem.isNewSince(back.leftAt()) {
				a.Since = back.leftAt() // replication may not have spread all of its old contents yet
			}
			absences[d.ID()] = a.extend(o.Now, reclaimAge)
		case wasAway && !o.isSeenBack(d, a):
			absences[d.ID()] = a
		case wasAway:
			back = back.after(a, o.Now, reclaimAge)
		}

		if fileSystem.isNewSince(back.leftAt()) {
			back = Return{At: back.At}
		}
		back.IsUnsure = back.IsUnsure && !fileSystem.isSame(back.leftAt(), back.LateAt)
		if o.Now.Sub(back.At) < returnsKept {
			returns[d.ID()] = back
		}
	}

	p.Absences = nilIfEmpty(absences)
	p.Returns = nilIfEmpty(returns)
	if !o.NobodyAnswers {
		reclaimAge, _ := p.findReclaimAge(Object, "")
		p.Looked = advanceDate(p.Looked, o.Now, reclaimAge)
	}
	p.forgetNodes(o)
	p.forgetUsedPasses(o)
}

// extend adds a reading at which the disk is still away.
func (a Absence) extend(now time.Time, reclaimAge time.Duration) Absence {
	a.Seen = advanceDate(a.Seen, now, reclaimAge)
	return a
}

// after ends an absence. What lies between its last reading and a much later one does not count.
func (r Return) after(a Absence, now time.Time, reclaimAge time.Duration) Return {
	r.At = now.UTC()
	end := r.At
	if now.Sub(a.Seen) > longGap(reclaimAge) {
		end = a.Seen
	}

	if end.Sub(a.Since) >= reclaimAge {
		r.LateAt = r.At
		r.LateAfter = end.Sub(a.Since)
		r.IsUnsure = true
	}
	return r
}

// isSeenBack waits for the disk's used space too, since recon does not list a dead disk as unmounted.
func (o *Overview) isSeenBack(d *DeviceView, a Absence) bool {
	isMeasured := d.UsedAt.After(a.Seen) && (d.Usage.Mounted || d.IsDirectory)
	return d.IsMounted() && (isMeasured || d.IsUnmeasured())
}

// forgetNodes drops the settings of those that have left the rings.
func (p *Placement) forgetNodes(o *Overview) {
	p.FileSystems = maps.Clone(p.FileSystems)
	maps.DeleteFunc(p.FileSystems, func(id string, _ FileSystem) bool {
		node, _, _ := cutLast(id, "/")
		_, isMember := o.Node(node)
		return !isMember
	})
	p.ReclaimAges = maps.Clone(p.ReclaimAges)
	maps.DeleteFunc(p.ReclaimAges, func(node string, _ map[Kind]time.Duration) bool {
		_, isMember := o.Node(node)
		return !isMember
	})
}

// recordContents notes the rings of which a disk has partitions. An empty disk can bring nothing back.
func (p *Placement) recordContents(id string, rings []string) {
	p.Contents[id] = append([]string{}, rings...) // not nil, so that it stays known
	if len(rings) > 0 {
		return
	}

	delete(p.Absences, id)
	if back, hasReturned := p.Returns[id]; hasReturned {
		p.Returns[id] = Return{At: back.At}
	}
}

// WasSeenEmpty reports whether the last listing of a disk over SSH has found no partition.
func (o *Overview) WasSeenEmpty(d *DeviceView) bool {
	if o.Placement == nil {
		return false
	}
	rings, wasListed := o.Placement.Contents[d.ID()]
	return wasListed && len(rings) == 0
}

// MayHaveData is false only for a node whose disks were all seen empty.
func (o *Overview) MayHaveData(n *NodeView) bool {
	return slices.ContainsFunc(n.Devices, func(d *DeviceView) bool { return !o.WasSeenEmpty(d) })
}

// HasReturnedSince reports whether one of the node's disks was seen to come back after a time.
func (n *NodeView) HasReturnedSince(t time.Time) bool {
	return slices.ContainsFunc(n.Devices, func(d *DeviceView) bool { return d.Return.At.After(t) })
}

// IsDownForAnUnknownTime reports whether the node was down already when Ringside began to look.
func (n *NodeView) IsDownForAnUnknownTime() bool {
	isUndated := func(d *DeviceView) bool { return d.Absence != nil && !d.Absence.IsDated }
	return n.State == Down && slices.ContainsFunc(n.Devices, isUndated)
}

func nilIfEmpty[V any](m map[string]V) map[string]V {
	if len(m) == 0 {
		return nil
	}
	return m
}
