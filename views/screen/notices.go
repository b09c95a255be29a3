package screen

import (
	"slices"

	"ringside/actions/monitoring/notices"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
)

// findHidden takes a snapshot that has only the systems' own problems so far. It asks the systems again
// without the holds, so that none can hide a problem uncounted.
func (p *Painter) findHidden(s Snapshot, world deployed.Picture) []notices.HiddenProblem {
	var all []problem.Problem
	if len(s.Quiet) > 0 {
		unheld := s
		unheld.Quiet, unheld.Problems = nil, nil
		for _, y := range p.systems {
			all = append(all, y.Problems(&unheld)...)
		}
	}
	return notices.FindHidden(world, s.Quiet, s.Problems, all)
}

func (s *Snapshot) listNotices(world deployed.Picture, hidden []notices.HiddenProblem) []notices.Notice {
	stops := slices.Clone(s.Stops)
	for i, stop := range stops {
		if hold := s.HoldOn(stop.Target); hold != "" {
			stops[i].State, stops[i].Advice = stop.State+", and "+hold, nil
		}
	}

	return slices.Concat(notices.DescribeHidden(s.Fleet, s.Holds, hidden, s.Now), notices.DescribeUnread(world), notices.DescribeStops(stops, s.Services))
}

// HoldOn describes a target's hold, or returns "".
func (s *Snapshot) HoldOn(t fleet.Target) string {
	return notices.DescribeHoldOn(s.Fleet, s.Holds, t, s.Now)
}

// CountUnread counts the hosts, engines and the like of which there is no reading yet.
func (all Systems) CountUnread(s *Snapshot) (unread int) {
	for _, y := range all {
		switch {
		case y.Line != nil:
			_, census, _ := y.Line(s)
			unread += census.Unread
		case y.Home.Read != nil:
			unread += y.Home.Read(*s).Census.Unread
		}
	}
	return unread
}
