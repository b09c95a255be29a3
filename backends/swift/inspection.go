package swift

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
)

const (
	maxInspected = 32 // nodes at once
	firstTried   = 4

	firstBatch = 256 // partitions of each ring
	maxBatch   = 8192
	batchLimit = 30 * time.Minute
	// departedLimit is how long to wait for a node that has left the rings, and may be switched off.
	departedLimit = 30 * time.Second

	outOfTime = "the check timed out"
	ioError   = "input/output error" // as holdings.py reports it of a disk's top directory
)

// inspection is one reading of a cluster's disks. It lists their partitions, and then samples those in
// question, batch by batch.
type inspection struct {
	cluster  *Cluster
	o        *Overview
	question Question
	into     *Placement
	began    time.Time
	rings    []*ringInspection
	nodes    []*inspectedNode

	mu     sync.Mutex
	read   map[string]bool   // by disk ID: it has answered every request
	unread map[string]string // why not
	access map[string]diskAccess
}

type inspectedNode struct {
	name, host string
	departed   bool
	request    holdingsRequest
	err        error
}

func (c *Cluster) newInspection(o *Overview, into *Placement, q Question) *inspection {
	return &inspection{cluster: c, o: o, question: q, into: into, began: time.Now(),
		read: map[string]bool{}, unread: map[string]string{}, access: map[string]diskAccess{}}
}

func (c *Cluster) inspectDisks(ctx context.Context, o *Overview, into *Placement, q Question) {
	x := c.newInspection(o, into, q)
	for _, v := range o.Policies {
		relinking := v.Ring.NextPartPower() > 0 // objects are linked into two partitions
		if q.includes(v) && !relinking {
			x.rings = append(x.rings, newRingInspection(x, v))
		}
	}
	if x.chooseNodes(); len(x.nodes) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, q.limit())
	defer cancel()

	into.Contents = cloneOrMake(into.Contents)
	x.listPartitions(ctx)
	if errors.Is(ctx.Err(), context.Canceled) {
		return
	}
	into.Failed = len(x.read) == 0
	x.recordUnwritable()

	for _, r := range x.rings {
		r.choosePartitions()
	}
	x.sampleQueued(ctx)
	for _, r := range x.rings {
		r.queueSecondLook()
	}
	x.sampleQueued(ctx)

	for _, r := range x.rings {
		r.recordProgress()
		r.conclude(ctx.Err() != nil)
	}
	into.Tried, into.Took = time.Now(), time.Since(x.began)
}

// chooseNodes takes the working disks of the nodes that are up, and the disks that have left a ring.
func (x *inspection) chooseNodes() {
	byName, usualRoot := map[string]*inspectedNode{}, "/srv/node"
	for _, n := range x.o.Nodes {
		if n.State != Up {
			byName[n.Name] = nil
			continue
		}

		usualRoot = cmp.Or(n.Facts.Directories.Value.Root, usualRoot)
		node := &inspectedNode{name: n.Name, host: n.Host, request: holdingsRequest{Root: usualRoot, RingDir: n.Facts.RingDir}}
		for _, d := range n.Devices {
			if d.IsMounted() || d.Why == whyIOError { // only a login sees that one mended
				node.request.Disks = addNames(node.request.Disks, d.Name)
			}
			if d.Parts == 0 {
				node.request.Drained = append(node.request.Drained, d.Name)
			}
		}
		byName[n.Name] = node
		x.nodes = append(x.nodes, node)
	}

	for _, r := range x.rings {
		for _, id := range r.record.Departed {
			name, disk, _ := cutLast(id, "/")
			if _, known := byName[name]; !known {
				byName[name] = &inspectedNode{name: name, host: x.o.HostOfDisk(id), departed: true,
					request: holdingsRequest{Root: cmp.Or(x.into.Roots[name], usualRoot)}}
				x.nodes = append(x.nodes, byName[name])
			}
			if node := byName[name]; node != nil {
				node.request.Disks = addNames(node.request.Disks, disk)
			}
		}
	}
}

// listPartitions reads one directory for each disk and ring.
func (x *inspection) listPartitions(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, batchLimit)
	defer cancel()

	list := func(_ int, n *inspectedNode) {
		request := n.request
		for _, r := range x.rings {
			request.List = append(request.List, r.dir)
		}

		limit := batchLimit
		if deadline, _ := bound.Deadline(ctx); n.departed {
			limit = min(departedLimit, time.Until(deadline)/2)
		}
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()

		found := x.askNode(ctx, n, request)
		x.mu.Lock()
		defer x.mu.Unlock()
		x.addListing(n, found)
	}

	// If a few nodes of a large cluster all refuse, only a patient reading tries the others.
	first := len(x.nodes)
	if x.question.limit() < InspectLimit && first > maxInspected {
		first = firstTried
	}
	safe.Each(x.cluster.Name()+" disks", x.nodes[:first], maxInspected, list)
	if len(x.read) > 0 {
		safe.Each(x.cluster.Name()+" disks", x.nodes[first:], maxInspected, list)
	}
}

func (x *inspection) askNode(ctx context.Context, n *inspectedNode, request holdingsRequest) *holdings {
	found, err := x.cluster.readHoldings(ctx, n.host, request)
	switch n.err = err; {
	case err == nil:
		bound.Progress(ctx)
		return found
	case ctx.Err() != nil:
		return &holdings{blind: outOfTime}
	}
	return &holdings{blind: why(err)}
}

