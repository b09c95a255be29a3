package swift

import (
	"cmp"
	"slices"
	"time"
)

// story sets up the cluster's initial problems. They are assigned by node number, so a small
// test cluster gets a subset.
func (c *Cluster) story() {
	for _, n := range c.nodes {
		n.stale, n.missing, n.fails, n.stuck, n.rot = map[string]bool{}, map[string]bool{}, map[string]int{}, map[string]bool{}, map[string]int{}
		n.version = swiftVersion
		n.skew = time.Duration((wave(n, 1) - 0.5) * float64(8*time.Millisecond))
	}
	if c.opts.Calm {
		return
	}
	for _, n := range c.nodes {
		n.async = int(4 * wave(n, 2))
		if tell := tales[n.index+1]; tell != nil {
			tell(n)
		}
	}
}

// tales maps node numbers to their initial problems.
var tales = map[int]func(*storageNode){
	5: func(n *storageNode) { n.disks[1].filled, n.disks[1].grow = 0.962, 80*24*time.Hour }, // will be full in three days
	9: func(n *storageNode) { n.strays = []string{"lost+found"} },
	23: func(n *storageNode) {
		n.disks[2].fate = &fate{ails: 20 * time.Second, dies: 75 * time.Second, back: 4 * time.Minute, whole: 8 * time.Minute, every: 11 * time.Minute}
	},
	31:  func(n *storageNode) { n.rot["0"] = 2 },
	42:  func(n *storageNode) { n.stale[gold] = true },
	64:  func(n *storageNode) { n.skew = 4 * time.Second },
	71:  func(n *storageNode) { n.late = 5 * time.Hour },
	77:  func(n *storageNode) { n.version = "2.31.1" },
	78:  func(n *storageNode) { n.version = "2.31.1" },
	89:  func(n *storageNode) { n.hung.Set(true) },
	103: func(n *storageNode) { n.stale[gold] = true },
}

// Hang makes a node accept connections but never respond.
func (c *Cluster) Hang(node string, on bool) { c.must(node).hung.Set(on) }

// Stop stops a node's servers, so that connections are refused. Go restarts them.
func (c *Cluster) Stop(node string) { c.must(node).close() }

// Go restarts a stopped node.
func (c *Cluster) Go(node string) error {
	n := c.must(node)
	if n.running() {
		return nil
	}
	if err := n.open(n.address); err != nil {
		return err
	}
	n.serve(n.handler())
	return nil
}

// change runs f with the fault state locked.
func (c *Cluster) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// Fail makes one of a node's checks return the given status. Zero restores normal
// responses.
func (c *Cluster) Fail(node, check string, status int) {
	n := c.must(node)
	c.change(func() { n.fails[check] = status })
}

// Stick makes one of a node's checks hang, as it would on a failing disk.
func (c *Cluster) Stick(node, check string, on bool) {
	n := c.must(node)
	c.change(func() { n.stuck[check] = on })
}

// Unmount unmounts a disk, leaving its directory. Mount undoes it.
func (c *Cluster) Unmount(node, disk string) { c.setDisk(node, disk, unmounted) }

// ShutDown makes a disk fail as XFS does after a failed write.
func (c *Cluster) ShutDown(node, disk string) { c.setDisk(node, disk, shutDown) }

// UseDirectory makes a disk a working directory without a mount.
func (c *Cluster) UseDirectory(node, disk string) { c.setDisk(node, disk, directory) }

// Remove removes a disk and its directory.
func (c *Cluster) Remove(node, disk string) { c.setDisk(node, disk, gone) }

// Break makes a disk return I/O errors.
func (c *Cluster) Break(node, disk string) { c.setDisk(node, disk, broken) }

// Mount restores a disk with its previous contents.
func (c *Cluster) Mount(node, disk string) { c.setDisk(node, disk, mounted) }

// ListFailedDisks returns those of a node that are unmounted or return errors. The node may be unknown.
func (c *Cluster) ListFailedDisks(node string) (names []string) {
	c.change(func() {
		for _, n := range c.nodes {
			for _, d := range n.disks {
				if n.name == node && d.at(c.now()).state != mounted {
					names = append(names, d.name)
				}
			}
		}
	})
	return names
}

func (c *Cluster) setDisk(node, name string, s diskState) {
	d := c.must(node).disk(name)
	c.change(func() { d.state = s })
}

func (n *storageNode) disk(name string) *disk {
	i := slices.IndexFunc(n.disks, func(d *disk) bool { return d.name == name })
	return n.disks[i]
}

