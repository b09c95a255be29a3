package inplace

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/databases"
	"ringside/backends/base/human"
	"ringside/backends/base/network"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// saveLimit is the size up to which files are copied while users wait. Databases are copied at any size.
const saveLimit = 1 << 30

// dataKeeper copies a service's data aside before a release, and puts it back.
type dataKeeper struct {
	*server
	plan    *params
	store   *store
	journal journal

	inventory    *inventory // nil until it is taken
	savesNothing bool       // there is no room, and the user wants the restore anyway
}

func (p *planner) planWithoutSaving() {
	p.plan.SkipSave = p.args[withoutSavingArg.Name] == "true"
	if p.plan.SkipSave && p.plan.movesUsers() {
		p.Add("in-place/unsaved", actions.Warn, p.service.Name, "its data is not copied first, so only a backup can undo what the release does to it")
	}
}

func describeItems(items []dataItem) (args []string) {
	for _, it := range items {
		args = append(args, keyOf(it.Source), strconv.FormatBool(it.Partial))
	}
	return args
}

const sqliteFunctions = databases.FindSQLite + `each_sqlite() { (cd "$1"; find_sqlite . -maxdepth 4); }
copy_sqlite() {
	each_sqlite "$1" | while IFS= read -r f; do
		mkdir -p "$2/${f%/*}"
		for end in '' -wal -shm -journal; do
			rm -f "$2/$f$end"
			[ ! -e "$1/$f$end" ] || cp -a "$1/$f$end" "$2/$f$end"
		done
	done
}
`

// copyScript makes the directory $1, whole or not at all, with the index $2. One that exists stays.
const copyScript = sqliteFunctions + `name=$1 part=${1%/*}/.part
if [ ! -e "$name" ]; then
	trap 'rm -rf "$part"' EXIT
	rm -rf "$part"; mkdir -p "$part"; printf %s "$2" | cat >"$part/index.json"; shift 2
	while [ $# -gt 0 ]; do
		if $2 && [ -d "/ringside-data/$1" ]; then mkdir "$part/$1"; copy_sqlite "/ringside-data/$1" "$part/$1"
		else cp -a "/ringside-data/$1" "$part/$1"; fi
		shift 2
	done
	sync -f "$part"
	mv "$part" "$name"
fi`

// restoreScript empties each directory first: a log that is left over would replay the migration.
const restoreScript = sqliteFunctions + `name=$1; shift
while [ $# -gt 0 ]; do
	from=$name/$1 to=/ringside-data/$1
	[ -e "$from" ]
	if [ -f "$from" ]; then cat "$from" >"$to"
	elif $2; then copy_sqlite "$from" "$to"
	elif [ -d "$from" ]; then
		rm -rf "$to"/* "$to"/.[!.]* "$to"/..?*
		cp -a "$from/." "$to"
		chown "$(stat -c %u:%g "$from")" "$to"; chmod "$(stat -c %a "$from")" "$to"
	fi
	shift 2
done`

func (tools toolContainer) copyAside(ctx context.Context, name string, items []dataItem) error {
	index, _ := json.Marshal(items)
	_, err := tools.run(ctx, copyScript, "", append([]string{name, string(index)}, describeItems(items)...)...)
	return err
}

// save copies the data of a closed service. The databases that still run are paused meanwhile, so that their
// copies are as after a power cut, which they are made to survive.
func (k *dataKeeper) save(ctx context.Context, pr actions.Progress, now state) (name string, _ error) {
	if err := k.unpauseAll(ctx, now); err != nil {
		return "", err
	}
	if err := k.takeInventory(ctx, now); err != nil {
		return "", err
	}

	items := slices.Clone(k.inventory.items)
	for _, c := range findMounters(now, items) {
		if !k.flushMemory(ctx, c) {
			if network.WasLost(ctx) {
				return "", fmt.Errorf("cannot ask %s to write its data", c.Service)
			}
			pr.Log("%s has its data in memory, so a rollback does not restore that data", c.Service)
			items = slices.DeleteFunc(items, func(it dataItem) bool {
				return slices.ContainsFunc(c.Storage, func(m docker.Storage) bool { return m.Source() == it.Source })
			})
		}
	}
	if len(items) == 0 {
		return "", nil
	}

	name = actions.NewID(time.Now())
	return name, k.store.open(ctx, sourcesOf(items), func(tools toolContainer) error {
		return k.whilePaused(ctx, pr, findMounters(now, items), func() error { return tools.copyAside(ctx, "saved/"+name, items) })
	})
}

// findMounters returns the running containers that mount some of the items.
func findMounters(now state, items []dataItem) []*docker.Container {
	isSaved := func(m docker.Storage) bool { return isWithin(m.Source(), sourcesOf(items)...) }
	return slices.DeleteFunc(slices.Clone(now.members), func(c *docker.Container) bool {
		return !services.IsActive(c) || !slices.ContainsFunc(c.Storage, isSaved)
	})
}

// flushMemory reports whether a server's files have all its data, after asking Redis to write them.
func (k *dataKeeper) flushMemory(ctx context.Context, c *docker.Container) bool {
	return sharing.ServerIn(c) != "Redis" || dump.FlushRedis(ctx, k.engine, c.ID) == nil
}

