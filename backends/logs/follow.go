package logs

import (
	"context"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/docker"
)

// How long a container may be down before its log counts as ended.
const (
	restartGrace = 15 * time.Second
	jobGrace     = 2 * time.Second // without a restart policy; a script may wait for the end of its log
	gracePace    = 250 * time.Millisecond
)

// FollowByName follows a container's log, and then that of whichever container runs under its name after a
// restart or an update. It returns nil once none does.
func FollowByName(ctx context.Context, e *docker.Engine, c *docker.Container, o docker.LogOptions, each func(docker.LogLine)) error {
	o.Follow = true
	for wasRunning := c.State == docker.Running || c.State == docker.Restarting; ; {
		var last time.Time
		err := e.Logs(ctx, c.ID, o, func(l docker.LogLine) {
			last = l.At
			each(l)
		})
		if (err != nil && !docker.IsNotFound(err)) || !wasRunning || !o.Until.IsZero() {
			return err
		}

		next := awaitRunning(ctx, e, c)
		if next == nil {
			return err
		}
		if !last.IsZero() && next.ID == c.ID {
			o.Since = last.Add(time.Nanosecond) // since is inclusive
			o.Tail = 0
		}
		if next.ID != c.ID {
			o = docker.LogOptions{Follow: true}
		}
		c = next
	}
}

func awaitRunning(ctx context.Context, e *docker.Engine, c *docker.Container) *docker.Container {
	grace := restartGrace
	if c.Policy == "" || c.Policy == "no" {
		grace = jobGrace
	}
	ctx, cancel := context.WithTimeout(ctx, grace)
	defer cancel()

	for retry.Sleep(ctx, gracePace) == nil {
		// A replacement that has crashed at once has a log too.
		next, err := e.Get(ctx, c.Name)
		if err == nil && next.Name == c.Name && (next.State == docker.Running || (next.ID != c.ID && next.State != docker.Created)) {
			return next
		}
	}
	return nil
}
