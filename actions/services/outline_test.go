package services

import (
	"testing"
	"time"

	"ringside/actions/reading/deployed"
)

func TestReleasesCanBeToldApart(t *testing.T) {
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.Local)
	for _, c := range []struct {
		from, to string
		apart    time.Duration
		want     string
	}{
		{"1.9", "2.0", time.Hour, "1.9 > 2.0"},
		{"stable", "2.0", time.Hour, "stable (1 Mar 12:00) > 2.0"},
		{"16", "16", 48 * time.Hour, "16 (1 Mar 12:00) > 16 (3 Mar 12:00)"},
		{"latest", "latest", time.Second, "latest (1 Mar 12:00:00) > latest (1 Mar 12:00:01)"},
	} {
		m := NewMove("web", deployed.Release{Version: c.from, At: noon}, deployed.Release{Version: c.to, At: noon.Add(c.apart)})
		if got := m.From + " > " + m.To; got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
