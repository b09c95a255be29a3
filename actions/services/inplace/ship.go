package inplace

import (
	"context"
	"maps"
	"slices"
	"time"

	"ringside/actions"
)

// shipper gives the project's directory the files of a stored release.
type shipper struct {
	*server
	store    *store
	replaced string // the release that was live before the run
}

// placeFiles gives the project's directory a release's files, and empties its disposable volumes.
func (sh shipper) placeFiles(ctx context.Context, pr actions.Progress, now state, to *storedRelease) error {
	if now.isGoingBack() {
		sh.spendEngineReserve(ctx, pr) // the disk may have filled up since the way back began
	}
	missing, err := sh.engine.LacksVolumes(ctx, to.Layout.Emptied...)
	if err != nil {
		return err
	}
	emptied := slices.DeleteFunc(slices.Clone(to.Layout.Emptied), func(name string) bool { return slices.Contains(missing, name) })
	copies := sh.findCopies(now, to)

	return sh.store.open(ctx, slices.AppendSeq(slices.Clone(emptied), maps.Keys(copies)), func(tools toolContainer) error {
		if now.isGoingBack() {
			if err := tools.spendReserve(ctx); err != nil {
				return err
			}
		}
		for _, volume := range emptied {
			if _, err := tools.run(ctx, `rm -rf "$1"/* "$1"/.[!.]* "$1"/..?*`, "", mountOf(volume)); err != nil {
				return err
			}
		}
		if err := tools.moveCopies(ctx, copies, to.Run, now); err != nil {
			return err
		}
		return tools.ship(ctx, pr, to)
	})
}

// findCopies returns the directories that take the place of blue-green's copies, by volume.
func (sh shipper) findCopies(now state, to *storedRelease) map[string]string {
	copies := map[string]string{}
	for _, m := range to.Layout.Members {
		c := now.predecessorOf(sh.service, m.Name, sh.replaced)
		if c == nil || !isOfBlueGreen(c) {
			continue
		}
		for _, wanted := range to.doc.Storage(m.Name) {
			isProjectData := wanted.Written && isWithin(wanted.OnHost, sh.store.directory)
			for _, had := range c.Storage {
				if isProjectData && had.Unnamed && had.Path == wanted.Path {
					copies[had.Volume] = wanted.OnHost
				}
			}
		}
	}
	return copies
}

// moveScript copies a volume into a directory, and then the release's files over those of the one before.
const moveScript = `mkdir -p "$host$2"; cp -a "$1/." "$host$2"
[ ! -d "$3/files$2" ] || cp -a "$3/files$2/." "$host$2"
chown "$(stat -c %u:%g "$1")" "$host$2"; chmod "$(stat -c %a "$1")" "$host$2"`

// asideScript keeps what an earlier attempt has left in such a directory.
const asideScript = `[ ! -e "$host$1" ] || { mkdir -p "displaced/$2"; mv "$host$1" "displaced/$2/$3"; }`

func (tools toolContainer) moveCopies(ctx context.Context, copies map[string]string, release string, now state) error {
	var inUse []string
	for _, c := range slices.Concat(now.members, now.colours) {
		for _, m := range c.Storage {
			inUse = append(inUse, m.Source())
		}
	}

	name := actions.NewID(time.Now())
	for _, dir := range copies {
		if slices.ContainsFunc(inUse, func(source string) bool { return isWithin(source, dir) || isWithin(dir, source) }) {
			continue
		}
		if _, err := tools.run(ctx, asideScript, "", dir, name, keyOf(dir)); err != nil {
			return err
		}
	}
	for _, volume := range slices.Sorted(maps.Keys(copies)) {
		if _, err := tools.run(ctx, moveScript, "", mountOf(volume), copies[volume], release); err != nil {
			return err
		}
	}
	return nil
}