// Fill sets whether a disk is full.
func (c *Cluster) Fill(node, disk string, on bool) {
	d := c.must(node).disk(disk)
	c.change(func() { d.full = on })
}

// Backfill gives a disk as much data as the fullest of its node, as replication would.
func (c *Cluster) Backfill(node, disk string) {
	d := c.must(node).disk(disk)
	c.change(func() {
		for _, other := range d.node.disks {
			d.filled = max(d.filled, other.filled)
		}
	})
}

// Empty replaces a disk with an empty one that fills slowly.
func (c *Cluster) Empty(node, disk string) {
	d := c.must(node).disk(disk)
	c.change(func() { d.filled = 0 })
}

// Stray creates a directory under /srv/node that is not in any ring.
func (c *Cluster) Stray(node, name string) {
	n := c.must(node)
	c.change(func() { n.strays = append(n.strays, name) })
}

// Drift gives a node a mismatched swift.conf.
func (c *Cluster) Drift(node string, on bool) {
	n := c.must(node)
	c.change(func() {
		n.conf = ""
		if on {
			n.conf = "845322f36968eac860a0ff8a2c2f9c0a"
		}
	})
}

// Quarantine adds to a node's quarantine count. what is a policy index ("0", "1"),
// "containers" or "accounts".
func (c *Cluster) Quarantine(node, what string, more int) {
	n := c.must(node)
	c.change(func() { n.rot[what] += more })
}

// Stale gives a node an object ring that is two versions old.
func (c *Cluster) Stale(node string, on bool) {
	n := c.must(node)
	c.change(func() { n.stale[gold] = on })
}

// Lose removes a ring file from a node.
func (c *Cluster) Lose(node, ring string, on bool) {
	n := c.must(node)
	c.change(func() { n.missing[ring] = on })
}

// Skew offsets a node's clock.
func (c *Cluster) Skew(node string, d time.Duration) {
	n := c.must(node)
	c.change(func() { n.skew = d })
}

// Delay makes a node's last object replication pass older by d.
func (c *Cluster) Delay(node string, d time.Duration) {
	n := c.must(node)
	c.change(func() { n.late = d })
}

// Hurry makes every pass of every daemon take at most d. Otherwise some take an hour.
func (c *Cluster) Hurry(d time.Duration) { c.change(func() { c.longest = d }) }

// Async sets a node's number of pending container updates.
func (c *Cluster) Async(node string, pending int) {
	n := c.must(node)
	c.change(func() { n.async = pending })
}

// Fault is something a presenter can break. Toggle alternately breaks and repairs it.
type Fault struct {
	ID, Title string
	Toggle    func() error
}

// Faults lists what a presenter can break.
func (c *Cluster) Faults() []Fault {
	var out []Fault
	add := func(id, title string, set func(on bool) error) {
		on := false
		out = append(out, Fault{"swift/" + id, title, func() error {
			c.mu.Lock()
			on = !on
			now := on
			c.mu.Unlock()
			return set(now)
		}})
	}
	at := func(i int) string { return c.nodes[min(i, len(c.nodes)-1)].name }
	first := at(0)
	add("hang", "hang storage node "+first, func(on bool) error { c.Hang(first, on); return nil })
	add("zone", "stop the storage nodes in zone 2", func(on bool) (err error) {
		for _, n := range c.nodes {
			if n.index%c.opts.Zones != 1 {
				continue
			}
			if on {
				c.Stop(n.name)
			} else {
				err = cmp.Or(err, c.Go(n.name))
			}
		}
		return err
	})
	third := at(2)
	add("unmount", "unmount d1 on "+third, func(on bool) error {
		if on {
			c.Unmount(third, "d1")
		} else {
			c.Mount(third, "d1")
		}
		return nil
	})
	fourth := at(3)
	add("suffix", "put a wrong swift.conf on "+fourth+": its auditor quarantines everything", func(on bool) error {
		c.Drift(fourth, on)
		if on {
			c.Quarantine(fourth, "0", 88)
		}
		return nil
	})
	sixth := at(5)
	add("stale", "put an old object ring on "+sixth, func(on bool) error { c.Stale(sixth, on); return nil })
	add("clock", "set the clock of "+sixth+" 90 s ahead", func(on bool) error {
		if on {
			c.Skew(sixth, 90*time.Second)
		} else {
			c.Skew(sixth, 0)
		}
		return nil
	})
	add("login", "make the proxy forget all tokens", func(bool) error { c.Forget(); return nil })
	return out
}
