package backup

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// disk is a file system of this machine. As in df, its size leaves out the blocks that only root may use.
type disk struct {
	device     uint64
	free, size int64
}

// measureDisk returns the disk of a directory, which need not exist yet.
func measureDisk(dir string) (_ disk, isKnown bool) {
	for {
		_, err := os.Stat(dir)
		if err == nil || filepath.Dir(dir) == dir {
			return statDisk(dir)
		}
		dir = filepath.Dir(dir)
	}
}

// sharesSpaceWith is also true of the subvolumes of one Btrfs or ZFS pool, which are devices of their own.
func (d disk) sharesSpaceWith(other disk) bool {
	const writtenMeanwhile = 1 << 20
	return d.device == other.device || max(d.free-other.free, other.free-d.free) < writtenMeanwhile
}

// isOnSiteDisk reports whether a directory shares its disk with the service's data or its engine, which is on this machine.
func isOnSiteDisk(ctx context.Context, dir string, e *docker.Engine, found *data.List) bool {
	places, records, _ := e.LocateVolumes(ctx) // if it is silent, saving its data fails too

	var mounts []docker.Storage
	for _, r := range records { // they are in the engine's own directory
		mounts = append(mounts, docker.Storage{Volume: r.Volume, Written: true})
	}
	for _, source := range found.Sources {
		if source.Engine == e.Spec().Name {
			mounts = append(mounts, source.Storage()...)
		}
	}

	return slices.ContainsFunc(places.WrittenThrough(mounts...), func(place docker.Outlet) bool {
		ours, isOursKnown := measureDisk(dir)
		sites, isSitesKnown := measureDisk(place.Name)
		return place.Kind == docker.HostPath && isOursKnown && isSitesKnown && ours.sharesSpaceWith(sites)
	})
}

// floor keeps a part of a disk free, by deleting the backups that only the 48 hours keep. It refuses
// no backup. A nil value deletes nothing.
type floor struct {
	service fleet.Service
	fresh   *folder // the new backup
	measure func(dir string) (_ disk, isKnown bool)
	pr      actions.Progress

	isSiteDisk bool   // the floor is a quarter of the disk; on any other disk, a backup only has to fit
	inUse      string // the directory of the backup that is being restored

	neighbours []neighbour
	mayTake    func(neighbour) bool // asked before each deletion

	deleted     []string
	undeletable []string
}

func (c copier) newFloor(ctx context.Context, pr actions.Progress, found *data.List, fresh *folder) *floor {
	f := &floor{service: found.Service, fresh: fresh, measure: measureDisk, pr: pr}
	f.neighbours = findNeighbours(c.env.Fleet, found.Service, fresh)
	f.mayTake = func(n neighbour) bool {
		err := c.checkNeighbour(ctx, n)
		if err != nil {
			pr.Log("kept the backups of %s: %v", n.service.Name, err)
		}
		return err == nil
	}

	for _, on := range found.Engines {
		isHere, _ := on.Engine.IsOnThisMachine(ctx) // if it is silent, saving its data fails too
		f.isSiteDisk = f.isSiteDisk || (isHere && isOnSiteDisk(ctx, fresh.dir, on.Engine, found))
	}
	return f
}

// makeRoom deletes backups, oldest first, until a write of some bytes leaves the floor and a reserve free.
// It returns how much may be written before the next call.
func (f *floor) makeRoom(size, reserve int64) (room int64) {
	if f == nil {
		return unlimited
	}
	for {
		if room = f.measureRoom(reserve); room >= size {
			return room
		}
		if !f.deleteOldest() {
			return unlimited
		}
	}
}

const unlimited = math.MaxInt64

// measureRoom returns the free space above the floor. Nothing is deleted for a disk that cannot be measured.
func (f *floor) measureRoom(reserve int64) int64 {
	d, isKnown := f.measure(f.fresh.dir)
	if !isKnown {
		return unlimited
	}
	if f.isSiteDisk {
		reserve = max(reserve, d.size/4)
	}
	return d.free - reserve
}

