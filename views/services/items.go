package services

import (
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
	"ringside/views/screen"
	"ringside/views/screen/releases"
)

// item is one service in the list.
type item struct {
	Row
	svc   *deployed.Service
	place int                // index in the fleet
	text  string             // lower-case text searched by the filter
	going *actions.RunRecord // its active or unfinished run, or nil
	gate  releases.Gate      // gate result for the release in the idle colour
}

func (it *item) target() fleet.Target { return it.svc.Target() }

// Key implements lists.Keyed.
func (it *item) Key() string { return it.target().Key() }

// underWay reports whether a run is in progress on the service.
func (it *item) underWay() bool { return it.going != nil && it.going.Alive }

// read returns the time of the oldest reading of the proxies or, without a web role, of the
// engines. It is zero if one was never read.
func (it *item) read() time.Time {
	var times []time.Time
	for _, p := range it.svc.Proxies {
		times = append(times, p.At)
	}
	for _, p := range slices.Concat(it.svc.Blue.Engines, it.svc.Green.Engines) {
		if p.Headless {
			times = append(times, p.At)
		}
	}
	if times == nil {
		return time.Time{}
	}
	return slices.MinFunc(times, time.Time.Compare)
}

// itemsOf returns a snapshot's services in fleet order.
func itemsOf(s screen.Snapshot) []*item {
	rows := Rows(s.Services, s.Holds, s.Now)
	runs := releases.Going(s.Runs)
	gates := releases.Gates(s.Runs)
	items := make([]*item, len(rows))
	for i := range rows {
		svc := &s.Services[i]
		it := &item{svc: svc, Row: rows[i], place: i}
		it.going = runs[it.Key()]
		if seen := svc.LiveWhereRead(); seen != "" {
			r, _ := svc.Colour(seen.Other()).Release()
			it.gate = gates.Of(svc.Name, r)
		}
		it.text = strings.ToLower(strings.Join(append([]string{svc.Name, svc.Environment, rows[i].Live, rows[i].Version, rows[i].Health, rows[i].Other,
			rows[i].OtherState, rows[i].OtherVersion, rows[i].By, rows[i].Error}, append(rows[i].Engines, rows[i].Proxies...)...), "\x00"))
		items[i] = it
	}
	return items
}

// attention ranks services, worst first.
func attention(it *item) int {
	switch {
	case it.unread():
		return 6
	case it.Live == "":
		return 0
	case it.Health == "unhealthy" || it.Health == "stopped" || it.Health == "missing":
		return 1
	case !it.Settled:
		return 2
	case it.going != nil && !it.underWay():
		return 3
	case it.Error != "":
		return 4
	case it.Errors != nil && *it.Errors > 0:
		return 5
	case it.underWay():
		return 7
	}
	return 8
}
