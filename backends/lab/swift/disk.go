package swift

import (
	"fmt"
	"time"
)

// diskState is the condition of a simulated disk.
type diskState string

const (
	mounted   diskState = "mounted"
	unmounted diskState = "unmounted"
	broken    diskState = "broken"    // I/O errors
	shutDown  diskState = "shut down" // still mounted, but recon leaves it out
	directory diskState = "directory" // never mounted, with mount_check off
	gone      diskState = "gone"      // even its directory is missing
)

// disk is a node's data disk. Its usage is computed from the clock.
type disk struct {
	node *storageNode
	name string
	size int64 // bytes

	// Guarded by the cluster's mutex.
	state  diskState
	filled float64       // fraction used at the start of the simulation
	grow   time.Duration // time to go from empty to full; 0 means no growth
	fate   *fate         // scripted failure, if any
	full   bool
}

// fate scripts a disk that repeatedly fails and is replaced.
type fate struct {
	ails, dies, back, whole, every time.Duration // time offsets within one cycle
}

// diskNow is a snapshot of a disk.
type diskNow struct {
	state  diskState
	used   int64
	errors int
}

const diskSize = 8 << 40

func newDisk(n *storageNode, i int) *disk {
	d := &disk{node: n, name: fmt.Sprintf("d%d", i+1), size: diskSize, state: mounted}
	d.filled = 0.58 + 0.06*wave(n, uint64(100+i))
	d.grow = 2000 * 24 * time.Hour
	return d
}

// at returns the disk's state at a given time. The cluster's mutex must be held.
func (d *disk) at(now time.Time) diskNow {
	s := diskNow{state: d.state}
	part := d.filled
	if d.grow > 0 {
		part += float64(now.Sub(d.node.cluster.began)) / float64(d.grow)
	}
	if f := d.fate; f != nil && d.state == mounted {
		t := d.node.cluster.age() % f.every
		switch {
		case t < f.ails:
		case t < f.dies:
			s.errors = int((t - f.ails) / (5 * time.Second))
		case t < f.back:
			s.state, s.errors = broken, int((t-f.ails)/(5*time.Second))
		case t < f.whole: // replaced and refilling
			part *= float64(t-f.back) / float64(f.whole-f.back)
		}
	}
	if d.full {
		part = 1
	}
	s.used = int64(min(part, 1) * float64(d.size))
	return s
}
