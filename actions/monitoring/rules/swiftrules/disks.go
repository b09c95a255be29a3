package swiftrules

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions/problem"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/swift"
)

func checkFailedDisks(c *cluster) {
	words := map[swift.DeviceState]string{swift.Unmounted: "is not mounted", swift.Faulty: "has I/O errors", swift.Absent: "is in the rings but not on the node"}
	var list []*swift.DeviceView
	for _, d := range c.overview.Devices {
		if words[d.State] != "" {
			list = append(list, d)
		}
	}

	const few = 4
	do := "mount it again, replace it with swift replace, or remove it with swift rings remove"
	for _, d := range list {
		c.add(problem.Problem{
			ID:       c.idOf(problem.SwiftDiskFailed, d.Name, d.Node.Name),
			Severity: problem.Warning,
			Subject:  c.overview.Target(d.Node),
			Text:     "disk " + d.Name + " " + words[d.State],
			Why:      d.Why,
			Do:       do + ringpush.WarnOfReturn(d),
		})
	}

	if len(list) > few {
		c.add(problem.Problem{
			ID:       c.idOf(problem.Swift.Symptom("disks")),
			Severity: problem.Warning,
			Text:     fmt.Sprintf("%d of %d disks have failed", len(list), len(c.overview.Devices)),
			Why:      human.Some(ringpush.NameDisks(list)),
			Do:       do + ringpush.WarnOfReturn(list...),
		})
		c.groupLast(len(list))
	}
}

// checkReadOnlyDisks reports the disks that were seen over SSH to take no writes.
func checkReadOnlyDisks(c *cluster) {
	const few = 4
	symptom := problem.Swift.Symptom("read-only")

	var list []*swift.DeviceView
	for _, d := range c.overview.Devices {
		if d.State != swift.ReadOnly {
			continue
		}

		fault, remedy, _ := strings.Cut(d.Why, ": ")
		list = append(list, d)
		c.add(problem.Problem{
			ID:       c.idOf(symptom, d.Name, d.Node.Name),
			Severity: problem.Warning,
			Subject:  c.overview.Target(d.Node),
			Text:     "disk " + d.Name + " " + fault,
			Why:      "Swift cannot write to it, so new copies go to handoffs; " + ringpush.DataEvidence(c.overview),
			Do:       remedy + ", or replace it with swift replace" + ringpush.WarnOfReturn(d),
		})
	}

	if len(list) > few {
		c.add(problem.Problem{
			ID:       c.idOf(symptom),
			Severity: problem.Warning,
			Text:     fmt.Sprintf("Swift cannot write to %d of %d disks", len(list), len(c.overview.Devices)),
			Why:      human.Some(ringpush.NameDisks(list)),
			Do:       ringpush.DescribeDiskFault(list[0]),
		})
		c.groupLast(len(list))
	}
}

func checkDamagedDisks(c *cluster) {
	for _, d := range c.overview.Devices {
		if d.Damage != nil {
			c.add(problem.Problem{
				ID:       c.idOf(problem.Swift.Symptom("damaged"), d.Name, d.Node.Name),
				Severity: problem.Warning,
				Subject:  c.overview.Target(d.Node),
				Text:     "disk " + d.Name + " has damaged directories",
				Why:      human.Few(d.Damage, 2),
				Do:       "repair its file system, or drain or replace it",
			})
		}
	}
}

// checkBackfillingDisks reports disks that are up but still missing their data.
func checkBackfillingDisks(c *cluster) {
	const few, do = 4, "keep the other copies up until every node has replicated"
	list := ringpush.ListBackfilling(c.overview)
	for _, d := range list {
		c.add(problem.Problem{
			ID:       c.idOf(problem.Swift.Symptom("empty"), d.Name, d.Node.Name),
			Severity: problem.Warning,
			Subject:  c.overview.Target(d.Node),
			Since:    d.Usage.Since,
			Text:     "disk " + d.Name + " is still backfilling",
			Why:      d.Lacks(),
			Do:       do,
		})
	}

	if len(list) > few {
		c.add(problem.Problem{
			ID:       c.idOf(problem.Swift.Symptom("empty")),
			Severity: problem.Warning,
			Text:     fmt.Sprintf("%d disks are still backfilling", len(list)),
			Why:      human.Some(ringpush.NameDisks(list)) + "; " + list[0].Lacks(),
			Do:       do,
		})
		c.groupLast(len(list))
	}
}

func checkFullDisks(c *cluster) {
	var soon, full []*swift.DeviceView
	for _, d := range c.overview.Devices {
		used, known := d.Fullness()
		in, fills := d.Full()
		switch {
		case known && used >= ringpush.FullLimit:
			full = append(full, d)
		case fills && in <= ringpush.FullWithin && used > ringpush.FillingFrom:
			soon = append(soon, d)
		}
	}

	slices.SortStableFunc(soon, func(a, b *swift.DeviceView) int {
		x, _ := a.Full()
		y, _ := b.Full()
		return int(x - y)
	})

	report := func(list []*swift.DeviceView, symptom problem.Symptom, s problem.Severity, one func(*swift.DeviceView) string, many string) {
		const do = "add disks or move weight elsewhere: a full disk returns 507 and writes go to handoffs"
		for _, d := range list {
			c.add(problem.Problem{
				ID:       c.idOf(symptom, d.Name, d.Node.Name),
				Severity: s,
				Subject:  c.overview.Target(d.Node),
				Text:     "disk " + d.Name + " is " + one(d),
				Why:      human.ShortSize(d.Usage.Avail, 2) + " of " + human.ShortSize(d.Usage.Size, 2) + " left",
				Do:       do,
			})
			if isJammed(c.overview, d) {
				c.problems[len(c.problems)-1].Do = "free some space on it: until then, Swift cannot send the copies that other disks need"
			} else {
				c.offer("add disks, or lower its weight", ringpush.AdviseRelief(c.overview, d))
			}
		}

		if len(list) > 1 {
			c.add(problem.Problem{
				ID:       c.idOf(symptom),
				Severity: s,
				Text:     fmt.Sprintf("%d disks are %s", len(list), many),
				Why:      human.Some(ringpush.NameDisks(list)) + "; the first is " + one(list[0]),
				Do:       do,
			})
			c.offer("add disks, or lower their weight", ringpush.AdviseRelief(c.overview, list...))
			c.groupLast(len(list))
		}
	}

	report(full, problem.Swift.Symptom("full"), problem.Critical, func(d *swift.DeviceView) string {
		used, _ := d.Fullness()
		return fmt.Sprintf("%.0f%% full", used*100)
	}, fmt.Sprintf("over %.0f%% full", ringpush.FullLimit*100))

	report(soon, problem.Swift.Symptom("filling"), problem.Warning, func(d *swift.DeviceView) string {
		in, _ := d.Full()
		return "full in " + human.About(in) + " at this rate"
	}, "full within "+human.About(ringpush.FullWithin)+" at this rate")
}

func isJammed(o *swift.Overview, d *swift.DeviceView) bool {
	return d.CannotSend() && slices.ContainsFunc(o.Policies, func(v *swift.PolicyView) bool { return slices.Contains(o.ListJammed(v), d) })
}
