package swift

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/swift/ring"
)

const (
	// spotChecks is how many other partitions a Fresh reading samples, to find a disk that lost data unseen.
	spotChecks = 4096
	// resumeWithin is how long an interrupted reading can be continued.
	resumeWithin = time.Hour
)

// ringInspection is one ring's part of an inspection.
type ringInspection struct {
	*inspection
	view   *PolicyView
	record *RingPlacement
	dir    string
	ids    []string // disk IDs, by device ID

	listed  ring.Bits // slots whose primary has the partition's directory
	exists  ring.Bits // partitions with a directory on any disk
	outside ring.Bits // partitions with one outside their primaries

	pushed time.Time // earlier writes may have followed an earlier ring
	passed time.Time // earlier writes have had their chance to leave the handoffs

	since     time.Time // when the first of done was read
	wanted    ring.Bits // partitions, without the spot checks
	done      ring.Bits
	queue     []int
	surprises ring.Bits // partitions that lack a replica for no known reason
	suspects  ring.Off  // the devices that lack them

	stuck map[string][]int // by disk ID: the partitions that it fails to hand over
}

func newRingInspection(x *inspection, v *PolicyView) *ringInspection {
	r := &ringInspection{inspection: x, view: v, record: x.into.Rings[v.Ring.Name], dir: dataDir(v.Ring),
		ids: make([]string, len(v.At)), since: x.began, suspects: v.Ring.NewOff()}
	for id, d := range v.At {
		if d != nil {
			r.ids[id] = d.ID()
		}
	}

	r.stuck = r.record.Senders.byDisk()
	maps.DeleteFunc(r.stuck, func(id string, _ []int) bool { return !r.record.Backlogs[id].Stuck })
	return r
}

// concerns excludes the disks that left the ring and were released: their copies grow stale.
func (r *ringInspection) concerns(disk string) bool {
	return r.record.hasDisk(disk) || slices.Contains(r.record.Departed, disk)
}

func (r *ringInspection) addListing(disk string, parts []int) {
	if !r.concerns(disk) {
		return
	}

	device := uint16(slices.Index(r.ids, disk)) // ring.Nowhere for a departed disk
	var primaries []uint16
	for _, part := range parts {
		if part >= r.view.Ring.Partitions() {
			continue
		}

		r.exists.Add(part)
		primaries = r.view.Ring.Holders(part, primaries)
		if i := slices.Index(primaries, device); i >= 0 {
			r.listed.Add(r.view.Ring.Slot(part, i))
		} else {
			r.outside.Add(part)
		}
	}
}

// choosePartitions queues those that are open, look wrong in the listing, or are about to lose a copy.
func (r *ringInspection) choosePartitions() {
	for _, parts := range []ring.Bits{r.record.Open, r.outside, r.findGaps(), r.question.findPartitions(r.o, r.view)} {
		r.wanted.Merge(parts)
	}
	for part := range r.record.Damaged {
		r.wanted.Add(part)
	}
	if len(r.read) == 0 {
		return
	}

	r.dateWrites()
	if u := r.record.Unfinished; u != nil && u.Question == r.question.key() && r.began.Sub(u.Stopped).Abs() < resumeWithin {
		r.done, r.since = slices.Clone(u.Done), u.Began
	}
	r.queue = slices.Collect(r.wanted.Minus(r.done).All())

	count := firstBatch
	if r.question.Depth == Fresh {
		count = spotChecks
	}
	total := r.view.Ring.Partitions()
	count = min(count, total)
	for i := range count {
		part := (r.record.NextSpot + i) % total
		if r.exists.Has(part) && !r.wanted.Has(part) && !r.done.Has(part) {
			r.queue = append(r.queue, part)
		}
	}
	r.record.NextSpot = (r.record.NextSpot + count) % total
}

// findGaps returns the partitions whose directory is missing on a primary.
func (r *ringInspection) findGaps() (parts ring.Bits) {
	var primaries []uint16
	for part := range r.exists.All() {
		primaries = r.view.Ring.Holders(part, primaries)
		for i, id := range primaries {
			if !r.listed.Has(r.view.Ring.Slot(part, i)) && r.read[r.ids[id]] {
				parts.Add(part)
			}
		}
	}
	return parts
}

func (r *ringInspection) dateWrites() {
	arrivals := []time.Time{r.record.Disagreed}
	for _, n := range r.o.Nodes {
		if n.State == Up && n.InRing(r.view.Ring.Name) {
			at, _ := r.o.findArrival(r.view, n)
			arrivals = append(arrivals, at)
		}
	}
	r.pushed = slices.MaxFunc(arrivals, time.Time.Compare).Add(ringReload)

	chances := []time.Time{r.began.Add(-Delivery), r.o.oldestPass(r.view.Ring).at.Add(-ringReload)}
	for _, d := range r.view.At {
		if d != nil && d.Usage != nil && d.Usage.Anew { // its handoffs hold more than new writes
			chances = append(chances, d.Usage.Since)
		}
	}
	r.passed = slices.MaxFunc(chances, time.Time.Compare)
}

