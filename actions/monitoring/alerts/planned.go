package alerts

import (
	"slices"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/actions/reading/identity"
	"ringside/actions/reading/powerlog"
	"ringside/backends/base/sanitize"
)

// MarkPlanned names the live run that explains why a host does not answer. That changes no alert, so
// another account's word is enough.
func MarkPlanned(m Moment) {
	live := slices.DeleteFunc(slices.Clone(m.Runs), func(r actions.RunRecord) bool { return !r.Alive || r.Status.Final() })
	for _, run := range live {
		isUnexplained := func(p problem.Problem) bool {
			return !p.IsSilence() || !hasTakenDown(m, run, findHost(m, p))
		}
		for i, p := range m.Problems {
			if !slices.ContainsFunc(p.Singles(), isUnexplained) {
				m.Problems[i].Planned = sanitize.Line("planned by " + run.Actor.User + ": " + run.Title)
			}
		}
	}
}

func findHost(m Moment, p problem.Problem) string {
	if p.Subject.Kind == problem.KindHosts {
		return p.Subject.Name
	}
	return m.Fleet.WithEnginesPlaced().HostOf(p.Subject)
}

// hasTakenDown reports whether a run is waiting for a host to come back, and that is not overdue.
func hasTakenDown(m Moment, run actions.RunRecord, name string) bool {
	host, isKnown := m.Fleet.Host(name)
	if !isKnown {
		return false
	}
	env, target := &actions.Env{Fleet: m.Fleet}, host.Target()

	isAwaited := func(a powerlog.Request) bool { return a.Run == run.ID && a.Host == name && m.Now.Before(deadlineOf(a)) }
	isItsTurn := func(a absence) bool { return a.run == run.ID && a.target.Name == name && m.Now.Before(a.deadline) }
	if slices.ContainsFunc(m.Asked, isAwaited) || slices.ContainsFunc(findTurns(m.Holds, m.Runs), isItsTurn) {
		return true
	}

	// The steps of another account's run are private, and so are their deadlines.
	isPostedTurn := func(h actions.Hold) bool {
		return h.Account != "" && h.TurnIn() == run.ID && m.Now.Sub(h.Since) < bootTime && identity.HoldMeans(env, h, target)
	}
	isPostedBoot := m.Now.Sub(run.Created) < bootTime && run.Switches.Meet(identity.KeysOf(env, target))
	return isPostedBoot || slices.ContainsFunc(m.Holds, isPostedTurn)
}
