package hosts

import (
	"context"

	"ringside/actions"
	"ringside/backends/ssh"
)

// Follow starts a job if its last known state, s, is Absent, and waits for it to finish.
// Only cancelling ctx stops the job; if the deadline passes, the job keeps running.
func Follow(ctx context.Context, job ssh.Job, command string, s ssh.JobState, progress actions.Progress) (ssh.JobState, error) {
	return follow(ctx, job, command, nil, s, progress)
}