// queueSecondLook reads a surprise again, since its data may have moved between two nodes' answers.
// It also reads the rest of that disk.
func (r *ringInspection) queueSecondLook() {
	rest := r.view.Ring.PartitionsOn(r.suspects).Minus(r.done)
	r.record.Open.Merge(rest)
	r.wanted.Merge(rest)

	rest.Merge(r.surprises)
	r.queue = slices.AppendSeq(r.queue, rest.All())
}

// judgeNext judges the first partitions of the queue.
func (r *ringInspection) judgeNext(count int, disks map[string]*diskHoldings, began time.Time) {
	samples := map[int][]partitionSample{}
	for id, disk := range disks {
		if !r.concerns(id) {
			continue
		}
		for part, s := range disk.samples[r.dir] {
			s.disk = id
			samples[part] = append(samples[part], *s)
		}
	}

	allRead := r.describeUnread() == ""
	conclusive := allRead && !r.o.hasOtherVersion(r.view)
	landed := began.Add(r.findSkew() - inFlight)
	for _, part := range r.queue[:count] {
		primaries := r.view.Ring.Holders(part, nil)
		verdict := r.gatherEvidence(part, primaries, samples[part], landed).compareNames()
		if !allRead { // the disks that were not read may have the data
			verdict.stranded = r.record.Stranded[part]
		}
		r.recordDamage(part, samples[part])
		r.recordVerdict(part, primaries, verdict)
		if allRead {
			r.record.Lost.Set(part, r.record.Stranded[part] != nil)
		}
		r.record.Covered.Set(part, allRead && !verdict.short && r.record.Late.Has(part))

		r.done.Add(part)
		if conclusive && !r.record.Late.Has(part) {
			r.record.Open.Remove(part)
			delete(r.record.Sources, part)
		}
	}
	r.queue = r.queue[count:]
}

// findSkew returns how far the cluster's clocks, which date the objects, are ahead of ours.
func (x *inspection) findSkew() time.Duration {
	for _, n := range x.o.Nodes {
		if n.DriftKnown {
			return n.Facts.Clock.Value.Skew - n.Drift
		}
	}
	return 0
}

// isSilent also holds for a departed disk that is blank: it is not mounted, or was wiped.
func (r *ringInspection) isSilent(disk string) bool {
	return !r.read[disk] || !r.record.hasDisk(disk) && !r.access[disk].used
}

func (r *ringInspection) isDown(disk string) bool {
	return !r.read[disk] && r.view.Off.Has(slices.Index(r.ids, disk))
}

func (r *ringInspection) gatherEvidence(part int, primaries []uint16, samples []partitionSample, landed time.Time) *partitionEvidence {
	due := r.passed
	if r.record.Open.Has(part) && r.pushed.After(due) {
		due = r.pushed
	}
	e := &partitionEvidence{quorum: r.view.Ring.Quorum(), databases: r.view.Ring.Kind != Object, samples: samples, hadOrphans: r.record.Orphans.Has(part),
		primaries: make([]string, len(primaries)), due: toTicks(due.Add(r.findSkew())), landed: toTicks(landed)}

	e.pushed = toTicks(r.pushed.Add(r.findSkew() - ringReload))
	sources := r.record.Sources[part]
	if sources != nil { // a write just before the push must not slip through as one in flight
		e.landed = max(e.landed, e.pushed)
	}

	for i, id := range primaries {
		if r.read[r.ids[id]] {
			e.primaries[i] = r.ids[id]
		}
		if r.view.At[id].RefusesWrites() {
			e.refusing = append(e.refusing, r.ids[id])
		}
		if r.view.At[id].CannotSend() {
			e.jammed = append(e.jammed, r.ids[id])
		}
	}
	for _, disk := range sources {
		isPrimary := slices.ContainsFunc(primaries, func(id uint16) bool { return r.ids[id] == disk })
		outOfReach := !r.record.hasDisk(disk) || r.isDown(disk)
		if r.isSilent(disk) && outOfReach && !isPrimary {
			e.silent = append(e.silent, disk)
		}
	}
	for _, s := range samples {
		if !r.record.hasDisk(s.disk) {
			e.departed = append(e.departed, s.disk)
		}
	}

	leftLongAgo := r.record.Earlier != FromMemory && r.o.Now.Sub(r.view.Changed) > recentPush
	if e.departed != nil && leftLongAgo && !r.record.Lost.Has(part) {
		e.dropStaleCopies()
	}
	return e
}

func toTicks(t time.Time) int64 { return t.UnixMicro() / (1e6 / ticksPerSecond) }

