package servicerules

import (
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/fleet/advice"
)

// usualClosure is how long a release from another machine may keep a site closed without a problem.
const usualClosure = 3 * time.Minute

// failingReturnProblems reports a site that has gone back to a release which did not serve its users then.
func failingReturnProblems(s *deployed.Service) []problem.Problem {
	change := s.History.Change
	if s.Running {
		return nil
	}

	p := newProblem(s, problem.ReleaseUnfinished.Of(s.Name), problem.Critical)
	p.Since = change.Since
	p.Text = "went back to a release that does not work"
	p.Why = change.Fault

	rollback := advice.Action("service.rollback", s.Target())
	if withData := rollback.WithFlag("with-data"); change.Saved != "" && !change.HasOldData {
		p.Text = "the previous release failed on the current data: " + withData.String() + " (without that flag, if the site works again)"
		p.Advise("deploy a fix, or restore the data from before the release with %s; if you have fixed the site by hand, run %s", withData, rollback)
	} else {
		p.Advise("deploy a fix; if you have fixed the site by hand, run %s", rollback)
	}
	return []problem.Problem{p}
}

// unfinishedChangeProblems reports a service that a run has left between two releases.
func unfinishedChangeProblems(s *deployed.Service) []problem.Problem {
	change := s.History.Change
	mayStillRun := s.Moving && s.Unfinished == ""
	isLongClosed := change.Phase != record.Opened && !change.Since.IsZero() && time.Since(change.Since) > usualClosure
	if s.Running || (mayStillRun && !isLongClosed) {
		return nil
	}

	p := problem.Problem{
		ID:       problem.ReleaseUnfinished.Of(s.Name),
		Severity: problem.Critical,
		System:   "services",
		Subject:  s.Target(),
		Since:    change.Since,
		Text:     "may be down: a release was not finished",
		Why:      "a run has stopped its containers",
	}

	if mayStillRun {
		p.Severity = problem.Warning
		p.Text = "is still offline for a release that someone else started"
		p.Advise("if that run has ended, run %s", advice.Action("service.rollback", s.Target()))
		return []problem.Problem{p}
	}

	if isUp, _ := s.Colour(change.Colour).Up(); isUp && change.Phase == record.Opened {
		p.Severity = problem.Warning
		p.Text = "a release was not finished, so it was not watched for errors"
	}
	wentBackWithoutData := (change.Phase == record.Returning || change.Back) && change.Saved != "" && !change.MayRestore()
	if rollback := advice.Action("service.rollback", s.Target()); wentBackWithoutData && p.Severity == problem.Critical {
		p.Advise("if the previous release cannot start on the current data, run %s", rollback.WithFlag("with-data"))
	} else if s.Unfinished == s.History.Change.Run && s.IsResumable {
		p.Advise("deploy again, resume that run, or run %s", rollback)
	} else {
		p.Advise("deploy again, or run %s", rollback)
	}
	return []problem.Problem{p}
}
