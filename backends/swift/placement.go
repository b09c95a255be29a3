package swift

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/records"
	"ringside/backends/swift/ring"
)

// PlacementSource returns the name of the readings of a cluster's Placement.
func PlacementSource(cluster string) string { return Source(cluster) + "/placement" }

// Placement is the evidence of where a cluster's data is. It is kept between runs, and is immutable
// once reported.
type Placement struct {
	Rings map[string]*RingPlacement
	// Drained has the disks without partitions that were read, by ID, and the directories in which
	// each still has something.
	Drained map[string][]string

	Tried  time.Time // when the last reading of the disks ended
	Took   time.Duration
	Failed bool // it read no disk
}

// RingPlacement is the evidence for one version of one ring.
type RingPlacement struct {
	MD5     string
	Disks   []string             // by ID
	Added   []string             // those that the previous version lacked
	Clean   map[string]bool      // the nodes that have made a clean pass with it
	Arrived map[string]time.Time // by node, as read over SSH

	At       time.Time       // when the last reading of the disks began
	Read     map[string]bool // the disks that it covered
	Unread   string          // why it did not cover all that are up
	Baseline bool            // the partitions outside Open were seen in place
	Proven   bool            // at some time, all were
	Open     ring.Bits       // partitions
	Absent   ring.Bits       // the replicas that are on their way, by slot
	Rebalance

	held *ring.Ring // the ring without Absent
}

// Rebalance is the progress of a ring's data, since it was first seen out of place.
type Rebalance struct {
	Moved, Waiting int // partitions
	Began          time.Time
	Advanced       time.Time          // when Waiting last fell
	PerHour        float64            // partitions; 0 if none has arrived
	Backlogs       map[string]Backlog // by disk ID
}

// Backlog counts the partitions that one disk has yet to receive, and to hand over.
type Backlog struct {
	Missing, Misplaced int
	Since              time.Time // when it last shrank
	Stuck              bool
}

// Left estimates the time until all partitions have arrived.
func (r Rebalance) Left() (left time.Duration, known bool) {
	for _, b := range r.Backlogs {
		if b.Stuck {
			return 0, false
		}
	}
	if r.PerHour <= 0 || r.Waiting == 0 {
		return 0, false
	}

	const mostHours = 24 * 365 * 100 // fits a Duration
	return time.Duration(min(float64(r.Waiting)/r.PerHour, mostHours) * float64(time.Hour)), true
}

// stuckAfter is how long a disk may make no progress while others do, or while no pass ends.
const stuckAfter = time.Hour

// advance returns the progress after a reading. Every node has made a pass that began after passed.
func (r Rebalance) advance(waiting int, backlogs map[string]Backlog, now, passed time.Time) Rebalance {
	switch {
	case r.Waiting == 0 && waiting > 0:
		r = Rebalance{Began: now, Advanced: now}
	case waiting < r.Waiting:
		r.Advanced = now
	}
	r.Moved += max(0, waiting-r.Waiting)
	r.Waiting = waiting
	if waiting > 0 && now.After(r.Began) {
		r.PerHour = float64(r.Moved-waiting) / now.Sub(r.Began).Hours()
	}

	for id, b := range backlogs {
		b.Since = now
		if was, known := r.Backlogs[id]; known && b.Missing+b.Misplaced >= was.Missing+was.Misplaced {
			b.Since = was.Since
		}
		passInVain := passed.After(r.Advanced.Add(ringReload)) && passed.After(b.Since)
		b.Stuck = passInVain || now.Sub(b.Since) >= stuckAfter
		backlogs[id] = b
	}
	r.Backlogs = backlogs
	return r
}

// of returns the evidence for a ring, which is empty if it is about another version.
func (p *Placement) of(r ring.Named) *RingPlacement {
	if p != nil && p.Rings[r.Name] != nil && p.Rings[r.Name].MD5 == r.File().MD5 {
		return p.Rings[r.Name]
	}
	return &RingPlacement{}
}

// covers reports whether the disk was read, and has not been replaced since.
func (r *RingPlacement) covers(d *DeviceView) bool {
	replaced := d.Usage != nil && d.Usage.Anew && d.Usage.Since.After(r.At)
	return len(r.Read) > 0 && r.Read[d.ID()] && !replaced
}

// coversAll reports whether every disk of the ring that is not down was read.
func (r *RingPlacement) coversAll(v *PolicyView) bool {
	for id, d := range v.At {
		if d != nil && !v.Off.Has(id) && !r.covers(d) {
			return false
		}
	}
	return len(r.Read) > 0
}

// carryOver returns a copy for the current rings, without what no longer holds.
func (p *Placement) carryOver(o *Overview) *Placement {
	next := *p
	next.Rings = map[string]*RingPlacement{}

	for _, v := range o.Policies {
		r := *p.of(v.Ring)
		if r.MD5 == "" {
			r = newRingPlacement(v, p.Rings[v.Ring.Name])
			next.Tried, next.Drained = time.Time{}, nil
		}

		r.Read = maps.Clone(r.Read)
		for _, d := range v.At {
			if d != nil && (d.Dead() || !r.covers(d)) {
				delete(r.Read, d.ID())
			}
		}
		r.Baseline = r.Baseline && r.coversAll(v) && !o.hasOtherVersion(v)
		next.Rings[v.Ring.Name] = &r
	}
	return &next
}

func newRingPlacement(v *PolicyView, previous *RingPlacement) RingPlacement {
	r := RingPlacement{MD5: v.Ring.File().MD5}
	for _, d := range v.At {
		if d == nil {
			continue
		}
		r.Disks = append(r.Disks, d.ID())
		if previous != nil && !slices.Contains(previous.Disks, d.ID()) {
			r.Added = append(r.Added, d.ID())
		}
	}
	return r
}

// hasOtherVersion reports whether a node or proxy may put data where our ring does not want it.
func (o *Overview) hasOtherVersion(v *PolicyView) bool {
	return slices.ContainsFunc(o.Files, func(a Agreement) bool {
		return a.Name == v.Ring.Name && (len(a.Groups) > 1 || a.OursDiffers())
	})
}

func (m *memory) placementPath() string {
	return strings.TrimSuffix(m.path, ".json") + "-placement.json"
}

// loadPlacement returns what any process saved last, or else known.
func (m *memory) loadPlacement(known *Placement) *Placement {
	var saved Placement
	if m.path == "" || records.Load(m.placementPath(), &saved) != nil || saved.Rings == nil {
		return cmp.Or(known, &Placement{})
	}
	return &saved
}

// savePlacement ignores errors: the next process reads the disks again.
func (m *memory) savePlacement(p *Placement) {
	if m.path != "" {
		_ = records.Save(m.placementPath(), p)
	}
}
