package ringpush

import (
	"fmt"
	"slices"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/swift"
)

// NodeLapse is the disks of one node that are in the most certain danger of bringing deleted objects back.
type NodeLapse struct {
	swift.Lapse // of the one that has been away the longest
	Node        *swift.NodeView
	Disks       []*swift.DeviceView
}

// FindLapse returns nil unless one of the disks, which are of one node, has a lapse.
func FindLapse(disks []*swift.DeviceView) (found *NodeLapse) {
	for _, d := range disks {
		switch {
		case d.Lapse == nil:
		case found == nil, d.Lapse.Stage > found.Stage:
			found = &NodeLapse{Lapse: *d.Lapse, Node: d.Node, Disks: []*swift.DeviceView{d}}
		case d.Lapse.Stage == found.Stage:
			found.Disks = append(found.Disks, d)
			if d.Lapse.Since.Before(found.Since) {
				found.Lapse = *d.Lapse
			}
		}
	}
	return found
}

func (l *NodeLapse) isWholeNode() bool {
	return l.Node.State != swift.Up && len(l.Disks) == len(l.Node.Devices)
}

// Describe says what may happen, and since when the disks are away.
func (l *NodeLapse) Describe(now time.Time) string {
	name := human.Some(NameDisks(l.Disks))
	if l.isWholeNode() {
		name = l.Node.Label()
	}

	return fmt.Sprintf("deleted objects may come back: no write was seen to reach %s for %s", name, human.About(now.Sub(l.Since)))
}

// DescribeReclaimAge says how long the cluster remembers deletions, and how that is known.
func (l *NodeLapse) DescribeReclaimAge() string {
	source := "reclaim_age"
	if l.Assumed {
		source = "the default reclaim_age; the cluster's was not read"
	}
	return fmt.Sprintf("Swift forgets deletions after %s (%s)", human.About(l.ReclaimAge), source)
}

// Advise says what to do with the disks. It never advises a wipe, since Ringside cannot know that no write has reached them.
func (l *NodeLapse) Advise(o *swift.Overview) string {
	keepAway, disks := "keep it unmounted", "the disk"
	if l.isWholeNode() {
		keepAway, disks = "keep Swift stopped there", "its disks"
	}

	switch {
	case l.Stage == swift.LapseNears:
		return "bring it back within " + human.About(l.Since.Add(l.ReclaimAge).Sub(o.Now)) + ", or replace it"
	case l.mayHaveLastCopies(o):
		return "keep " + disks + ": last copies may be there; first repair the other nodes, or bring it back and accept that deleted objects return"
	}
	return "find out whether it has worked within the cluster's reclaim_age; if so, bring it back; if not, " + keepAway + ", and replace " + disks
}

// mayHaveLastCopies also counts out the disks that were replaced meanwhile, since they may have found no source.
func (l *NodeLapse) mayHaveLastCopies(o *swift.Overview) bool {
	var doubtful swift.Selection
	for _, d := range o.Devices {
		wasReplaced := d.Usage != nil && d.Usage.Anew && d.Usage.Since.After(l.Since)
		if d.Lapse != nil || wasReplaced {
			doubtful.Devices = append(doubtful.Devices, d.ID())
		}
	}

	effects, _ := o.WhatIf(doubtful)
	return slices.ContainsFunc(effects, func(w swift.WhatIf) bool { return w.Then.AtMost.Unreadable > 0 })
}

// WarnOfReturn returns a clause for any advice to mount disks or to start their node, or "".
func WarnOfReturn(disks ...*swift.DeviceView) string {
	if !slices.ContainsFunc(disks, (*swift.DeviceView).IsOverdue) {
		return ""
	}
	return "; after so long, its old contents may bring deleted objects back"
}

// DescribeLateReturn says how a disk has come back with its old contents.
func DescribeLateReturn(d *swift.DeviceView) string {
	return fmt.Sprintf("%s is back after %s, and may still hold its old contents", d.Label(), human.About(d.Return.LateAfter))
}

// DescribeUnsureReturn is for a disk that has come back late, and may be a new one.
func DescribeUnsureReturn(d *swift.DeviceView) string {
	return "back after " + human.About(d.Return.LateAfter) + "; Ringside cannot tell whether it has a new file system, since it has not read both identities over SSH"
}
