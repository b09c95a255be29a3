package power

import (
	"cmp"
	"fmt"
	"strings"

	"ringside/actions/planning/impact"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/vms"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
)

// around lists the host's guests, containers and recent runs.
func (d *detail) around(int) []string {
	s := kit.Sheet{Theme: d.s.look.Theme}
	listWorkloads(&s, &d.s.snap, d.item.Spec.Name)
	if len(s.Lines) == 0 {
		s.Head("Containers")
		s.Dim("no engine is configured with host: " + d.item.Spec.Name)
	}
	s.Head("Recent runs")
	d.runs(&s)
	return s.Lines
}

// listWorkloads adds a host's guests and containers.
func listWorkloads(s *kit.Sheet, snap *screen.Snapshot, host string) {
	listGuests(s, snap, host)
	for _, e := range snap.Fleet.Engines {
		if e.Host == host {
			listContainers(s, snap, e)
		}
	}
}

func listGuests(s *kit.Sheet, snap *screen.Snapshot, host string) {
	guests, unseen := vms.GuestsOf(snap.Fleet, snap.State, host), impact.UnseenGuests(snap.Fleet, snap.State, host)
	if guests != nil {
		_, entry := vms.Instances(snap.State, guests[0].Cloud.Name)
		s.Head(fmt.Sprintf("Guests: %d, read %s ago", len(guests), screen.Since(entry.At, snap.Now)))
	} else if unseen != nil {
		s.Head("Guests")
	}

	for _, l := range unseen {
		s.Paint("not checked", l.Text, s.Theme.Warn)
	}
	for _, g := range guests {
		s.Text(kit.Fit(string(g.State), 9, false, "") + g.Name + s.Theme.Dim.Paint("  project "+g.Project+"  "+g.Owner))
	}
}

func listContainers(s *kit.Sheet, snap *screen.Snapshot, e fleet.Engine) {
	facts, entry := docker.Latest(snap.State, e.Name)
	if facts == nil {
		s.Head("Engine " + e.Name)
		s.Dim("not read yet")
		return
	}
	standings := deployed.StandingsOf(snap.Services...)
	names := standings.NameContainers(snap.Fleet, facts.Containers)
	up, all := 0, 0
	var lines []string
	for _, c := range facts.Containers {
		if !standings.IsKept(c) {
			all++
		}
		if c.State != docker.Running {
			continue
		}
		up++
		lines = append(lines, "  "+cmp.Or(names[c.ID], c.Name)+s.Theme.Dim.Paint("  "+strings.TrimSuffix(c.Image+":"+c.Tag, ":")))
	}
	head := fmt.Sprintf("Engine %s: %d of %s up", e.Name, up, human.Count(all, "container"))
	if entry.Err != nil {
		head += fmt.Sprintf(", read %s ago", screen.Since(entry.At, snap.Now))
	}
	s.Head(head)
	s.Lines = append(s.Lines, lines...)
}

func (d *detail) runs(s *kit.Sheet) {
	key, n := d.item.target().Key(), 0
	for _, r := range d.s.snap.Runs {
		for _, target := range r.Targets {
			if target.Key() != key {
				continue
			}
			n++
			s.Text(kit.Fit(screen.Since(r.Created, d.s.snap.Now), 5, false, "") + kit.Fit(string(r.Status), 12, false, "") + r.Title + s.Theme.Dim.Paint("  "+r.Actor.User))
			break
		}
	}
	if n == 0 {
		s.Dim("no recent runs")
	}
}
