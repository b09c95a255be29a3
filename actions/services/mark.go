package services

import (
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/store/ledger"
	"ringside/backends/fleet"
)

// Mark annotates services with information from the ledger: releases that failed a
// trial, runs that have not ended, and late proxies. A proxy known to be late is ignored when determining the live
// colour.
func Mark(list []deployed.Service, late []actions.MissedSwitch, runs []actions.RunRecord) {
	for i := range list {
		s := &list[i]
		s.History = record.Merge(s.History, HistoryIn(runs, s.Service))
		s.MarkFailures()
		markOpenRuns(s, runs)
		s.IsRestarting = slices.ContainsFunc(runs, func(r actions.RunRecord) bool { return isRestarting(r, s) })
		markLateProxies(s, late)
		if !s.Running && !s.Moving {
			s.Unproven = Unproven(*s)
		}
	}
}

// markOpenRuns notes the runs that have not ended. The newest decides whether work is being moved.
func markOpenRuns(s *deployed.Service, runs []actions.RunRecord) {
	if s.Mover != nil && ledger.HasEnded(record.LockOf(s.Service, s.Mover).Actor) {
		s.Moving = false
	}

	for _, r := range slices.Backward(runs) {
		if r.Status.Final() || !concerns(r, s.Service) {
			continue
		}
		s.Moving = r.Alive && movesWork(Part(&r, s.Name))
		if r.Alive {
			s.Running = true
			deploys := r.Kind == "service.deploy" || Builds(&r)
			isContinued := r.Back || len(r.Earlier) > 0 // users may have had its release in between
			s.InFirstDeploy = deploys && !isContinued && !s.MayHaveOtherRelease(r.ID)
		} else if !s.History.IsOvertaken(r.ID) {
			s.Unfinished = r.ID
			s.IsResumable = !r.HasOtherVersion()
		}
	}
}

// isRestarting goes by the containers, since a restart does not have the service among its targets.
func isRestarting(r actions.RunRecord, s *deployed.Service) bool {
	if r.Kind != "container.restart" || !r.Alive || r.Status.Final() {
		return false
	}
	for _, c := range s.LiveContainers("") {
		if slices.ContainsFunc(r.Targets, func(t fleet.Target) bool { return t.ID == c.ID }) {
			return true
		}
	}
	return false
}

func markLateProxies(s *deployed.Service, late []actions.MissedSwitch) {
	var others []deployed.ProxyState
	for i := range s.Proxies {
		p := &s.Proxies[i]
		at := slices.IndexFunc(late, func(l actions.MissedSwitch) bool { return l.Proxy.Scope == s.Name && l.Proxy.Name == p.Name })
		if at < 0 {
			others = append(others, *p)
			continue
		}

		answers := p.View != nil && p.Err == nil
		want := findWantedColour(s, *p, late[at])
		hasCaughtUp := answers && p.View.Live == want && !p.View.Splits()
		if !hasCaughtUp {
			p.Missed = want
		}
	}

	if s.Live == "" && len(others) > 0 && len(others) < len(s.Proxies) {
		s.Live, s.Why = deployed.Live(others)
	}
}

// movesWork reports whether a run has begun to move users or work.
func movesWork(r *actions.RunRecord) bool {
	return slices.ContainsFunc(r.Steps, func(s actions.StepRecord) bool { return s.Key == StepRoles && s.Status != actions.Pending })
}