func (r *ringInspection) recordVerdict(part int, primaries []uint16, v partitionVerdict) {
	record := r.record
	for _, disk := range record.Stranded[part] { // switching a disk off does not bring its data back
		if r.isSilent(disk) && record.Lost.Has(part) {
			v.stranded = addNames(v.stranded, disk)
		}
	}

	late := v.sending || v.stranded != nil
	for i, id := range primaries {
		disk, slot := r.ids[id], r.view.Ring.Slot(part, i)
		switch {
		case v.lacking.Has(i):
			if !record.Late.Has(part) && record.Sources[part] == nil {
				r.surprises.Add(part)
				r.suspects.Add(int(id))
			}
			record.Absent.Add(slot)
		case r.read[disk], r.view.At[id].Dead():
			record.Absent.Remove(slot)
		case record.Open.Has(part) && r.view.Off.Has(int(id)): // it is read when it is back
			delete(record.Tracked, disk)
		}
		late = late || record.Absent.Has(slot)

		if _, untried := record.Untried[disk]; untried && v.senders != nil {
			record.Untried[disk] = true
		}
	}

	record.Stranded.set(part, v.stranded)
	record.Orphans.Set(part, v.orphans)
	delete(record.Unsent, part)
	if !v.deliverable {
		record.Unsent.set(part, v.jammed)
	}

	if late {
		record.Open.Add(part)
		record.Late.Add(part)
		record.Senders.set(part, v.senders)
	} else {
		record.Late.Remove(part)
		delete(record.Senders, part)
	}
}

// describeUnread names the nodes, or their single disks, that should have been read, or returns "".
func (r *ringInspection) describeUnread() string {
	var nodes []string
	var reason string
	for id, d := range r.view.At {
		if isFaulty := r.unread[r.ids[id]] == ioError; d != nil && !r.read[r.ids[id]] && !r.view.Off.Has(id) && !isFaulty {
			label := d.Node.Label()
			if slices.ContainsFunc(d.Node.Devices, func(other *DeviceView) bool { return r.read[other.ID()] }) {
				label = d.Label()
			}
			nodes = addNames(nodes, label)
			reason = cmp.Or(reason, r.unread[r.ids[id]], d.Why)
		}
	}

	if nodes == nil {
		return ""
	}
	return human.Few(nodes, 1) + ": " + cmp.Or(reason, "no report")
}

// recordProgress leaves the record as it must be if the reading goes no further.
func (r *ringInspection) recordProgress() {
	record := r.record
	record.Unread = r.describeUnread()
	record.Skipped = r.wanted.Minus(r.done).Len()
	if len(r.read) == 0 {
		return
	}

	for _, id := range r.ids {
		if r.read[id] {
			record.Read[id] = true
		}
	}
	record.Readable = record.Readable || record.Unread == ""
	if record.Skipped > 0 && record.Unread == "" {
		record.Unfinished = &unfinishedReading{Question: r.question.key(), Began: r.since, Stopped: time.Now(), Done: r.done}
	}

	if r.o.hasOtherVersion(r.view) { // no progress is due before the ring is everywhere
		record.Rebalance = Rebalance{}
	}
	if waiting := record.Late.Len(); record.Skipped == 0 || waiting != record.Waiting {
		record.Rebalance = record.advance(waiting, r.countBacklogs(), r.began, r.o.oldestPass(r.view.Ring).at)
	}
}

func (r *ringInspection) countBacklogs() map[string]Backlog {
	backlogs := map[string]Backlog{}
	for disk, parts := range r.record.Senders.byDisk() {
		backlogs[disk] = Backlog{Misplaced: len(parts)}
	}

	for part := range r.record.Late.All() {
		for _, d := range r.record.findReceivers(r.view, part) {
			b := backlogs[d.ID()]
			b.Missing++
			backlogs[d.ID()] = b
		}
	}
	return backlogs
}

func (r *ringInspection) conclude(timedOut bool) {
	record := r.record
	lacksSSH := func(id string) bool { return r.unread[id] == errNoSSH.Error() }
	if len(r.read) == 0 && slices.ContainsFunc(r.ids, lacksSSH) { // the configuration has changed: passes decide
		record.Readable = false
		clear(record.Read)
	}
	if !timedOut && !record.Readable {
		record.Skipped = 0
	}
	if len(r.read) == 0 || record.Skipped > 0 {
		return
	}

	if u := record.Unfinished; u != nil && u.Question == r.question.key() {
		record.Unfinished = nil
	}
	if record.Unread == "" {
		record.At, record.Sampled = r.since, r.done.Len()
		maps.DeleteFunc(record.Untried, func(id string, _ bool) bool { return !record.hasDisk(id) })
	}
	if record.Unread == "" && record.countUnchecked() == 0 {
		record.releaseDisks()
	}
}
