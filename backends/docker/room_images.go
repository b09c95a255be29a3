package docker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"ringside/backends/base/human"
)

// HowToFreeRoom is the advice for an engine whose disk is full of images.
const HowToFreeRoom = `on that server, "docker builder prune" frees the build cache, and "docker image prune" the untagged images`

// DiskFullError ends a build or a pull that would take the last of an engine's disk, or has.
type DiskFullError struct {
	Engine string
	Free   int64
}

func (e DiskFullError) Error() string {
	return fmt.Sprintf("stopped, because %s has only %s of disk space left; %s", e.Engine, human.Size(e.Free), HowToFreeRoom)
}

// IsDiskFull reports whether err is a DiskFullError, or the engine's own word for it.
func IsDiskFull(err error) bool {
	return err != nil && (errors.As(err, new(DiskFullError)) || strings.Contains(err.Error(), "no space left on device"))
}

// margin is what a build or a pull must leave to the running containers. It is wider where the disk allows,
// since the engine keeps writing for a moment after a stop.
func (r ImageRoom) margin() int64 {
	if !r.isInUse {
		return 0
	}
	return min(max(r.Free/4, 64<<20), 512<<20)
}

// BuildWithinRoom runs a build, unless or until the disk is nearly full.
func (e *Engine) BuildWithinRoom(ctx context.Context, build func(context.Context) error) error {
	room := e.findWatchableRoom(ctx)
	if room.Free < room.margin() {
		return DiskFullError{e.spec.Name, room.Free}
	}
	return e.watchImageRoom(ctx, room, func() bool { return true }, build)
}

// PullWithinRoom is PullFor, unless or until the disk is nearly full. A pull that fetches no layer needs no room.
func (e *Engine) PullWithinRoom(ctx context.Context, ref, platform string, progress func(PullProgress)) (digest string, err error) {
	room := e.findWatchableRoom(ctx)
	pulling, stop := context.WithCancelCause(ctx)
	defer stop(nil)

	var fetchesLayers atomic.Bool
	follow := func(p PullProgress) {
		if p.Status == "Pulling fs layer" || p.Status == "Downloading" {
			fetchesLayers.Store(true)
			if room.Free < room.margin() {
				stop(DiskFullError{e.spec.Name, room.Free})
			}
		}
		if progress != nil {
			progress(p)
		}
	}

	err = e.watchImageRoom(pulling, room, fetchesLayers.Load, func(ctx context.Context) (err error) {
		digest, err = e.PullFor(ctx, ref, platform, follow)
		return err
	})
	if cause := context.Cause(pulling); err != nil && IsDiskFull(cause) {
		return "", cause
	}
	return digest, err
}

// findWatchableRoom returns a zero room if it cannot be measured. A recent reading with plenty saves the round trips.
func (e *Engine) findWatchableRoom(ctx context.Context) ImageRoom {
	const plenty = 2 << 30

	if !e.hasLocalSocket() && e.SSHHost() == nil {
		return ImageRoom{}
	}
	if last := e.room.Load(); last != nil && last.Free > plenty && time.Since(last.at) < time.Minute {
		return *last
	}

	ctx, cancel := context.WithTimeout(ctx, openLimit)
	defer cancel()
	room, _ := e.ReadImageRoom(ctx) // the work itself reports a silent engine
	if !room.IsKnown {
		return ImageRoom{}
	}
	return room
}

func (e *Engine) watchImageRoom(ctx context.Context, room ImageRoom, isWriting func() bool, work func(context.Context) error) error {
	if room.dirs == nil {
		return work(ctx)
	}

	watch := RoomWatch{
		Margin:  room.margin(),
		Measure: func(ctx context.Context) (int64, bool) { return e.measureDirs(ctx, room.dirs) },
		Refuse: func(free int64) error {
			if !isWriting() {
				return nil
			}
			return DiskFullError{e.spec.Name, free}
		},
	}
	err := watch.Run(ctx, work)

	filledItFirst := IsDiskFull(err) && !errors.As(err, new(DiskFullError))
	if filledItFirst {
		if free, isKnown := watch.Measure(ctx); isKnown {
			return fmt.Errorf("%w; %s has %s free now; %s", err, e.spec.Name, human.Size(free), HowToFreeRoom)
		}
	}
	return err
}
