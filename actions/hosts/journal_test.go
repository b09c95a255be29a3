package hosts

import (
	"testing"

	"ringside/backends/fleet"
)

func TestReadingAJournalNeedsNoPlan(t *testing.T) {
	for command, want := range map[string]bool{
		"journalctl -u nginx -n50 --no-pager":      true,
		"journalctl -xeu nginx -b -1":              true,
		"journalctl --since '1 hour ago' _PID=1":   true,
		"journalctl -u nginx --vacuum-time=1s":     false,
		"journalctl --rot":                         false,
		"journalctl '--rotate'":                    false,
		"journalctl --cursor-file=/etc/passwd":     false,
		"journalctl -u nginx; reboot":              false,
		`journalctl --since "$(date -s tomorrow)"`: false,
	} {
		if got := ReadOnly(&fleet.Fleet{}, command); got != want {
			t.Errorf("%s: read-only is %t, want %t", command, got, want)
		}
	}
}
