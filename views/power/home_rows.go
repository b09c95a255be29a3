package power

import (
	"fmt"

	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/ssh/survey"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/hosts"
	"ringside/views/screen/summary"
)

// hostRows is the pane of a fleet in which each host has room for a row.
var hostRows = screen.HomePane{
	Pane: summary.Pane{Heading: true, Whole: true, Good: 4, Columns: []kit.Column{
		{Min: 1, Want: 1},
		{Min: 8, Want: 22, Middle: true},
		{Title: "STATE", Min: 13, Want: 18},
		{Title: "CPU LOAD", Min: 10, Want: 13},
		{Title: "MEMORY", Min: 10, Want: 13},
		{Title: "FULLEST DISK", Min: 13, Want: 24, Flex: true},
		{Title: "CONTAINERS", Min: 10, Want: 10, Right: true, Priority: 1},
	}},
	Read: readHostRows,
}

// The cells of such a row.
const (
	homeState = iota + 1
	homeFirstMeter
	_
	homeDisk
	homeContainers
)

func readHostRows(s screen.Snapshot) summary.Content {
	c := summary.Content{None: len(s.Fleet.Hosts) == 0, Census: countBMCs(hosts.Read(s.Fleet, s.State, s.Now), s.Now)}
	asked, up := askedNow(s.Asked), 0
	for _, h := range hosts.ReadWith(s.Fleet, s.State, s.Now, func(string) bool { return true }) {
		r := newHostRow(&s, h)
		if r.Sign == summary.Good {
			up++
		}
		if request, isChanging := asked[h.Spec.Name]; isChanging {
			r.Sign = summary.Busy
			r.Cells[homeState] = string(request.Want) + " requested"
		}
		c.Rows = append(c.Rows, r)
	}

	c.Notes = summary.Says(fmt.Sprintf("%d of %d up", up, len(c.Rows)))
	return c
}

// newHostRow has a state only in place of the meters. Home gives it the sign of the host's worst problem.
func newHostRow(s *screen.Snapshot, h hosts.Host) summary.Row {
	r := summary.Row{Key: "host/" + h.Spec.Name, Target: h.Spec.Target(), Cells: make([]string, homeContainers+1)}
	r.Cells[0] = h.Spec.Name
	r.Cells[homeContainers] = countContainers(s, h.Spec.Name)

	facts, entry := survey.Latest(s.State, h.Spec.Name)
	isPolled := h.Spec.SSH != nil && (h.Spec.SSH.Watch || s.Fleet.UnitsByHost()[h.Spec.Name] != nil)
	answers := facts != nil && entry.Err == nil && (isPolled || !entry.IsStale(s.Now))
	switch {
	case h.Status.Kind == hosts.Off:
		r.Sign, r.Cells[homeState] = summary.Off, "power off"
	case !answers && h.DescribeStart(s.Now) != "":
		r.Sign, r.Cells[homeState] = summary.Busy, "starting"
	case entry.Err != nil:
		r.Sign, r.Cells[homeState] = summary.Unknown, "no answer"
	case answers:
		addMeters(&r, facts)
	case h.Status.Kind == hosts.On:
		r.Cells[homeState] = "power on"
	case h.Spec.BMC != nil:
		r.Sign, r.Cells[homeState] = summary.Unknown, h.Status.Word
	case !isPolled:
		r.Sign, r.Cells[homeState] = summary.Unknown, "not monitored"
	default:
		r.Sign, r.Cells[homeState] = summary.Unknown, "not read yet"
	}
	return r
}

func addMeters(r *summary.Row, facts *survey.Facts) {
	r.Meters = map[int]int{}
	for i, meter := range hosts.Meters {
		cell := homeFirstMeter + i
		r.Cells[cell] = "?"
		if percent := meter.Read(facts); percent >= 0 {
			r.Meters[cell] = percent
			r.Cells[cell] = fmt.Sprintf("%3d%%", min(percent, 999))
		}
	}

	if len(facts.Disks) > 0 {
		r.Cells[homeDisk] += " " + facts.Disks[0].Mount
	}
}

// countContainers returns "8 of 9", without the containers that are not meant to run, or "" for a host without an engine.
func countContainers(s *screen.Snapshot, host string) string {
	running, all, hasEngine := 0, 0, false
	for _, e := range s.Fleet.Engines {
		if e.Host != host {
			continue
		}
		facts, entry := docker.Latest(s.State, e.Name)
		if facts == nil || entry.IsStale(s.Now) {
			return "?"
		}

		hasEngine = true
		standings := deployed.StandingsOf(s.Services...)
		for _, c := range facts.Containers {
			if c.State == docker.Running {
				running++
			}
			if !standings.IsKept(c) {
				all++
			}
		}
	}

	if !hasEngine {
		return ""
	}
	return fmt.Sprintf("%d of %d", running, all)
}
