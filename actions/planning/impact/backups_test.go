package impact

import (
	"io"
	"testing"
	"time"

	"ringside/backends/docker"
)

func TestABackupIsLateOnlyByARecordThatWasRead(t *testing.T) {
	now := time.Unix(1e9, 0)
	for name, c := range map[string]struct {
		change func(*Service)
		want   int
	}{
		"late":          {func(*Service) {}, 1},
		"never made":    {func(s *Service) { s.History.BackedUp = time.Time{} }, 1},
		"in time":       {func(s *Service) { s.History.BackedUp = now.Add(-time.Minute) }, 0},
		"no limit":      {func(s *Service) { s.Backups.MaxAge = 0 }, 0},
		"not deployed":  {func(s *Service) { s.Blue.Engines[0].Container = nil }, 0},
		"silent engine": {func(s *Service) { s.Blue.Engines[0].Err = io.EOF }, 0},
	} {
		var s Service
		s.Backups.MaxAge = time.Hour
		s.History.BackedUp = now.Add(-2 * time.Hour)
		s.Blue.Engines = []EngineColour{{Known: true, Container: &docker.Container{}}}
		c.change(&s)

		if got := LateBackups([]Service{s}, now); len(got) != c.want {
			t.Errorf("%s: got %+v, want %d problems", name, got, c.want)
		}
	}
}
