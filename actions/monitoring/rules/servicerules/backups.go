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

// LateBackups reports the services whose last good backup, or else its copy, is older than their max_age.
func LateBackups(services []deployed.Service, now time.Time) (problems []problem.Problem) {
	for i := range services {
		if services[i].Backups.MaxAge == 0 || !isOnReadEngine(&services[i]) {
			continue
		}

		s := new(services[i]) // a copy, since its history changes
		serverTime := now.Add(s.ClockAhead)
		s.History.DropBackupsAhead(serverTime)

		isLate := func(began time.Time) bool { return serverTime.After(began.Add(s.Backups.MaxAge)) }
		if isLate(s.History.LastRegularBackup()) {
			problems = append(problems, lateBackupProblem(s, now))
		} else if s.Backups.Offsite != nil && isLate(s.History.CopiedTo(s.Backups.Offsite)) {
			problems = append(problems, lateCopyProblem(s, now))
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

// newLateProblem has one ID for the backup and its copy, so that a backup which is made resolves no alert
// before it is copied.
func newLateProblem(s *deployed.Service, text string) problem.Problem {
	return problem.Problem{
		ID:       problem.Services.Symptom("backup-late").Of(s.Name),
		Severity: problem.Warning,
		System:   "services",
		Subject:  s.Target(),
		Text:     text,
		Why:      "backups.max_age is " + human.Span(s.Backups.MaxAge),
	}
}

func lateCopyProblem(s *deployed.Service, now time.Time) problem.Problem {
	p := newLateProblem(s, "has no off-site copy of a backup")
	if copied := s.History.CopiedTo(s.Backups.Offsite); !copied.IsZero() {
		copied = copied.Add(-s.ClockAhead)
		p.Text = "its off-site copy is late: the last copied backup began " + human.Relative(copied, now)
		p.Since = copied.Add(s.Backups.MaxAge)
	}

	machine := "the machine that makes its backups"
	if last := s.History.LastGoodBackup(); last.Machine != "" && !last.BeforeMigration {
		machine = last.Machine
	}
	p.Advise("on %s, run %s", machine, advice.Action("service.backup", s.Target()).WithFlag("copy-only"))
	return p
}

func lateBackupProblem(s *deployed.Service, now time.Time) problem.Problem {
	p := newLateProblem(s, "has no complete backup")
	if good := s.History.LastRegularBackup(); !good.IsZero() {
		good = good.Add(-s.ClockAhead)
		p.Text = "its backup is late: the last complete one began " + human.Relative(good, now)
		p.Since = good.Add(s.Backups.MaxAge)
	}

	switch last := s.History.Backup; {
	case last.BeforeMigration:
		p.Why += "; backups before migrations do not count"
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
