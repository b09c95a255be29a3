package services

import (
	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// CheckRestore blocks a plan that would use the data that a restore has left halfway. A new plan for
// a service has read the record anyway; RestoreGuard reads it for all others.
func CheckRestore(s fleet.Service, h record.History) (found Findings) {
	switch run := sanitize.Line(h.HalfRestoredBy()); {
	case run == "":
	case !h.Restore.Unfinished:
		found.Add("restore/unfinished", actions.Block, s.Name, "its data may be incomplete: run %s has not finished restoring it. Deploy again, or run: %s", run, advice.Action("service.rollback", s.Target()))
	case h.Restore.Upgrades != "":
		found.Add("restore/unfinished", actions.Block, s.Name, "run %s has not finished upgrading %s. The old data is intact, so restore no backup. "+
			"On the machine that started it, run: %s. Without that machine, see \"An upgrade that was cut short\" in the guide on backups", run, sanitize.Line(h.Restore.Upgrades), advice.Command("runs rollback", run))
	default:
		found.Add("restore/unfinished", actions.Block, s.Name, "its data may be incomplete: the restore in run %s has not finished. "+
			"If the data is correct, make a backup with --override. Otherwise restore again, or roll back on the machine that started the restore: %s", run, advice.Command("runs rollback", run))
	}
	return found
}
