package swift

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/records"
	"ringside/backends/swift/ring"
)

// PlacementSource returns the name of the readings of a cluster's Placement.
func PlacementSource(cluster string) string { return Source(cluster) + "/placement" }

// Placement is the evidence of where a cluster's data is. It is kept between runs, and is immutable
// once reported.
type Placement struct {
	Rings map[string]*RingPlacement `json:"Rings"`
	// Drained has the disks without partitions that were read, by ID, and the directories in which
	// each still has something.
	Drained    map[string][]string   `json:"Drained"`
	Unwritable map[string]string     `json:"Unwritable"`       // why Swift cannot write to a disk and what to do, by disk ID
	Roots      map[string]string     `json:"Roots"`            // where each node mounts its disks, for when it has left the rings
	Former     map[string]FormerNode `json:"Former,omitempty"` // by address

	Contents    map[string][]string        `json:"Contents,omitempty"`    // the rings of which a disk had partitions, by its ID
	Absences    map[string]Absence         `json:"Absences,omitempty"`    // by disk ID
	Returns     map[string]Return          `json:"Returns,omitempty"`     // by disk ID
	FileSystems map[string]FileSystem      `json:"FileSystems,omitempty"` // by disk ID
	Unreachable map[string]UnreachableNode `json:"Unreachable,omitempty"` // by node
	Looked      time.Time                  `json:"Looked,omitzero"`       // about when a node last answered

	// Replicated has, by node and daemon, the hour of the last pass that release 0.8 has seen; see findAbsence.
	Replicated map[string]map[string]time.Time `json:"Replicated,omitempty"`
	// ReclaimAges has the settings that were read over SSH, by node.
	ReclaimAges map[string]map[Kind]time.Duration `json:"ReclaimAges,omitempty"`

	Tried  time.Time     `json:"Tried"` // when the last reading of the disks ended
	Took   time.Duration `json:"Took"`
	Failed bool          `json:"Failed"` // it read no disk
}

// RingPlacement is the evidence for one ring. Its moves stay open across versions, until they have arrived.
type RingPlacement struct {
	ringVersion

	Partitions int              `json:"Partitions"`
	Open       ring.Bits        `json:"Open"`     // partitions that are read until their data is in place
	Sources    disksByPartition `json:"Sources"`  // their former primaries
	Stranded   disksByPartition `json:"Stranded"` // the disks out of Swift's reach that may have their last copies
	Lost       ring.Bits        `json:"Lost"`     // the stranded partitions that a reading has confirmed
	Damaged    map[int][]Damage `json:"Damaged"`  // by partition
	NextSpot   int              `json:"NextSpot"` // where the spot checks continue

	Disks    []string            `json:"Disks"`    // by ID, sorted
	Added    []string            `json:"Added"`    // new ones that have never worked
	Departed []string            `json:"Departed"` // former ones that are still read
	Tracked  map[string]diskMark `json:"Tracked"`
	// Untried has the disks that were dead at first sight, with no earlier ring to say whether they are
	// new. It is true if their data was seen on other disks.
	Untried  map[string]bool `json:"Untried"`
	Readable bool            `json:"Readable"` // all disks were once read over SSH, so passes are no substitute

	held *ring.Ring // the ring without the missing replicas
}

// ringVersion is the evidence that a push makes obsolete.
type ringVersion struct {
	MD5       string               `json:"MD5"`
	Clean     map[string]bool      `json:"Clean"`     // the nodes that have made a clean pass with it
	Arrived   map[string]time.Time `json:"Arrived"`   // by node, as read over SSH
	Disagreed time.Time            `json:"Disagreed"` // when a node or proxy was last seen with another

	Earlier       string `json:"Earlier"`       // where the earlier ring came from; "" if there is none
	Given         string `json:"Given"`         // the checksum of Question.Previous
	BackupsUnread string `json:"BackupsUnread"` // why

	At         time.Time          `json:"At"`      // when the last whole reading of the disks began
	Sampled    int                `json:"Sampled"` // the partitions that it read
	Read       map[string]bool    `json:"Read"`    // the disks that were read
	Unread     string             `json:"Unread"`  // why the last reading did not cover all that are up
	Skipped    int                `json:"Skipped"` // the partitions that it did not get to
	Unfinished *unfinishedReading `json:"Unfinished"`

	Late    ring.Bits        `json:"Late"`   // the open partitions that were read, and found incomplete
	Absent  ring.Bits        `json:"Absent"` // their replicas that are on their way, by slot
	Senders disksByPartition `json:"Senders"`
	Covered ring.Bits        `json:"Covered"` // the late partitions whose sampled objects can all be read from working disks
	Unsent  disksByPartition `json:"Unsent"`  // the primaries without space that alone could complete a late partition
	Orphans ring.Bits        `json:"Orphans"` // partitions
	Bare    int              `json:"Bare"`    // see Settling
	Rebalance
}

