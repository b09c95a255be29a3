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
	var p params
	p.noteUnsearched("/uploads", docker.ErrTooLarge)
	p.noteUnsearched("/data", context.DeadlineExceeded)
	plan := actions.Plan{Steps: make([]actions.Step, 1)}
	p.addVerdict(fleet.Service{}, plan.Steps)

	want := []string{"whether /uploads holds a database", "whether /data holds a database, since it could not be read"}
	if got := plan.Consent(time.Now()); !slices.Equal(got.Unchecked, want) || !slices.Equal(got.Limits, want[:1]) {
		t.Errorf("got %q with the limits %q, want %q with only the first as a limit", got.Unchecked, got.Limits, want)
	}
}