func (x *inspection) addListing(n *inspectedNode, found *holdings) {
	if len(found.reclaimAges) > 0 && !n.departed {
		x.into.ReclaimAges = cloneOrMake(x.into.ReclaimAges)
		x.into.ReclaimAges[n.name] = found.reclaimAges
	}

	for _, r := range x.rings {
		if name := r.view.Ring.Name; found.sums[name] == r.record.MD5 {
			r.record.Arrived[n.name] = found.arrived[name]
		}
	}

	for _, name := range n.request.Disks {
		id := n.name + "/" + name
		delete(x.into.Drained, id)
		if failure := found.failureOf(name); failure != "" {
			x.unread[id] = failure
			continue
		}

		disk := found.disks[name]
		x.read[id] = true
		x.access[id] = disk.access
		x.into.recordFileSystem(id, disk.fileSystem, time.Now())
		if slices.Contains(n.request.Drained, name) {
			x.into.Drained[id] = disk.left
		}

		var contents []string
		for _, r := range x.rings {
			r.addListing(id, disk.listed[r.dir])
			if len(disk.listed[r.dir]) > 0 {
				contents = append(contents, r.view.Ring.Name)
			}
		}
		if len(x.rings) == len(x.o.Policies) {
			x.into.recordContents(id, contents)
		}
	}
}

// sampleQueued saves its progress as it goes, so that the next reading continues if this one is killed.
func (x *inspection) sampleQueued(ctx context.Context) {
	saved := time.Now()
	for size := firstBatch; ctx.Err() == nil && len(x.read) > 0; {
		batch, done, left := map[string][]int{}, 0, 0
		for _, r := range x.rings {
			if len(r.queue) > 0 {
				batch[r.dir] = r.queue[:min(size, len(r.queue))]
			}
			done += r.done.Len()
			left += len(r.queue)
		}
		if left == 0 {
			return
		}
		if x.question.Progress != nil {
			x.question.Progress(done, done+left)
		}

		began := time.Now()
		answers := x.sampleBatch(ctx, batch)
		if ctx.Err() != nil {
			return
		}
		x.judgeBatch(batch, answers, began)

		if time.Since(began) < min(30*time.Second, x.question.limit()/5) {
			size = min(2*size, maxBatch)
		}
		if time.Since(saved) >= glanceLimit {
			for _, r := range x.rings {
				r.recordProgress()
			}
			x.cluster.memory.savePlacement(x.into)
			saved = time.Now()
		}
	}
}

// sampleBatch returns each node's answer, or nil for one that has failed before.
func (x *inspection) sampleBatch(ctx context.Context, batch map[string][]int) []*holdings {
	cutoffs := map[string]int64{}
	for _, r := range x.rings {
		cutoffs[r.dir] = max(r.pushed.Unix(), r.passed.Unix())
	}

	answers := make([]*holdings, len(x.nodes))
	safe.Each(x.cluster.Name()+" disks", x.nodes, maxInspected, func(i int, n *inspectedNode) {
		if n.err != nil {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, batchLimit)
		defer cancel()

		request := n.request
		request.Drained = nil
		request.Sample, request.Cutoffs = batch, cutoffs
		for _, r := range x.rings {
			request.Search = append(request.Search, r.listSuspects(n.name)...)
		}
		answers[i] = x.askNode(ctx, n, request)
	})
	return answers
}

func (x *inspection) judgeBatch(batch map[string][]int, answers []*holdings, began time.Time) {
	disks := map[string]*diskHoldings{}
	for i, n := range x.nodes {
		for _, name := range n.request.Disks {
			id := n.name + "/" + name
			if !x.read[id] {
				continue
			}
			if failure := answers[i].failureOf(name); failure != "" {
				x.unread[id] = failure
				delete(x.read, id)
			} else {
				disks[id] = answers[i].disks[name]
			}
		}
	}

	if len(disks) > 0 {
		for _, r := range x.rings {
			r.judgeNext(len(batch[r.dir]), disks, began)
		}
	}
}

// recordUnwritable keeps what is known of the disks that gave no answer this time.
func (x *inspection) recordUnwritable() {
	reasons := findUnwritable(x.access)
	for _, d := range x.o.Devices {
		id := d.ID()
		isDeadByRecon := d.Dead() && d.Why != whyIOError
		mayAnswerLater := !x.read[id] && !isDeadByRecon && x.unread[id] != errNoSSH.Error()
		if x.unread[id] == ioError {
			reasons[id] = whyIOError
		} else if earlier := x.into.Unwritable[id]; earlier != "" && mayAnswerLater {
			reasons[id] = earlier
		}
	}
	x.into.Unwritable = reasons
}

// findUnwritable says, by disk ID, why Swift cannot write to a disk. The disks with data show whether
// Swift runs as root.
func findUnwritable(disks map[string]diskAccess) map[string]string {
	rootsLead := 0
	for d := range maps.Values(disks) {
		if d.used && d.rootOnly {
			rootsLead++
		} else if d.used {
			rootsLead--
		}
	}

	reasons := map[string]string{}
	for id, d := range disks {
		if d.readOnly {
			reasons[id] = "is mounted read-only: repair and remount it"
		} else if d.rootOnly && rootsLead < 0 {
			reasons[id] = "belongs to root: chown it to Swift's user"
		}
	}
	return reasons
}
