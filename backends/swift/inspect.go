package swift

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/swift/ring"
)

// Depth says how much a sweep reads of the nodes' disks.
type Depth int

const (
	remembering Depth = iota // nothing
	Glance                   // the partitions that were not yet seen in place, if that is quick
	Pending                  // those, however long it takes
	Everything               // all partitions
)

const (
	glanceLimit = 5 * time.Second
	// InspectLimit is how long the nodes may take to read their disks.
	InspectLimit = 30 * time.Minute
	inspectEvery = 30 * time.Second
	retryAfter   = 10 * time.Minute // for a reading that failed, or is too slow for a glance
	// inFlight is how long a write may take to show on all its disks.
	inFlight = 2 * time.Second
)

// inspector keeps a cluster's Placement up to date, from the cluster's other readings and its disks.
type inspector struct {
	cluster *Cluster
	report  func(fleet.Reading)
	memo    Memo
	last    *Placement

	mu      sync.Mutex
	entries map[string]Entry
}

func (c *Cluster) newInspector(report func(fleet.Reading)) *inspector {
	return &inspector{cluster: c, report: report, entries: map[string]Entry{}}
}

// put notes a reading, and passes it on.
func (in *inspector) put(r fleet.Reading) {
	in.mu.Lock()
	e := in.entries[r.Source]
	if e.Err = r.Err; r.Err == nil {
		e.Facts, e.At = r.Facts, r.At
	}
	in.entries[r.Source] = e
	in.mu.Unlock()

	in.report(r)
}

func (in *inspector) join() *Overview {
	in.mu.Lock()
	entries := maps.Clone(in.entries)
	in.mu.Unlock()

	read := func(source string) (Entry, bool) { e, ok := entries[source]; return e, ok }
	return Join(JoinInput{Fleet: in.cluster.fleet, Cluster: in.cluster.spec, Now: time.Now(), Memo: &in.memo, Read: read})
}

// watch logs in to the nodes only while there is a sign that data moves.
func (in *inspector) watch(ctx context.Context) {
	for wait := in.cluster.limit(); retry.Rest(ctx, min(wait, inspectEvery), nil); wait = inspectEvery {
		in.update(ctx, remembering)
		wasRefused := in.last != nil && in.last.Failed && in.last.Took < glanceLimit
		if wasRefused && time.Since(in.last.Tried) < retryAfter {
			continue
		}

		o := in.join()
		moves := func(v *PolicyView) bool { s := o.Settling(v); return s.Unlocated || s.Unprovable || s.Waiting > 0 }
		fillsOrDrains := func(d *DeviceView) bool { return d.Data == Down || d.Parts == 0 }
		if slices.ContainsFunc(o.Policies, moves) || slices.ContainsFunc(o.Devices, fillsOrDrains) {
			in.update(ctx, Pending)
		}
	}
}

// update reports the Placement, and saves it if it has changed.
func (in *inspector) update(ctx context.Context, depth Depth) {
	o := in.join()
	if o.Rings == nil {
		return
	}

	saved := in.cluster.memory.loadPlacement(in.last)
	next := saved.carryOver(o)
	if next.isDue(depth, o.Now) && ctx.Err() == nil {
		in.cluster.inspectDisks(ctx, o, next, depth)
	}

	o.Placement = next
	for _, v := range o.Policies {
		next.Rings[v.Ring.Name].Clean = o.findCleanNodes(v)
	}
	if !reflect.DeepEqual(saved, next) && !errors.Is(ctx.Err(), context.Canceled) {
		in.cluster.memory.savePlacement(next)
	}

	for _, v := range o.Policies {
		r := next.Rings[v.Ring.Name]
		r.held = v.Ring.Without(r.Absent)
	}
	in.last = next
	in.put(fleet.Reading{Source: PlacementSource(o.Cluster.Name), At: time.Now(), Facts: next})
}

// isDue keeps slow readings to a fifth of the disks' time.
func (p *Placement) isDue(depth Depth, now time.Time) bool {
	rested, slow := now.Sub(p.Tried).Abs(), p.Took >= glanceLimit
	switch depth {
	case Glance:
		return rested >= retryAfter || !slow && !p.Failed
	case Pending:
		if slow {
			return rested >= 4*p.Took
		}
		return !p.Failed || rested >= time.Minute
	}
	return depth == Everything
}

// inspection is one reading of a cluster's disks.
type inspection struct {
	o          *Overview
	began      time.Time
	partitions map[string]ring.Bits

	mu      sync.Mutex
	into    *Placement
	tallies map[string]*tally // by ring
	unread  map[*DeviceView]string
}

