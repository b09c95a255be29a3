package record

import (
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func TestALockLastsAsLongAsItsClaim(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		renews       string
		lock, claim  time.Duration
		wantsToLapse bool
	}{
		"a new lock":            {"true", time.Second, time.Hour, false},
		"a long run":            {"true", 5 * time.Hour, ClaimRenewal, false},
		"a dead runner":         {"true", 5 * time.Minute, 2 * time.Minute, true},
		"of an earlier release": {"", time.Hour, time.Hour, false},
	} {
		lock := &docker.Container{Created: now.Add(-c.lock), Labels: map[string]string{LabelRenewed: c.renews, fleet.LabelRun: "1"}}
		records := []docker.Record{Claim{Run: "1", At: now.Add(-c.claim)}.Record(), Claim{Run: "2", At: now}.Record()}
		if got := HasLapsed(lock, records, now); got != c.wantsToLapse {
			t.Errorf("%s: lapsed: %t, want %t", name, got, c.wantsToLapse)
		}
	}
}
