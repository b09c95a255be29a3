// Package carryover handles what is lost when a container is removed. It saves the tail of the
// container's log with the run, and warns about data that exists nowhere else.
package carryover

import (
	"context"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/backends/docker"
)

// Limits on saving a log. Users may be waiting for the removal.
const (
	logLines = 200
	logSize  = 32 << 10 // bytes
	logLimit = 5 * time.Second
)

// Remove saves the tail of a container's log with the run, then removes the container and,
// if volumes is set, its anonymous volumes. Failing to save the log is reported but does not
// prevent the removal. All plans remove containers through this function.
func Remove(ctx context.Context, pr actions.Progress, e *docker.Engine, id string, force, volumes bool) error {
	SaveLog(ctx, pr, e, id)
	return e.Remove(ctx, id, force, volumes)
}

// SaveLog saves the tail of a container's log with the run, and logs any failure.
func SaveLog(ctx context.Context, pr actions.Progress, e *docker.Engine, id string) {
	limited, cancel := context.WithTimeout(ctx, logLimit)
	defer cancel()
	read, err := e.LastLog(limited, id, logLines, logSize)
	if docker.IsNotFound(err) {
		return // the container is gone
	}
	if err != nil {
		pr.Log("could not save its last log lines: %v", err)
	}
	if len(read) == 0 {
		return
	}
	lines := make([]string, len(read))
	for i, l := range read {
		lines[i] = l.At.UTC().Format(time.RFC3339) + " " + l.Text
		if l.Cut > 0 {
			lines[i] += fmt.Sprintf(" ... %d more bytes", l.Cut)
		}
	}
	if err := pr.SaveLog(lines); err != nil {
		pr.Log("could not save its last log lines: %v", err)
		return
	}
	pr.Detail("its last log lines are saved with this run")
}
