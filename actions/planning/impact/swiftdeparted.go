package impact

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/backends/fleet/advice"
	"ringside/backends/swift"
)

const recoverStranded = "mount each disk and put it back into the ring with weight 0, or accept the loss of its data with swift settled --forget DISK"

func nameStrandedDisks(o *swift.Overview, v *swift.PolicyView) (labels []string) {
	for _, d := range o.FormerDisks(v) {
		if d.Stranded > 0 {
			labels = append(labels, o.LabelDisk(d.ID))
		}
	}
	return labels
}

// checkStranded reports the data that no replicator will ever move.
func checkStranded(o *swift.Overview, p *Push) {
	if p.Stranded > 0 {
		p.say(No, "%s on %s, out of Swift's reach; %s", many(p.Stranded, "partition may have its last copies", "partitions may have their last copies"),
			some(nameStrandedDisks(o, p.Policy)), recoverStranded)
	}
}

// DepartedLoss guards the disks that have left a ring, until their data is seen elsewhere. It takes
// the names of hosts or disks.
func DepartedLoss(o *swift.Overview, names []string) []Loss {
	var disks []string
	level, text := "warn", "Ringside has not confirmed that the data of former Swift disks was copied to other disks: "
	for _, v := range o.Policies {
		for _, d := range o.FormerDisks(v) {
			if !o.NamesDisk(names, d.ID) {
				continue
			}
			disks = append(disks, o.LabelDisk(d.ID))
			if d.Stranded > 0 {
				level, text = "block", "the last copies of some objects may be on former Swift disks: "
			}
		}
	}

	if disks == nil {
		return nil
	}
	disks = slices.Compact(slices.Sorted(slices.Values(disks)))
	return []Loss{loss("partitions/undrained", level, o.Cluster.Name, text+some(disks)).affecting(disks).advise("; see ", advice.Command("swift settled", o.Cluster.Name))}
}

// returnedNodes reports the former nodes that run Swift with an older ring.
func returnedNodes(l *cluster) {
	if l.o.Placement == nil {
		return
	}

	for _, node := range slices.Sorted(maps.Keys(l.o.Placement.Former)) {
		older := l.o.Placement.Former[node].Older
		if _, isMember := l.o.Node(node); older == nil || isMember {
			continue
		}

		label := cmp.Or(l.o.HostOfMember(node), node)
		l.add("returned/"+node, Warning, time.Time{}, "deleted objects may come back: the removed "+label+" runs with old rings",
			"it serves an older version of "+strings.Join(older, ", "),
			"stop Swift on "+label+"; wipe its disks, unless they may hold the last copies of some objects")
	}
}
