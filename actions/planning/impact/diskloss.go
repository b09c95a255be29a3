package impact

import (
	"slices"

	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
)

// DiskLoss returns how permanently discarding a disk would affect partitions. In contrast
// to powering off a host, this matters even if the disk is already down: it may hold the
// last copy. The disks listed in leaving are about to be pulled too, so their copies do not
// count.
func DiskLoss(o *swift.Overview, d *swift.DeviceView, leaving []*swift.DeviceView) (out []Loss) {
	gone := []string{d.ID()}
	for _, other := range leaving {
		gone = append(gone, other.ID())
	}

	effect, _ := o.WhatIf(swift.Selection{Devices: gone})
	h := harmOf(o, effect)
	var lost ringpush.PartitionCounts
	for _, w := range effect {
		in := slices.ContainsFunc(d.In, func(m swift.Member) bool { return m.Ring == w.Policy.Ring.Name })
		if in && (d.State != swift.DeviceOK || d.Data != swift.Up) {
			lost.Add(w.Policy, w.Then.AtMost.Unreadable)
		} else {
			lost.Add(w.Policy, w.Harm().Unreadable)
		}
	}

	add := func(key, level string, f ringpush.PartitionCounts, one, several, advice string) {
		if f.Total > 0 {
			l := loss("partitions/"+key, level, d.Label(), human.Plural(f.Total, "partition "+one, "partitions "+several)+": "+f.String()+advice)
			l.extent = f.Total
			out = append(out, l)
		}
	}
	add("unreadable", "block", lost, "has no other good copy", "have no other good copy", "; bring the other disks back first")
	add("doubtful", "warn", h.doubtful, "may have no other good copy", "may have no other good copy", "; some disks hold much less data than others")
	add("unarrived", "warn", h.unarrived, "may have no other good copy", "may have no other good copy", notArrived)
	add("quorum", "warn", h.weak, "falls below primary quorum", "fall below primary quorum", "")
	for _, other := range leaving {
		out = append(out, loss("partitions/replacing", "note", other.Label(), "is being replaced too, and counts as lost"))
	}

	for _, b := range o.Rings.Broken {
		if ringpush.IsUnknownRing(o, b) {
			out = append(out, loss("partitions/unread", "block", d.Label(), b.Name+" cannot be read, so its partitions may have no other copy"))
		}
	}

	out = append(out, DepartedLoss(o, []string{d.ID()})...)

	level := "block"
	if d.Dead() { // pulling it takes no copy away
		level = "note"
	}

	evidence := dateCopies(o, level)
	unchecked := len(evidence) > 0 && evidence[0].ID == "partitions/unchecked"
	if len(out) == len(leaving) && !unchecked {
		text := "all its partitions have another good copy"
		if evidence == nil {
			text += " (data not checked)"
		}
		out = append(out, loss("partitions/safe", "note", d.Label(), text))
	}
	return slices.Concat(out, evidence, describeAssumptions(o), describeUnsettledRings(o))
}