// deleteOldest reports whether there was one left to try.
func (f *floor) deleteOldest() bool {
	evictable := listSpares(f.service, f.fresh, f.neighbours, f.inUse)
	i := slices.IndexFunc(evictable, func(e Entry) bool { return !slices.Contains(f.undeletable, e.Name) })
	if i < 0 {
		return false
	}

	oldest := evictable[i]
	owner := slices.IndexFunc(f.neighbours, func(n neighbour) bool { return n.service.Name == oldest.Service })
	if owner >= 0 && !f.mayTake(f.neighbours[owner]) {
		f.neighbours = slices.Delete(f.neighbours, owner, owner+1)
		return true
	}

	if err := removeBackup(oldest.Dir); err != nil {
		f.pr.Log("warning: cannot delete %s to make room: %v", oldest.Name, err)
		f.undeletable = append(f.undeletable, oldest.Name)
		return true
	}
	f.pr.Log("deleted the backup %s to make room", oldest.Name)
	f.deleted = append(f.deleted, oldest.Name)
	return true
}

// countNewBackup makes room once more, now that the new backup is one of the newest three.
func (f *floor) countNewBackup() {
	if written, err := openFolder(f.fresh.dir); err == nil {
		f.fresh = written
		f.makeRoom(0, 0)
	}
}

// describeDeleted returns lines for the verdict.
func (f *floor) describeDeleted() []string {
	if f == nil || f.deleted == nil {
		return nil
	}

	names := strings.Join(f.deleted, ", ")
	if !f.isSiteDisk {
		return []string{"Deleted early, to make room: " + names + "."}
	}
	return []string{"Deleted early, to keep a quarter of the site's disk free: " + names + "."}
}

// describeShortage returns a line for the verdict if the deletions were not enough.
func (f *floor) describeShortage() []string {
	d, _ := f.measure(f.fresh.dir)
	if f.deleted == nil || !f.isSiteDisk || f.measureRoom(0) >= 0 {
		return nil
	}
	return []string{fmt.Sprintf("Only %s of its %s are free. To free more, lower backups.keep, or move backups.directory to another disk.", human.Size(d.free), human.Size(d.size))}
}

// noteDeleted is for a step that has nothing else to say in the verdict.
func (f *floor) noteDeleted() {
	if lines := f.describeDeleted(); lines != nil {
		f.pr.Note(actions.Notes{actions.NoteVerdict: lines})
	}
}

// listSpares returns all that may give way to a new backup, oldest first, except the backup in the directory inUse.
func listSpares(s fleet.Service, fresh *folder, neighbours []neighbour, inUse string) []Entry {
	spares := listEvictable(s, fresh, exists(fresh.dir))
	for _, n := range neighbours {
		spares = append(spares, n.listEvictable()...)
	}
	sortNewestFirst(spares)
	slices.Reverse(spares)

	used, _ := os.Stat(inUse) // it may be named through a link, or not be fetched yet
	return slices.DeleteFunc(spares, func(e Entry) bool {
		info, err := os.Stat(e.Dir)
		return err != nil || os.SameFile(info, used)
	})
}

func sumSizes(entries []Entry) (size int64) {
	for _, e := range entries {
		size += e.Size()
	}
	return size
}

// noteSpares tells a plan's reader which backups may give way.
func noteSpares(t *services.Findings, service string, names []string) {
	if len(names) > 0 {
		t.Add("backup/spares", actions.Note, service, "if the disk is short of space, makes room by deleting %s, oldest first", human.Few(names, 3))
	}
}

// listEvictable returns the backups beside a new one that may give way, oldest first. The new one replaces
// none of them until it is written.
func listEvictable(s fleet.Service, fresh *folder, isWritten bool) (found []Entry) {
	if s.Backups.Keep.IsAll() || !isHome(s, filepath.Dir(fresh.dir)) {
		return nil
	}

	for _, beforeMigration := range []bool{false, true} {
		like := *fresh
		like.BeforeMigration = beforeMigration
		series, _ := listSeries(&like, nil)

		var written []Entry
		if isWritten && beforeMigration == fresh.BeforeMigration {
			written = series[:1]
		}
		found = append(found, chooseEvictable(written, series[1:], s.Backups.Keep)...)
	}
	sortNewestFirst(found)
	slices.Reverse(found)
	return found
}
