package power

import (
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/bmc/bmcstate"
)

// WarnOfStart returns the finding for a plan that cuts or resets a host during its self-test.
func WarnOfStart(host string, lasted time.Duration) actions.Finding {
	return actions.NewFinding("starting/interrupted", actions.Warn, host,
		"may be updating its firmware, and a power cut then can ruin the board: its BMC has reported it as starting for "+human.Rounded(lasted))
}

// warnIfStarting adds that finding, in place of a diagnosis that the host is hung.
func (j *job) warnIfStarting(ctx context.Context) {
	const loginTakes = 3 * time.Second

	since := j.StartingSince(ctx)
	if since.IsZero() {
		return
	}
	if facts, err := systemOf(j.readSystem(ctx, loginTakes), j.seen.Name); facts != nil && err == nil {
		return // its BMC has missed the end of the self-test
	}

	lasted := time.Since(since)
	if lasted < bmcstate.LongestStart {
		j.seen.findings = slices.DeleteFunc(j.seen.findings, func(f actions.Finding) bool { return f.ID() == "hung/hung" })
	}
	j.seen.findings = append(j.seen.findings, WarnOfStart("", lasted))
}
