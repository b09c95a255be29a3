package docker

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"ringside/backends/base/retry"
)

func TestWorkStopsBeforeTheDiskIsFull(t *testing.T) {
	for name, c := range map[string]struct {
		room      ImageRoom
		megabytes int
		stops     bool
	}{
		"it fits":            {ImageRoom{Free: 1 << 30, IsKnown: true, isInUse: true}, 700, false},
		"a small disk":       {ImageRoom{Free: 120 << 20, IsKnown: true, isInUse: true}, 140, true},
		"a large disk":       {ImageRoom{Free: 8 << 30, IsKnown: true, isInUse: true}, 9000, true},
		"nothing runs there": {ImageRoom{Free: 120 << 20, IsKnown: true}, 119, false},
		"df fails":           {ImageRoom{Free: 120 << 20, isInUse: true}, 119, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var free atomic.Int64
			free.Store(c.room.Free)
			watch := RoomWatch{
				Margin:  c.room.margin(),
				Measure: func(context.Context) (int64, bool) { return free.Load(), c.room.IsKnown },
				Refuse:  func(free int64) error { return DiskFullError{"e", free} },
			}

			err := watch.Run(t.Context(), func(ctx context.Context) error {
				for range c.megabytes {
					if err := retry.Sleep(ctx, 5*time.Millisecond); err != nil {
						return err
					}
					free.Add(-1 << 20)
				}
				return nil
			})
			if IsDiskFull(err) != c.stops || free.Load() <= 0 {
				t.Errorf("%s: got %v with %d bytes left; want a stop: %v", name, err, free.Load(), c.stops)
			}
		})
	}
}
