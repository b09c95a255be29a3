package swiftrules

import (
	"fmt"
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
)

func badDisks(l *cluster) {
	if l.o.MountCheckOff {
		return
	}
	words := map[swift.DeviceState]string{swift.Unmounted: "is not mounted", swift.Faulty: "has I/O errors", swift.Absent: "is in the rings but not on the node"}
	var list []*swift.DeviceView
	for _, d := range l.o.Devices {
		if words[d.State] != "" {
			list = append(list, d)
		}
	}
	const few = 4
	do := "replace it; until then, set its weight to 0 and rebalance"
	for _, d := range list {
		l.on(d.Node, "disk/"+d.Name, problem.Warning, time.Time{}, "disk "+d.Name+" "+words[d.State], d.Why, do)
	}
	if len(list) > few {
		l.add("disks", problem.Warning, time.Time{}, fmt.Sprintf("%d of %d disks have failed", len(list), len(l.o.Devices)), human.Some(ringpush.NameDisks(list)), do)
		l.group(len(list))
	}
}

func damagedDisks(l *cluster) {
	for _, d := range l.o.Devices {
		if d.Damage != nil {
			l.on(d.Node, "damaged/"+d.Name, problem.Warning, time.Time{}, "disk "+d.Name+" has damaged directories", human.Few(d.Damage, 2), "repair its file system, or drain or replace it")
		}
	}
}

// emptyDisks reports disks that are up but still missing their data.
func emptyDisks(l *cluster) {
	const few, do = 4, "keep the other copies up until every node has replicated"
	list := ringpush.ListBackfilling(l.o)
	for _, d := range list {
		l.on(d.Node, "empty/"+d.Name, problem.Warning, d.Usage.Since, "disk "+d.Name+" is still backfilling", d.Lacks(), do)
	}
	if len(list) > few {
		l.add("empty", problem.Warning, time.Time{}, fmt.Sprintf("%d disks are still backfilling", len(list)), human.Some(ringpush.NameDisks(list))+"; "+list[0].Lacks(), do)
		l.group(len(list))
	}
}

func fullDisks(l *cluster) {
	var soon, full []*swift.DeviceView
	for _, d := range l.o.Devices {
		used, known := d.Fullness()
		in, fills := d.Full()
		switch {
		case known && used >= ringpush.FullLimit:
			full = append(full, d)
		case fills && in <= ringpush.FullWithin:
			soon = append(soon, d)
		}
	}
	slices.SortStableFunc(soon, func(a, b *swift.DeviceView) int {
		x, _ := a.Full()
		y, _ := b.Full()
		return int(x - y)
	})
	tell := func(list []*swift.DeviceView, id string, s problem.Severity, one func(*swift.DeviceView) string, many string) {
		const do = "add disks or move weight elsewhere: a full disk returns 507 and writes go to handoffs"
		for _, d := range list {
			l.on(d.Node, id+"/"+d.Name, s, time.Time{}, "disk "+d.Name+" is "+one(d), fmt.Sprintf("%.1f GB of %.1f GB left", float64(d.Usage.Avail)/(1<<30), float64(d.Usage.Size)/(1<<30)), do)
			l.offer("add disks, or lower its weight", ringpush.AdviseRelief(l.o, d))
		}
		if len(list) > 1 {
			l.add(id, s, time.Time{}, fmt.Sprintf("%d disks are %s", len(list), many), human.Some(ringpush.NameDisks(list))+"; the first is "+one(list[0]), do)
			l.offer("add disks, or lower their weight", ringpush.AdviseRelief(l.o, list...))
			l.group(len(list))
		}
	}
	tell(full, "full", problem.Critical, func(d *swift.DeviceView) string {
		used, _ := d.Fullness()
		return fmt.Sprintf("%.0f%% full", used*100)
	}, fmt.Sprintf("over %.0f%% full", ringpush.FullLimit*100))
	tell(soon, "filling", problem.Warning, func(d *swift.DeviceView) string {
		in, _ := d.Full()
		return "full in " + human.About(in) + " at this rate"
	}, "full within "+human.About(ringpush.FullWithin)+" at this rate")
}
