package swift

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/fleet"
)

const (
	glanceLimit = 5 * time.Second
	// InspectLimit is how long a whole reading may take. The next one continues it.
	InspectLimit = 24 * time.Hour
	inspectEvery = 30 * time.Second
	retryAfter   = 10 * time.Minute // between glances, unless data moves and they are quick
	// inFlight is how long a write may take to show on all its disks.
	inFlight = 2 * time.Second
)

// following is the question of those who ask again and again, and must not be held up for long.
var following = Question{Depth: Pending, Patience: 5 * time.Minute}

// inspector keeps a cluster's Placement up to date, from the cluster's other readings and its disks.
type inspector struct {
	cluster *Cluster
	report  func(fleet.Reading)
	memo    Memo
	last    *Placement
	watches bool // it serves Watch, and not a single question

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

// watch logs in to the nodes only while there is a sign that data moves, or that it cannot.
func (in *inspector) watch(ctx context.Context) {
	in.watches = true
	for goOn := in.awaitNodes(ctx); goOn; goOn = retry.Rest(ctx, inspectEvery, nil) {
		in.update(ctx, Question{Depth: remembering})
		wasRefused := in.last != nil && in.last.Failed && in.last.Took < glanceLimit
		if wasRefused && time.Since(in.last.Tried) < retryAfter {
			continue
		}

		o := in.join()
		moves := func(v *PolicyView) bool {
			s := o.Settling(v)
			unproven := s.Unlocated || s.Unprovable || s.Incomplete
			return unproven || s.Waiting > 0
		}
		fillsOrDrains := func(d *DeviceView) bool { return d.Data == Down || d.Parts == 0 }
		if slices.ContainsFunc(o.Policies, moves) || slices.ContainsFunc(o.Devices, fillsOrDrains) {
			in.update(ctx, following)
		} else if in.suspectsDisks(o) {
			in.update(ctx, Question{Depth: Glance})
		}
	}
}

// suspectsDisks reports whether only a login can explain what the nodes report. A disk may have turned
// read-only, or may be writable again; a lapse depends on the cluster's reclaim_age; and a pass without
// attempts is a fault only if there is data.
func (in *inspector) suspectsDisks(o *Overview) bool {
	if in.last != nil && in.last.awaitsIdentity(o) {
		return true
	}
	if in.last == nil || time.Since(in.last.Tried) < retryAfter {
		return false
	}

	isLate := func(r ReplicationView) bool { return r.Known > 0 && o.Now.Sub(r.OldestAt) > halfDay }
	needsReclaimAge := len(in.last.Absences) > 0 || slices.ContainsFunc(o.Replication, isLate)
	lacksReclaimAge := needsReclaimAge && len(in.last.ReclaimAges) == 0
	mayHaveFilled := len(in.last.Absences) > 0 && !slices.ContainsFunc(o.Nodes, o.MayHaveData)

	mayBeReadOnly := len(in.last.Unwritable) > 0 || o.hasFailedTransfers()
	mayMisjudgeLapse := lacksReclaimAge || mayHaveFilled
	lacksIdentities := in.last.FileSystems == nil && len(in.last.Contents) > 0 // the disks can be read, and were last by an older release
	return mayBeReadOnly || mayMisjudgeLapse || lacksIdentities || o.mayHideSkipping()
}

// awaitNodes waits for the nodes' first reports. A generous timeout does not delay it once all are up.
func (in *inspector) awaitNodes(ctx context.Context) (goOn bool) {
	isAwaited := func(n *NodeView) bool { return n.State != Up }
	for left := min(in.cluster.limit(), inspectEvery); retry.Rest(ctx, min(left, defaultLimit), nil); left -= defaultLimit {
		if left <= defaultLimit {
			return true
		}
		if o := in.join(); o.Rings != nil && !slices.ContainsFunc(o.Nodes, isAwaited) {
			return true
		}
	}
	return false
}

// answer reads the nodes, and then their disks.
func (in *inspector) answer(ctx context.Context, q Question) error {
	err := in.cluster.sweep(ctx, q, in.put)
	in.cluster.remember()

	swept := time.Now()
	in.update(ctx, q)
	if time.Since(swept) > StaleAfter/3 && ctx.Err() == nil { // the nodes' reports have grown old
		err = in.cluster.sweep(ctx, q, in.put)
		in.update(ctx, Question{Depth: remembering})
	}
	return err
}

// update reports the Placement, and saves it if it has changed.
func (in *inspector) update(ctx context.Context, q Question) {
	o := in.join()
	if o.Rings == nil || errors.Is(ctx.Err(), context.Canceled) {
		return
	}

	c := in.cluster
	saved := c.memory.loadPlacement(in.last)
	next := c.carryOver(ctx, o, saved, q)
	o.Placement = next
	if in.watches || q.Depth == Glance {
		c.askFormerNodes(ctx, o, next.Former)
	}
	c.askAboutUnreachable(ctx, o, next)
	if q.isDue(o, next) {
		if next.Tried.IsZero() { // a new move must outlive a reading that is killed
			c.memory.savePlacement(next)
		}
		c.inspectDisks(ctx, o, next, q)
	}
	next.trackAbsences(o)

	for _, v := range o.Policies {
		r := next.Rings[v.Ring.Name]
		r.Clean = o.findCleanNodes(v)
		passesDecide := !r.Readable && r.Unread != ""
		if passesDecide && len(r.Sources) > 0 && o.Settling(v).isSettledByPasses() {
			maps.DeleteFunc(r.Sources, func(part int, _ []string) bool { return r.Stranded[part] == nil })
		}
	}
	if !reflect.DeepEqual(saved, next) {
		c.memory.savePlacement(next)
	}

	for _, v := range o.Policies {
		r := next.Rings[v.Ring.Name]
		missing := r.findMissingSlots(v.Ring.Ring)
		missing.Merge(r.findDamagedSlots(v))
		r.held = v.Ring.Without(missing)
	}
	in.last = next
	in.put(fleet.Reading{Source: PlacementSource(o.Cluster.Name), At: time.Now(), Facts: next})
}

// FollowData reads the disks if that is too slow for a Sweep. The next Sweep has the result.
func (c *Cluster) FollowData(ctx context.Context) {
	if p := c.memory.loadPlacement(nil); p.Took >= glanceLimit && following.isDue(&Overview{Now: time.Now()}, p) {
		_ = c.Inspect(ctx, following, func(fleet.Reading) {}) // that Sweep reports errors too
	}
}
