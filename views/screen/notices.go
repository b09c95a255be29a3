package screen

import (
	"slices"

	"ringside/actions/containers"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/notices"
	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/sanitize"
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

func (s *Snapshot) listNotices(m *containerrules.Memo, world deployed.Picture, hidden []notices.HiddenProblem) []notices.Notice {
	_, drained := hostrules.DrainedServers(s.Fleet, hostrules.ReportBalancers(s.Fleet, s.State), s.Quiet, s.Runs)
	return slices.Concat(
		notices.DescribeHidden(s.Fleet, s.Holds, hidden, s.Now),
		notices.DescribeUnread(world),
		notices.DescribeDrained(drained),
		containers.DescribeKeptFiles(s.Runs, s.State, s.Now),
		containers.DescribeOrphans(m, s.Fleet.Engines, s.State),
		notices.DescribeStops(s.listStopsWithHolds(), s.Services),
	)
}

// listStopsWithHolds names the hold on what is stopped, or on its host, in place of the advice to start it.
func (s *Snapshot) listStopsWithHolds() []notices.Stop {
	if len(s.Holds) == 0 {
		return s.Stops
	}

	stops := slices.Clone(s.Stops)
	for i, stop := range stops {
		hold := s.HoldOn(stop.Target)
		if hold == "" && s.Quiet[stop.Host] != "" {
			hold = s.HoldOn(notices.ParseQuietName(s.Fleet, stop.Host))
		}
		if hold != "" {
			stops[i].State = stop.State + ", and " + hold
			stops[i].Advice = nil
		}
	}
	return stops
}

// mentionHolds marks the problems that a hold silences, but does not hide.
func (s *Snapshot) mentionHolds() {
	reasons := map[string]string{} // by the key of a target
	for _, h := range slices.Backward(s.Holds) {
		if !h.Silences(s.Now) {
			continue
		}
		if slices.Contains(MonitoredKinds, h.Target.Kind) {
			reasons[h.Target.Key()] = h.Why
		}
		if h.Target.Kind == fleet.KindService {
			for _, t := range append(alerts.ListSilencedWith(s.Fleet, s.State, h.Target.Name), h.Target) {
				reasons[t.Key()] = h.Why
			}
		}
	}

	for i, p := range s.Problems {
		if why, isHeld := reasons[p.Subject.Key()]; isHeld {
			s.Problems[i].Text += problem.HoldSuffix(sanitize.Line(why))
		}
	}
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
