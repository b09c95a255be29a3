package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"ringside/actions"
	"ringside/actions/services/data"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
)

// noRoomError means that a disk is too full, here or on a server.
type noRoomError struct{ error }

func lacksRoom(err error) bool {
	return errors.As(err, new(noRoomError)) || errors.Is(err, syscall.ENOSPC)
}

// secondCopy is a set of databases that is about to be loaded beside the live ones.
type secondCopy struct {
	engine *docker.Engine
	kind   string
	size   int64    // of the databases
	paths  []string // where its container writes
}

// emptyServer is about what a server takes without any data.
var emptyServer = map[string]int64{dump.PostgreSQL: 48 << 20, dump.MySQL: 200 << 20}

// maxLog is PostgreSQL's default limit for its write-ahead log, which a load fills.
const maxLog = 1 << 30

// estimate includes the log and the margin for the live database.
func (c secondCopy) estimate() int64 {
	return emptyServer[c.kind] + c.size + min(c.size, maxLog) + data.Margin(c.size)
}

// sizeWhenLoaded goes by the dumps if the backup has not recorded it.
func (f *folder) sizeWhenLoaded(it Item) (size int64) {
	if it.Size > 0 {
		return it.Size
	}
	for _, name := range it.Files {
		if info, err := os.Stat(filepath.Join(f.dir, name)); err == nil { // otherwise the load fails
			size += info.Size() * 3 / 2
		}
	}
	return size
}

var errNoDF = errors.New("the image has no df")

// readFree returns the room on the fullest of the copy's disks.
func (c secondCopy) readFree(ctx context.Context, container string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	lines, err := readScript(ctx, c.engine, container, docker.FreeScript, c.paths...)
	if err != nil {
		return 0, err
	}

	free, isKnown := docker.ParseFree(lines)
	if !isKnown {
		return 0, errNoDF
	}
	return free, nil
}

// checkRoom measures in an idle container with the copy's mounts. The live database may be on another disk.
func (c secondCopy) checkRoom(ctx context.Context, pr actions.Progress, name string, idle docker.Spec) error {
	return c.engine.WithScratch(ctx, name, idle, func(id string) error {
		if err := c.engine.StartScratch(ctx, id); err != nil {
			return err
		}

		switch free, err := c.readFree(ctx, id); {
		case errors.Is(err, errNoDF):
			pr.Log("not checked: whether %s has space for a second copy: %v", c.engine.Spec().Name, err)
		case err != nil:
			return fmt.Errorf("cannot measure the free space: %w", err)
		case free < c.estimate():
			return noRoomError{fmt.Errorf("%s has %s free, and a second copy needs %s", c.engine.Spec().Name, human.Size(free), human.Size(c.estimate()))}
		}
		return nil
	})
}

// whileRoomLasts ends a load that reaches the margin, since the estimate may be wrong and others write too.
func (c secondCopy) whileRoomLasts(ctx context.Context, container string, load func(context.Context) error) error {
	watch := docker.RoomWatch{
		Margin: data.Margin(c.size),
		Measure: func(ctx context.Context) (int64, bool) {
			free, err := c.readFree(ctx, container)
			return free, err == nil
		},
		Refuse: func(free int64) error {
			return noRoomError{fmt.Errorf("the second copy had left only %s free on %s", human.Size(free), c.engine.Spec().Name)}
		},
	}
	return watch.Run(ctx, load)
}
