package servicerules

import (
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet/advice"
)

// LateBackups reports the services whose last good backup is older than their max_age.
func LateBackups(services []deployed.Service, now time.Time) (problems []problem.Problem) {
	for i := range services {
		s := &services[i]
		due := s.History.BackedUp.Add(s.Backups.MaxAge)
		if s.Backups.MaxAge > 0 && now.After(due) && isOnReadEngine(s) {
			problems = append(problems, lateBackupProblem(s, due, now))
		}
	}
	return problems
}

// isOnReadEngine reports whether an engine that answers has the service, and so its record.
func isOnReadEngine(s *deployed.Service) bool {
	return slices.ContainsFunc(slices.Concat(s.Blue.Engines, s.Green.Engines), func(on deployed.EngineColour) bool {
		isThere := on.Lead() != nil || on.Unadopted != nil
		return isThere && on.Err == nil
	})
}

func lateBackupProblem(s *deployed.Service, due, now time.Time) problem.Problem {
	p := problem.Problem{
		ID:       problem.Services.Symptom("backup-late").Of(s.Name),
		Severity: problem.Warning,
		System:   "services",
		Subject:  s.Target(),
		Text:     "has no complete backup",
		Why:      "backups.max_age is " + human.Span(s.Backups.MaxAge),
	}

	if good := s.History.BackedUp; !good.IsZero() {
		p.Text = "its backup is late: the last complete one began " + human.Relative(good, now)
		p.Since = due
	}

	switch last := s.History.LastBackup(); {
	case last.Incomplete:
		p.Why += "; the latest backup is incomplete"
	case last.IsDoubtful():
		p.Why += "; the latest backup has not passed its verification"
	}
	p.Advise("check the job that makes its backups, and run %s", advice.Action("service.backup", s.Target()))
	return p
}

// describePauser returns the words that follow "paused" if a backup has done that, or "".
func describePauser(s *deployed.Service, c *docker.Container) string {
	if slices.Contains(s.History.Paused, c.ID) {
		return " by a backup"
	}
	return ""
}
