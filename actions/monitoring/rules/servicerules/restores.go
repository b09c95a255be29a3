package servicerules

import (
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/unreverted"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// AddRestores reports the services whose data a restore has begun to replace. Their other problems
// follow from that, and must not recommend a start.
func AddRestores(problems []problem.Problem, services []deployed.Service, state *watch.State, runs []actions.RunRecord, now time.Time) []problem.Problem {
	for i := range services {
		s := &services[i]
		if !s.History.Restore.Unfinished {
			problems = dropEarlierRestores(problems, s, runs)
			continue
		}

		cause := restoreProblem(s, state, runs, now)
		for k, p := range problems {
			isStopped := p.Subject.Kind == fleet.KindContainer && slices.Contains(s.History.Restore.Stopped, p.Subject.ID)
			if isStopped || p.Subject.Key() == cause.Subject.Key() {
				problems[k].Cause = cause.ID
				problems[k].Do = cause.Do
				problems[k].Advice = cause.Advice
			}
		}
		problems = append(problems, cause)
	}
	return problems
}

// dropEarlierRestores ends the problems of the killed restores whose data a later one has replaced. That
// one may be another machine's.
func dropEarlierRestores(problems []problem.Problem, s *deployed.Service, runs []actions.RunRecord) []problem.Problem {
	for _, run := range runs {
		isOvertaken := run.ID < s.History.Restore.Run && run.Unfinished() && slices.Contains(run.Targets, s.Target())
		if isOvertaken && unreverted.StoppedWhileOverwriting(run) {
			problems = slices.DeleteFunc(problems, func(p problem.Problem) bool { return p.Subject == unreverted.RunTarget(run) })
		}
	}
	return problems
}

func restoreProblem(s *deployed.Service, state *watch.State, runs []actions.RunRecord, now time.Time) problem.Problem {
	id := sanitize.Line(s.History.Restore.Run)
	at := slices.IndexFunc(runs, func(r actions.RunRecord) bool { return r.ID == id })
	p := problem.Problem{System: "services", Subject: s.Target()}

	runsHere := at >= 0 && runs[at].Alive
	runsElsewhere := at < 0 && hasFreshClaim(s, state, id, now)
	if runsHere || runsElsewhere {
		p.ID = problem.Services.Symptom("restoring").Of(s.Name)
		p.Severity = problem.Warning
		p.Text = "down while its data is restored"
		p.Why = "run " + id + " is in progress"
		p.Do = "wait for that run"
		return p
	}

	p.ID = problem.Services.Symptom("half-restored").Of(s.Name)
	p.Severity = problem.Critical
	p.Text = "its data is half restored"
	p.Why = "the restore in run " + id + " has not finished"
	p.Do = "restore again, or roll that run back on the machine that started it"

	part := sanitize.Line(s.History.Restore.Upgrades)
	if part != "" {
		p.Text = "the upgrade of " + part + " was cut short"
		p.Why = "run " + id + " has not finished; the old data is intact"
		p.Do = `resume that run on the machine that started it, or see "An upgrade that was cut short" in the guide on backups`
	}

	switch {
	case at < 0 || runs[at].Elsewhere != "":
	case runs[at].HasOtherVersion() && (part != "" || hasSavedWhatItOverwrites(runs[at])):
		p.Advise("bring the earlier data back: %s", advice.Command("runs rollback", id))
	case runs[at].HasOtherVersion():
		p.Do = "restore again"
	case part != "", hasSavedWhatItOverwrites(runs[at]):
		p.Advise("resume that run, or bring the earlier data back: %s", advice.Command("runs rollback", id))
	default:
		p.Advise("restore again, or continue: %s", advice.Command("runs resume", id))
	}
	return p
}

func hasSavedWhatItOverwrites(run actions.RunRecord) bool {
	return !slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool { return s.Ran() && s.Final != "" })
}

// hasFreshClaim reports whether a run of another machine has lately shown that it is alive.
func hasFreshClaim(s *deployed.Service, state *watch.State, run string, now time.Time) bool {
	return slices.ContainsFunc(s.Engines, func(engine string) bool {
		facts, entry := docker.Latest(state, engine)
		at := now
		if entry.Err != nil { // a silent engine shows no renewal
			at = entry.At
		}
		return facts != nil && record.IsAlive(run, facts.Records, at)
	})
}
