package docker

import (
	"context"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/go-units"
	"github.com/moby/moby/api/types/system"
	"github.com/moby/moby/client"

	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/ssh"
)

// FreeScript prints the free kibibytes for each argument, which need not exist yet. Without df, it prints nothing.
const FreeScript = `for dir; do
	while [ ! -e "$dir/" ]; do dir=${dir%/*}; done
	{ df -Pk "$dir/" || busybox df -Pk "$dir/"; } 2>/dev/null | { read -r _ && read -r _ _ _ free _ && echo "$free"; } || true
done`

// ParseFree returns the bytes on the fullest disk in the output of FreeScript.
func ParseFree(lines []string) (_ int64, isKnown bool) {
	var free []int64
	for _, line := range lines {
		if kibibytes, err := strconv.ParseInt(line, 10, 64); err == nil {
			free = append(free, kibibytes<<10)
		}
	}
	if free == nil {
		return 0, false
	}
	return slices.Min(free), true
}

// roomPace is how often a disk is measured that is near its margin.
const roomPace = time.Second / 4

// RoomWatch ends work that is about to fill a disk.
type RoomWatch struct {
	Margin  int64
	Measure func(context.Context) (free int64, isKnown bool)
	Refuse  func(free int64) error // returns the error of the stopped work, or nil to let it continue
}

// Run calls work, and cancels it once less than the margin is free.
func (w RoomWatch) Run(ctx context.Context, work func(context.Context) error) error {
	working, stop := context.WithCancel(ctx)
	defer stop()

	var refusal error
	var measuring safe.Group
	measuring.Go("measure the free space", func() {
		refusal = w.awaitShortage(working)
		stop()
	})

	err := work(working)
	stop()
	measuring.Wait()
	if err != nil && refusal != nil {
		return refusal
	}
	return err
}

// awaitShortage returns nil once ctx has ended.
func (w RoomWatch) awaitShortage(ctx context.Context) error {
	for pace := roomPace; retry.Sleep(ctx, pace) == nil; {
		free, isKnown := w.Measure(ctx)
		if isKnown && free < w.Margin {
			if err := w.Refuse(free); err != nil {
				return err
			}
		}

		spareGibibytes := max(0, free-w.Margin) >> 30
		pace = roomPace * time.Duration(1+min(spareGibibytes, 20))
	}
	return nil
}

// ImageRoom is the free space where an engine keeps its images and its build cache.
type ImageRoom struct {
	Free    int64
	IsKnown bool

	dirs    []string // on its host; nil if they cannot be measured from here
	isInUse bool     // containers run there
	at      time.Time
}

// ReadImageRoom measures on the engine's host, over SSH or on this machine. Over TCP, the room is known
// only if the storage driver reports it.
func (e *Engine) ReadImageRoom(ctx context.Context) (ImageRoom, error) {
	cl, err := e.open()
	if err != nil {
		return ImageRoom{}, err
	}
	r, err := cl.Info(ctx, client.InfoOptions{})
	if err != nil {
		return ImageRoom{}, e.fail("read engine info", err)
	}

	room := ImageRoom{isInUse: r.Info.ContainersRunning > 0, at: time.Now()}
	room.Free, room.IsKnown = findDriversRoom(r.Info)

	hostname, _ := os.Hostname()
	isLocal := e.hasLocalSocket() && r.Info.Name == hostname // and not in a virtual machine
	if !room.IsKnown && (isLocal || e.SSHHost() != nil) {
		room.dirs = listImageDirs(r.Info)
		room.Free, room.IsKnown = e.measureDirs(ctx, room.dirs)
	}

	e.room.Store(&room)
	return room, nil
}

func (e *Engine) hasLocalSocket() bool { return strings.HasPrefix(Address(e.spec), "unix://") }

// findDriversRoom is for the storage drivers that have a pool of their own.
func findDriversRoom(info system.Info) (free int64, isKnown bool) {
	for _, row := range info.DriverStatus {
		if row[0] == "Data Space Available" || row[0] == "Space Available" {
			free, err := units.FromHumanSize(row[1])
			return free, err == nil
		}
	}
	return 0, false
}

// listImageDirs adds the directory of the system's containerd if the images are there. It does not move with data-root.
func listImageDirs(info system.Info) []string {
	usesSnapshotter := slices.Contains(info.DriverStatus, [2]string{"driver-type", "io.containerd.snapshotter.v1"})
	if usesSnapshotter && info.Containerd != nil && info.Containerd.Address == "/run/containerd/containerd.sock" {
		return []string{info.DockerRootDir, "/var/lib/containerd"}
	}
	return []string{info.DockerRootDir}
}

// measureLimit keeps a hung df from holding up a plan.
const measureLimit = 5 * time.Second

// measureDirs leaves out a directory that the host lacks, since its parent may be on any other disk.
func (e *Engine) measureDirs(ctx context.Context, dirs []string) (free int64, isKnown bool) {
	if host := e.SSHHost(); host != nil {
		const keepExisting = `printf ringside:; for dir; do shift; [ ! -d "$dir" ] || set -- "$@" "$dir"; done` + "\n"

		ctx, cancel := context.WithTimeout(ctx, measureLimit)
		defer cancel()
		out, _ := host.Answer(ctx, ssh.Script{Name: "room", Text: keepExisting + FreeScript, Args: dirs}) // a forced command may allow only docker
		return ParseFree(strings.Fields(string(out)))
	}

	for _, dir := range dirs {
		if here, exists := FreeAt(dir); exists && (!isKnown || here < free) {
			free = here
			isKnown = true
		}
	}
	return free, isKnown
}
