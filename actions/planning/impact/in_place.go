package impact

import (
	"time"

	"ringside/actions/reading/record"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// readInPlace adds the project's other parts. With its own proxy, the live colour is that of the web container.
func (s *Service) readInPlace(engine Reading[record.Holdings]) {
	s.Members = engine.Facts.Project

	switch {
	case s.OwnProxy.Part == "":
	case engine.Err != nil:
		s.Why = s.Engines[0] + " does not answer"
	case engine.At.IsZero():
		s.Why = s.Engines[0] + " has not been polled yet"
	case s.Green.Empty(), len(s.Blue.Serving()) > 0:
		s.Live = fleet.Blue
	default:
		s.Live = fleet.Green
	}
}

// usualClosure is how long a release from another machine may keep a site closed without a problem.
const usualClosure = 3 * time.Minute

// unfinishedChangeProblems reports a service that a run has left between two releases.
func unfinishedChangeProblems(s *Service) []Problem {
	change := s.History.Change
	mayStillRun := s.Moving && s.Unfinished == ""
	isLongClosed := change.Phase != record.Opened && !change.Since.IsZero() && time.Since(change.Since) > usualClosure
	if s.Running || (mayStillRun && !isLongClosed) {
		return nil
	}

	p := Problem{
		ID:       "service/in-place/" + s.Name,
		Severity: Critical,
		System:   "services",
		Subject:  s.Target(),
		Since:    change.Since,
		Text:     "may be down: a release was not finished",
		Why:      "run " + change.Run + " has stopped its containers",
	}
	if mayStillRun {
		p.Severity = Warning
		p.Text = "is still closed for someone else's release"
		p.Advise("if that run has ended, run %s", advice.Action("service.rollback", s.Target()))
		return []Problem{p}
	}

	if isUp, _ := s.Colour(change.Colour).Up(); isUp && change.Phase == record.Opened {
		p.Severity = Warning
		p.Text = "a release was not finished, so it was not watched for errors"
	}
	p.Advise("deploy again, resume that run, or run %s", advice.Action("service.rollback", s.Target()))
	return []Problem{p}
}
