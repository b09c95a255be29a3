package servicerules_test

import (
	"io"
	"testing"
	"time"

	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func TestABackupIsLateOnlyByARecordThatWasRead(t *testing.T) {
	now := time.Unix(1e9, 0)
	withCopy := func(copied time.Time) func(*deployed.Service) {
		return func(s *deployed.Service) {
			s.Backups.Offsite = &fleet.Offsite{}
			s.History.SetBackup(record.Backup{Began: now})
			s.History.SetCopied(copied, s.Backups.Offsite)
		}
	}

	for name, c := range map[string]struct {
		change func(*deployed.Service)
		want   int
	}{
		"late":                         {func(*deployed.Service) {}, 1},
		"never made":                   {func(s *deployed.Service) { s.History = record.History{} }, 1},
		"in time":                      {func(s *deployed.Service) { s.History.SetBackup(record.Backup{Began: now.Add(-time.Minute)}) }, 0},
		"only a deploy's is in time":   {func(s *deployed.Service) { s.History.SetBackup(record.Backup{Began: now, BeforeMigration: true}) }, 1},
		"dated by a fast clock":        {func(s *deployed.Service) { s.History.SetBackup(record.Backup{Began: now.AddDate(0, 0, 3)}) }, 1},
		"this machine's clock is fast": {func(s *deployed.Service) { s.ClockAhead = -90 * time.Minute }, 0},
		"this machine's clock is slow": {func(s *deployed.Service) {
			s.ClockAhead = 72 * time.Hour
			s.History.SetBackup(record.Backup{Began: now})
		}, 1},
		"copy dated by a fast clock":   {withCopy(now.AddDate(0, 0, 3)), 1},
		"never copied":                 {withCopy(time.Time{}), 1},
		"copied late":                  {withCopy(now.Add(-2 * time.Hour)), 1},
		"copied":                       {withCopy(now), 0},
		"copied to the old repository": {func(s *deployed.Service) { withCopy(now)(s); s.Backups.Offsite.Repository = "sftp:new:copies" }, 1},
		"both late":                    {func(s *deployed.Service) { s.Backups.Offsite = &fleet.Offsite{} }, 1},
		"no limit":                     {func(s *deployed.Service) { s.Backups.MaxAge = 0 }, 0},
		"not deployed":                 {func(s *deployed.Service) { s.Blue.Engines[0].Container = nil }, 0},
		"silent engine":                {func(s *deployed.Service) { s.Blue.Engines[0].Err = io.EOF }, 0},
	} {
		var s deployed.Service
		s.Backups.MaxAge = time.Hour
		s.History.SetBackup(record.Backup{Began: now.Add(-2 * time.Hour)})
		s.Blue.Engines = []deployed.EngineColour{{Known: true, Container: &docker.Container{}}}
		c.change(&s)

		if got := servicerules.LateBackups([]deployed.Service{s}, now); len(got) != c.want {
			t.Errorf("%s: got %+v, want %d problems", name, got, c.want)
		}
	}
}