// restore puts saved data back into a closed service, and keeps what it displaces: timers write too.
func (k *dataKeeper) restore(ctx context.Context, pr actions.Progress, name string) error {
	var items []dataItem
	err := k.store.open(ctx, nil, func(tools toolContainer) error { return tools.load(ctx, "saved/"+name+"/index.json", &items) })
	if err != nil {
		return err
	}
	now, err := k.read(ctx)
	if err != nil {
		return err
	}
	if err := k.stopContainers(ctx, findMounters(now, items)); err != nil {
		return err
	}

	return k.store.open(ctx, sourcesOf(items), func(tools toolContainer) error {
		if now.Change.Restoring != name {
			if err := k.keepDisplaced(ctx, pr, tools, items, k.mayDiscard(now, name)); err != nil {
				return err
			}
			if err := k.journal.amend(ctx, func(c *record.Change) { c.Restoring = name }); err != nil {
				return err
			}
		}

		if _, err := tools.run(ctx, restoreScript, "", append([]string{"saved/" + name}, describeItems(items)...)...); err != nil {
			return err
		}
		return k.journal.amend(ctx, func(c *record.Change) { c.Restoring = "" })
	})
}

// findingNoRoom is a warning that only a step can be sure of.
const findingNoRoom = "data/no-room"

// errNoRoomToKeep means that a restore has changed nothing.
var errNoRoomToKeep = errors.New("the server has no room for a copy of the data that the restore replaces")

// mayDiscard reports whether a restore goes on unasked without a copy of what it replaces. Only the failed release
// must have written to that, and it must be a copy itself, or given up by "restore_data: always".
func (k *dataKeeper) mayDiscard(now state, saved string) bool {
	c := now.Change
	hasNoOtherWriter := c.MayRestore() && c.Saved == saved && now.findOtherWriter(k.service) == ""
	isCopy := c.Restoring != "" || (k.plan.Restore != "" && c.Phase == record.Returning)
	return hasNoOtherWriter && (isCopy || k.service.RestoreData == fleet.RestoreAlways)
}

// keepDisplaced copies what a restore replaces. A migration may have filled the disk.
func (k *dataKeeper) keepDisplaced(ctx context.Context, pr actions.Progress, tools toolContainer, items []dataItem, mayDiscard bool) error {
	displaced := "displaced/" + actions.NewID(time.Now())
	err := tools.copyAside(ctx, displaced, items)
	switch {
	case err == nil:
		pr.Log("the replaced data is kept in %s", tools.path(displaced))
		return nil
	case !tools.lacksRoomFor(ctx, items):
		return err
	case !mayDiscard && !actions.IsAccepted(ctx, findingNoRoom):
		return offerWithoutCopy(errNoRoomToKeep)
	}
	pr.Log("warning: the replaced data is not kept, because the server has no room for a copy")
	return nil
}

func offerWithoutCopy(err error) error {
	return fmt.Errorf("%w; free some space, or, to lose the current data for good, add %s to --accept", err, findingNoRoom)
}

func (k *dataKeeper) saveData(ctx context.Context, pr actions.Progress) error {
	if k.plan.Ends || k.savesNothing {
		return k.journal.recordPhase(ctx, record.Saved)
	}
	if k.plan.Was.Run == "" && k.plan.Stops == nil {
		return k.skipSaving(ctx)
	}

	now, err := k.read(ctx)
	if err != nil {
		return err
	}

	name, err := k.save(ctx, pr, now)
	if err != nil && k.plan.isUrgent() && !network.WasLost(ctx) {
		pr.Log("warning: the data is not saved, which does not stop a rollback: %v", err)
		return k.journal.recordPhase(ctx, record.Saved)
	} else if err != nil {
		return err
	}

	unsaved := slices.Compact(slices.Sorted(slices.Values(k.inventory.unsaved)))
	if unsaved != nil {
		pr.Note(actions.Notes{actions.NoteVerdict: {"Not saved before the release: " + human.Few(unsaved, 4) + "."}})
	}
	return k.journal.amend(ctx, func(c *record.Change) {
		c.Phase = record.Saved
		if c.Saved == "" {
			c.Saved = name
			c.Unsaved = unsaved
			c.Private = true
		}
	})
}

// skipSaving is for a first release: without containers, its data cannot be listed.
func (k *dataKeeper) skipSaving(ctx context.Context) error {
	inherits, err := k.mayInheritData(ctx)
	if err != nil {
		return err
	}
	return k.journal.amend(ctx, func(c *record.Change) {
		c.Phase = record.Saved
		if inherits {
			c.Unsaved = []string{"data left by an earlier installation"}
		}
	})
}

// mayInheritData reports whether a first release starts on data that a removed service or Compose has left.
func (k *dataKeeper) mayInheritData(ctx context.Context) (bool, error) {
	now, release, err := k.store.loadRelease(ctx, k.plan.Will.Run)
	if err != nil {
		return false, err
	}
	isFirstAttempt := now.Change.Attempt == 0
	if !isFirstAttempt {
		return slices.ContainsFunc(now.Outcomes, func(o record.Outcome) bool { return o.Trial == record.Watch && !o.Failed }), nil
	}

	var names []string
	for _, volume := range release.doc.Volumes {
		names = append(names, volume.Text("name"))
	}
	missing, err := k.engine.LacksVolumes(ctx, names...)
	return len(missing) < len(names), err
}

// keepUnmigratedCopy saves the data from before the last change's jobs from being pruned with this one. It returns its path, or "".
func (k *dataKeeper) keepUnmigratedCopy(ctx context.Context, pr actions.Progress, last record.Change) (string, error) {
	const script = `[ ! -e "saved/$1" ] || { mkdir -p displaced; rm -rf "displaced/$1"; cp -al "saved/$1" displaced/; }`
	if last.Migrated == nil || last.Saved == "" || k.plan.isRollback() {
		return "", nil
	}

	kept := k.store.path("displaced", last.Saved)
	pr.Note(actions.Notes{actions.NoteVerdict: {"The data from before the job of run " + last.Run + " stays in " + kept + "."}})
	return kept, k.store.open(ctx, nil, func(tools toolContainer) error {
		_, err := tools.run(ctx, script, "", last.Saved)
		return err
	})
}