func (c *Cluster) inspectDisks(ctx context.Context, o *Overview, into *Placement, depth Depth) {
	x := &inspection{o: o, began: time.Now(), into: into, partitions: map[string]ring.Bits{}, tallies: map[string]*tally{}, unread: map[*DeviceView]string{}}
	for _, v := range o.Policies {
		r := into.Rings[v.Ring.Name]
		switch {
		case v.Ring.NextPartPower() > 0: // objects are linked into two partitions
		case depth == Everything || !r.Baseline:
			x.partitions[dataDir(v.Ring)] = nil
		case len(r.Open) > 0:
			x.partitions[dataDir(v.Ring)] = r.Open
		}
	}

	nodes := slices.DeleteFunc(slices.Clone(o.Nodes), func(n *NodeView) bool {
		drains := slices.ContainsFunc(n.Devices, func(d *DeviceView) bool { return d.Parts == 0 })
		return n.State != Up || len(x.partitions) == 0 && !drains
	})
	if len(nodes) == 0 {
		return
	}

	limit := InspectLimit
	if depth == Glance {
		limit = glanceLimit
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	into.Failed = true
	into.Drained = cloneOrMake(into.Drained)
	for _, r := range into.Rings {
		r.Arrived = cloneOrMake(r.Arrived)
	}

	// If a few nodes of a large cluster all refuse, only a deliberate reading tries the others.
	first := len(nodes)
	if depth == Glance && len(nodes) > maxInspected {
		first = firstTried
	}
	if c.readNodes(ctx, x, nodes[:first]) {
		c.readNodes(ctx, x, nodes[first:])
	}

	for _, v := range o.Policies {
		if _, asked := x.partitions[dataDir(v.Ring)]; asked {
			x.conclude(v)
		}
	}
	into.Tried, into.Took = time.Now(), time.Since(x.began)
}

const (
	maxInspected = 20 // nodes whose answers are in memory at once
	firstTried   = 4
)

// readNodes reports whether any of the nodes answered.
func (c *Cluster) readNodes(ctx context.Context, x *inspection, nodes []*NodeView) bool {
	var answered atomic.Bool
	safe.Each(c.Name()+" disks", nodes, maxInspected, func(_ int, n *NodeView) {
		found, err := c.readHoldings(ctx, n.Host, x.requestFor(n))
		if err != nil {
			x.addNode(n, &holdings{blind: why(err)})
			return
		}
		answered.Store(true)
		x.addNode(n, found)
	})
	return answered.Load()
}

func cloneOrMake[V any](m map[string]V) map[string]V { return maps.Collect(maps.All(m)) }

func (x *inspection) requestFor(n *NodeView) holdingsRequest {
	request := holdingsRequest{Root: cmp.Or(n.Facts.Directories.Value.Root, "/srv/node"), RingDir: n.Facts.RingDir, Partitions: x.partitions,
		Cutoff: x.began.Add(n.Facts.Clock.Value.Skew - inFlight).Unix()}

	for _, d := range n.Devices {
		if d.State == DeviceOK {
			request.Disks = append(request.Disks, d.Name)
		}
		if d.Parts == 0 {
			request.Drained = append(request.Drained, d.Name)
		}
	}
	for _, s := range x.o.Strays {
		if s.Node == n && s.Mounted {
			request.Disks = append(request.Disks, s.Name)
		}
	}
	return request
}

func (x *inspection) addNode(n *NodeView, found *holdings) {
	x.mu.Lock()
	defer x.mu.Unlock()

	for name, r := range x.into.Rings {
		if at, known := found.arrived[name]; known && found.sums[name] == r.MD5 {
			r.Arrived[n.Name] = at
		}
	}

	members := map[string][]Member{}
	for _, d := range n.Devices {
		members[d.Name] = d.In
		switch disk := found.disks[d.Name]; {
		case disk == nil:
			x.unread[d] = found.blind
		case disk.failed != "":
			x.unread[d] = disk.failed
		case d.Parts == 0:
			x.into.Drained[d.ID()] = disk.left
		}
	}

	for name, disk := range found.disks {
		if disk.failed == "" {
			x.into.Failed = false
			x.addDisk(members[name], disk)
		}
	}
}

func (x *inspection) addDisk(members []Member, disk *diskHoldings) {
	for _, v := range x.o.Policies {
		name, dir := v.Ring.Name, dataDir(v.Ring)
		if _, asked := x.partitions[dir]; !asked {
			continue
		}
		if x.tallies[name] == nil {
			x.tallies[name] = newTally(v.Ring, v.Off)
		}

		if i := slices.IndexFunc(members, func(m Member) bool { return m.Ring == name }); i >= 0 {
			x.tallies[name].addDisk(members[i].ID, disk.copies[dir])
		} else {
			x.tallies[name].addOutsider(disk.copies[dir])
		}
	}
}

// conclude records what the reading shows of one ring.
func (x *inspection) conclude(v *PolicyView) {
	r, t := x.into.Rings[v.Ring.Name], x.tallies[v.Ring.Name]

	read := map[string]bool{}
	var unread []string
	var reason string
	for id, d := range v.At {
		switch {
		case d == nil:
		case t != nil && t.read.Has(id):
			read[d.ID()] = true
		case !v.Off.Has(id):
			unread = append(unread, d.Node.Label())
			reason = cmp.Or(reason, x.unread[d], d.Why)
		}
	}

	r.Unread = ""
	if unread != nil {
		r.Unread = human.Few(slices.Compact(slices.Sorted(slices.Values(unread))), 1) + ": " + cmp.Or(reason, "no report")
	}
	if t == nil || unread != nil && r.Baseline { // a partial reading does not replace a whole one
		return
	}

	j := t.judge(r)
	backlogs := map[string]Backlog{}
	for id, d := range v.At {
		if j.missing[id]+j.misplaced[id] > 0 {
			backlogs[d.ID()] = Backlog{Missing: j.missing[id], Misplaced: j.misplaced[id]}
		}
	}

	if x.o.hasOtherVersion(v) { // no progress is due before the ring is everywhere
		r.Rebalance = Rebalance{}
	}
	r.At, r.Read = x.began, read
	r.Open, r.Absent = j.waiting, j.absent
	r.Rebalance = r.advance(j.count, backlogs, x.began, x.o.oldestPass(v.Ring).at)
	r.Baseline = unread == nil && !x.o.hasOtherVersion(v)
	r.Proven = r.Proven || r.Baseline && j.count == 0
}

// FollowData reads the disks if that is too slow for a Sweep. The next Sweep has the result.
func (c *Cluster) FollowData(ctx context.Context) {
	if p := c.memory.loadPlacement(nil); p.Took >= glanceLimit && p.isDue(Pending, time.Now()) {
		_ = c.Inspect(ctx, Pending, func(fleet.Reading) {}) // that Sweep reports errors too
	}
}
