package deploy

import (
	"context"
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func TestAFailedSearchIsNoStandingLimit(t *testing.T) {
	var volumes volumePlan
	volumes.noteUnsearched("/uploads", docker.ErrTooLarge)
	volumes.noteUnsearched("/data", context.DeadlineExceeded)
	p := params{Unsearched: volumes.unsearched, Unreadable: volumes.unreadable}
	plan := actions.Plan{Steps: make([]actions.Step, 1)}
	p.addVerdict(fleet.Service{}, plan.Steps)

	want := []string{"whether /uploads holds a database", "whether /data holds a database, since it could not be read"}
	if got := plan.Consent(time.Now()); !slices.Equal(got.Unchecked, want) || !slices.Equal(got.Limits, want[:1]) {
		t.Errorf("got %q with the limits %q, want %q with only the first as a limit", got.Unchecked, got.Limits, want)
	}
}
