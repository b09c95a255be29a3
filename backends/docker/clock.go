package docker

import (
	"context"
	"time"

	"github.com/moby/moby/client"
)

// Now returns the time on the engine's host.
func (e *Engine) Now(ctx context.Context) (time.Time, error) {
	cl, err := e.openForReading(ctx)
	if err != nil {
		return time.Time{}, err
	}
	r, err := cl.Info(ctx, client.InfoOptions{})
	if err != nil {
		return time.Time{}, e.fail("read its clock", err)
	}

	now, err := time.Parse(time.RFC3339Nano, r.Info.SystemTime)
	return now, e.fail("read its clock", err)
}
