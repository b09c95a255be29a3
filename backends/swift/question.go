package swift

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ringside/backends/swift/ring"
)

// Depth says how readily a sweep reads the nodes' disks.
type Depth int

const (
	remembering Depth = iota // never
	Glance                   // briefly, if a move is open or the last reading is old
	Pending                  // unless the disks are resting from a slow reading
	Fresh                    // always
)

// Question says what a reading of the disks is for. Every reading asks whether the open moves have
// arrived. With Leaving or Next, it also reads the copies that must remain.
type Question struct {
	Depth    Depth
	Patience time.Duration // 0 for a few seconds at a Glance, or else InspectLimit
	Rings    []string      // names of rings or policies; nil for all

	// Repeated is set by a run that asks before each wave. It does not wait again for a node that
	// has timed out, unless that node is leaving.
	Repeated bool

	Leaving []string              // hosts, nodes or disks that are about to go
	Next    map[string]*ring.Ring // by name: the rings that are about to be pushed

	Previous map[string]*ring.Ring // by name: the rings before the last push
	Forget   []string              // former hosts, nodes or disks whose data is given up

	Progress func(read, total int) // in partitions; may be nil
}

// BeforeOutage is the question of a plan that takes hosts down. It is brief, since the plan may be urgent.
func BeforeOutage(hosts []string) Question {
	return Question{Depth: Glance, Leaving: hosts}
}

func (q Question) limit() time.Duration {
	if q.Depth == Glance {
		return cmp.Or(q.Patience, glanceLimit)
	}
	return cmp.Or(q.Patience, InspectLimit)
}

func (q Question) includes(v *PolicyView) bool {
	return len(q.Rings) == 0 || slices.Contains(q.Rings, v.Ring.Name) || slices.Contains(q.Rings, v.Ring.Title())
}

// key is equal for questions that can continue each other's reading.
func (q Question) key() string {
	names := addNames(nil, q.Leaving...)
	for _, r := range q.Next {
		names = addNames(names, r.File().MD5)
	}
	return fmt.Sprint(names)
}

// findPartitions returns those that are about to lose a copy.
func (q Question) findPartitions(o *Overview, v *PolicyView) ring.Bits {
	leaving := v.Ring.NewOff()
	for id, d := range v.At {
		if d != nil && o.NamesDisk(q.Leaving, d.ID()) {
			leaving.Add(id)
		}
	}
	parts := v.Ring.PartitionsOn(leaving)

	if next := q.Next[v.Ring.Name]; next != nil {
		for m := range ring.Moves(v.Ring.Ring, next, v.Ring.Quorum()) {
			parts.Add(m.Part >> (next.PartPower() - v.Ring.PartPower()))
		}
	}
	return parts
}

// isDue keeps repeated slow readings to a fifth of the disks' time.
func (q Question) isDue(o *Overview, p *Placement) bool {
	rested, slow := o.Now.Sub(p.Tried).Abs(), p.Took >= glanceLimit
	switch q.Depth {
	case Glance:
		isLeaving := func(d *DeviceView) bool { return o.NamesDisk(q.Leaving, d.ID()) }
		wasReadable := func(v *PolicyView) bool { return p.of(v.Ring).Readable }
		if slices.ContainsFunc(o.Devices, isLeaving) && slices.ContainsFunc(o.Policies, wasReadable) {
			return true
		}

		if p.awaitsIdentity(o) {
			return true
		}

		isOpen := func(v *PolicyView) bool { r := p.of(v.Ring); return len(r.Open) > 0 || r.At.IsZero() || r.Unread != "" }
		drains := func(d *DeviceView) bool { return d.Parts == 0 }
		moves := slices.ContainsFunc(o.Policies, isOpen) || slices.ContainsFunc(o.Devices, drains)
		isUrgent := moves || len(p.Unwritable) > 0 || o.hasFailedTransfers()
		isCheap := !slow && !p.Failed
		return rested >= retryAfter || (isUrgent && isCheap)
	case Pending:
		if slow {
			return rested >= 4*p.Took
		}
		return !p.Failed || rested >= time.Minute
	}
	return q.Depth == Fresh
}
