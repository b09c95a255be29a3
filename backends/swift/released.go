package swift

import (
	"maps"
	"slices"
	"time"
)

// bringUpToDate gives a placement that was just loaded the shape of today.
func (p *Placement) bringUpToDate() {
	for _, r := range p.Rings {
		// Release 0.4 stored no number of partitions, and had the late ones only among the open ones.
		if r != nil && r.Partitions == 0 && r.Waiting > 0 {
			r.Late = slices.Clone(r.Open)
		}
	}
}

// findAbsence falls back on what release 0.8 has stored for a node that is down: its last known pass. Which
// disks that dates is known only from a reading, so it cannot be converted on loading.
func (p *Placement) findAbsence(d *DeviceView) (_ Absence, isAway bool) {
	if a, isAway := p.Absences[d.ID()]; isAway {
		return a, true
	}

	passes := slices.Collect(maps.Values(p.Replicated[d.Node.Name]))
	if len(passes) == 0 || d.State != DeviceOff {
		return Absence{}, false
	}
	return Absence{Since: slices.MaxFunc(passes, time.Time.Compare)}, true
}

// forgetUsedPasses drops those dates once their node has been read, or has left the rings.
func (p *Placement) forgetUsedPasses(o *Overview) {
	p.Replicated = maps.Clone(p.Replicated)
	maps.DeleteFunc(p.Replicated, func(node string, _ map[string]time.Time) bool {
		n, isMember := o.Node(node)
		return !isMember || n.State != Unknown
	})
}