// unfinishedReading lets the same question continue where it stopped.
type unfinishedReading struct {
	Question string    `json:"Question"`
	Began    time.Time `json:"Began"`
	Stopped  time.Time `json:"Stopped"`
	Done     ring.Bits `json:"Done"` // partitions
}

// clone returns a copy that can be modified, also of nil.
func (r *RingPlacement) clone() *RingPlacement {
	c := *cmp.Or(r, &RingPlacement{})
	for _, set := range []*ring.Bits{&c.Open, &c.Lost, &c.Late, &c.Absent, &c.Covered, &c.Orphans} {
		*set = slices.Clone(*set)
	}
	for _, disks := range []*disksByPartition{&c.Sources, &c.Stranded, &c.Senders, &c.Unsent} {
		*disks = cloneOrMake(*disks)
	}

	c.Added = slices.Clone(c.Added)
	c.Departed = slices.Clone(c.Departed)
	c.Damaged = cloneOrMake(c.Damaged)
	c.Tracked = cloneOrMake(c.Tracked)
	c.Untried = cloneOrMake(c.Untried)
	c.Arrived = cloneOrMake(c.Arrived)
	c.Read = cloneOrMake(c.Read)
	return &c
}

func cloneOrMake[K comparable, V any](m map[K]V) map[K]V { return maps.Collect(maps.All(m)) }

// countUnchecked counts the open partitions that no reading has judged.
func (r *RingPlacement) countUnchecked() int { return r.Open.Len() - r.Late.Len() }

// findMissingSlots returns the replicas that are on their way, and all those of lost partitions.
func (r *RingPlacement) findMissingSlots(current *ring.Ring) ring.Bits {
	slots := slices.Clone(r.Absent)
	for part := range r.Lost.All() {
		for i := range current.Rows() {
			slots.Add(current.Slot(part, i))
		}
	}
	return slots
}

// Rebalance is the progress of a ring's data, since it was first seen out of place.
type Rebalance struct {
	Moved    int                `json:"Moved"`   // partitions
	Waiting  int                `json:"Waiting"` // partitions
	Began    time.Time          `json:"Began"`
	Advanced time.Time          `json:"Advanced"` // when Waiting last fell
	PerHour  float64            `json:"PerHour"`  // partitions; 0 if none has arrived
	Backlogs map[string]Backlog `json:"Backlogs"` // by disk ID
}

// Backlog counts the partitions that one disk has yet to receive, and to hand over.
type Backlog struct {
	Missing   int       `json:"Missing"`
	Misplaced int       `json:"Misplaced"`
	Since     time.Time `json:"Since"` // when it last shrank
	Stuck     bool      `json:"Stuck"`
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

// covers reports whether the disk was read, and shows no sign of having lost data since.
func (r *RingPlacement) covers(d *DeviceView) bool {
	return len(r.Read) > 0 && r.Read[d.ID()] && !r.Tracked[d.ID()].isContradictedBy(d)
}

// accountsFor reports whether it is known which replicas the disk lacks.
func (r *RingPlacement) accountsFor(d *DeviceView) bool {
	return r.covers(d) && r.Unread == "" && r.countUnchecked() == 0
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
	if m.readOnly && known != nil {
		return known
	}
	if m.path == "" || m.readPlacement(&saved) != nil || saved.Rings == nil {
		return cmp.Or(known, &Placement{})
	}
	return &saved
}

// maxPlacement allows for several rings of a million partitions that all move.
const maxPlacement = 256 << 20

func (m *memory) readPlacement(into *Placement) error {
	f, err := ownfile.Open(m.placementPath())
	if err != nil {
		return err
	}
	defer f.Close()

	text, err := bound.All(f, maxPlacement)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, into); err != nil {
		return err
	}
	into.bringUpToDate()
	return nil
}

// savePlacement ignores errors: the next process reads the disks again.
func (m *memory) savePlacement(p *Placement) {
	if m.path != "" && !m.readOnly {
		_ = records.Save(m.placementPath(), p)
	}
}
