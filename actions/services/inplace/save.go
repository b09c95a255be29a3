package inplace

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/databases"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// saveLimit is the size up to which files are copied while users wait. Databases are copied at any size.
const saveLimit = 1 << 30

// item is a volume or a path of the server that a release may change.
type item struct {
	Source   string `json:"source"`
	Database bool   `json:"database,omitempty"` // a server's files
	Partial  bool   `json:"partial,omitempty"`  // only its SQLite files are copied
}

// inventory is what a change saves, and what it cannot.
type inventory struct {
	items   []item
	unsaved []string
	size    int64 // of the copy
}

func (l *planner) planWithoutSaving() {
	l.p.SkipSave = l.args[withoutSavingArg.Name] == "true"
	if l.p.SkipSave && l.p.movesUsers() {
		l.Add("in-place/unsaved", actions.Warn, l.s.Name, "its data is not copied first, so only a backup can undo what the release does to it")
	}
}

func sourcesOf(items []item) (sources []string) {
	for _, it := range items {
		sources = append(sources, it.Source)
	}
	return sources
}

// listData returns the service's data, each path once. What others write to as well must never be put back, so it is not saved.
func (r *run) listData(ctx context.Context, now state) (found inventory, _ error) {
	list, err := data.Read(ctx, r.world, r.s)
	if err != nil {
		return found, err
	}
	isOther := func(c *docker.Container) bool {
		return services.IsActive(c) && c.Project != r.Project && c.Labels[fleet.LabelService] != r.s.Name
	}

	var all []item
	for _, source := range list.Sources {
		isDatabase := source.IsServer() || source.Database != "" || now.layoutOf(r.Will.Run).Member(source.Part).Database
		if len(source.Storage()) == 0 { // its files are in its container
			found.unsaved = append(found.unsaved, source.String())
		}

		for _, m := range source.Storage() {
			switch {
			case data.IsScratch(m.Path):
			case r.SkipSave, source.Excepted, source.Unread, slices.ContainsFunc(list.FindWriters(source), isOther), isWithin(r.store.path(), m.Source()):
				found.unsaved = append(found.unsaved, m.Source())
			default:
				all = append(all, item{Source: m.Source(), Database: isDatabase})
			}
		}
	}
	found.items = dropNested(all)

	outside, err := list.ReadOutside(ctx)
	for _, database := range outside {
		found.unsaved = append(found.unsaved, "the database in "+database.Variable)
	}
	return found, err
}

func dropNested(all []item) (outer []item) {
	slices.SortFunc(all, func(a, b item) int { return strings.Compare(a.Source+"/", b.Source+"/") })
	for _, it := range all {
		if last := len(outer) - 1; last >= 0 && isWithin(it.Source, outer[last].Source) {
			outer[last].Database = outer[last].Database || it.Database
		} else {
			outer = append(outer, it)
		}
	}
	return outer
}

// measureScript prints the free kilobytes, and those of each argument. What takes long to count is large.
const measureScript = `df -Pk . | { read -r _; read -r _ _ _ free _; echo "$free"; }
for d; do size=$(timeout 20 du -sk "$d" 2>/dev/null) || true; size=${size%%[!0-9]*}; echo "${size:-$((2 << 20))}"; done`

// takeInventory runs while the site is still open.
func (r *run) takeInventory(ctx context.Context, now state) error {
	if r.inventory != nil {
		return nil
	}
	found, err := r.listData(ctx, now)
	if err == nil {
		err = r.store.hold(ctx, sourcesOf(found.items))
	}
	if err == nil && found.items != nil {
		err = r.store.open(ctx, sourcesOf(found.items), func(w workshop) error { return w.measure(ctx, &found) })
	}

	switch {
	case err == nil:
		r.inventory = &found
	case errors.Is(err, errNoRoom) && !r.isRollback():
		return advice.Errorf("%w; free some space, or make a backup and add %s", err, advice.Flag(withoutSavingArg.Name))
	case errors.Is(err, errNoRoom) && r.Restore != "":
		return fmt.Errorf("%w; free some space, or leave out --with-data and restore a backup", err)
	}
	return err
}

// measureSQLiteScript prints the kilobytes that copy_sqlite copies of each argument.
const measureSQLiteScript = sqliteFunctions + `for d; do
	if [ -d "$d" ]; then
		each_sqlite "$d" | while IFS= read -r f; do du -sk "$d/$f" "$d/$f-wal" 2>/dev/null || true; done
	else du -sk "$d"; fi | { total=0; while read -r size _; do total=$((total + size)); done; echo $total; }
done`

func (w workshop) measure(ctx context.Context, found *inventory) error {
	sizes, err := w.readSizes(ctx, measureScript, found.items)
	if err != nil || len(sizes) != 1+len(found.items) {
		return fmt.Errorf("cannot measure the data: %w", cmp.Or(err, io.ErrUnexpectedEOF))
	}
	free := sizes[0]
	if err := found.fit(free, sizes[1:]); err != nil {
		return err
	}

	partial := slices.DeleteFunc(slices.Clone(found.items), func(it item) bool { return !it.Partial })
	if len(partial) == 0 {
		return nil
	}
	if sizes, err = w.readSizes(ctx, measureSQLiteScript, partial); err != nil {
		return fmt.Errorf("cannot measure the data: %w", err)
	}
	for _, size := range sizes {
		found.size += size
	}
	return checkRoom(free, found.size)
}

func (w workshop) readSizes(ctx context.Context, script string, items []item) (sizes []int64, _ error) {
	var mounts []string
	for _, it := range items {
		mounts = append(mounts, mountOf(it.Source))
	}

	out, err := w.run(ctx, script, "", mounts...)
	for text := range strings.FieldsSeq(out) {
		kilobytes, _ := strconv.ParseInt(text, 10, 64)
		sizes = append(sizes, kilobytes<<10)
	}
	return sizes, err
}

var errNoRoom = errors.New("no room to save the databases")

// checkRoom counts a copy twice, for what a restore displaces.
func checkRoom(free, size int64) error {
	if need := 2*size + data.Margin(size); size > 0 && need > free {
		return fmt.Errorf("%w: the server has %s free, and needs %s", errNoRoom, human.Size(free), human.Size(need))
	}
	return nil
}

// fit chooses what to copy.
func (v *inventory) fit(free int64, sizes []int64) error {
	v.size = 0
	for i, it := range v.items {
		if it.Database {
			v.size += sizes[i]
		}
	}
	if err := checkRoom(free, v.size); err != nil {
		return err
	}

	for i, it := range v.items {
		switch {
		case it.Database:
		case sizes[i] > saveLimit, checkRoom(free, v.size+sizes[i]) != nil:
			v.items[i].Partial = true
			v.unsaved = append(v.unsaved, it.Source)
		default:
			v.size += sizes[i]
		}
	}
	return nil
}

func describeItems(items []item) (args []string) {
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
	rm -rf "$part"; mkdir -p "$part"; printf %s "$2" >"$part/index.json"; shift 2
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

func (w workshop) copyAside(ctx context.Context, name string, items []item) error {
	index, _ := json.Marshal(items)
	_, err := w.run(ctx, copyScript, "", append([]string{name, string(index)}, describeItems(items)...)...)
	return err
}

// save copies the data of a closed service. The databases that still run are paused meanwhile, so that their
// copies are as after a power cut, which they are made to survive.
func (r *run) save(ctx context.Context, pr actions.Progress, now state) (name string, _ error) {
	if err := cmp.Or(r.unpause(ctx, now), r.takeInventory(ctx, now)); err != nil {
		return "", err
	}

	items := slices.Clone(r.inventory.items)
	for _, c := range findUsers(now, items) {
		if !r.flushMemory(ctx, c) {
			pr.Log("%s has its data in memory, so a rollback does not restore that data", c.Service)
			items = slices.DeleteFunc(items, func(it item) bool {
				return slices.ContainsFunc(c.Storage, func(m docker.Storage) bool { return m.Source() == it.Source })
			})
		}
	}
	if len(items) == 0 {
		return "", nil
	}

	name = actions.NewID(time.Now())
	return name, r.store.open(ctx, sourcesOf(items), func(w workshop) error {
		return r.whilePaused(ctx, pr, findUsers(now, items), func() error { return w.copyAside(ctx, "saved/"+name, items) })
	})
}

// whilePaused fails if a pause has ended before do.
func (r *run) whilePaused(ctx context.Context, pr actions.Progress, users []*docker.Container, do func() error) (err error) {
	var ids []string
	for _, c := range users {
		ids = append(ids, c.ID)
	}
	if ids == nil {
		return do()
	}

	watchdog, err := r.engine.StartWatchdog(ctx, docker.EndPause, ids...)
	if err != nil {
		pr.Log("if this run is killed now, its databases stay paused: %v", err)
	}
	defer func() {
		var stillPaused error
		for _, id := range ids {
			stillPaused = errors.Join(stillPaused, r.wake(ctx, id))
		}
		watchdog.Release(stillPaused)
		err = errors.Join(err, stillPaused)
	}()

	for _, id := range ids {
		if err := r.engine.Pause(ctx, id); err != nil {
			return err
		}
	}
	if err := do(); err != nil {
		return err
	}
	return r.engine.CheckPaused(ctx, ids...)
}

// findUsers returns the running containers that mount some of the items.
func findUsers(now state, items []item) []*docker.Container {
	isSaved := func(m docker.Storage) bool { return isWithin(m.Source(), sourcesOf(items)...) }
	return slices.DeleteFunc(slices.Clone(now.members), func(c *docker.Container) bool {
		return !services.IsActive(c) || !slices.ContainsFunc(c.Storage, isSaved)
	})
}

// flushMemory reports whether a server's files have all its data, after asking Redis to write them.
func (r *run) flushMemory(ctx context.Context, c *docker.Container) bool {
	return sharing.ServerIn(c) != "Redis" || dump.FlushRedis(ctx, r.engine, c.ID) == nil
}

// wake unpauses a container, also in a cancelled run. A busy engine can take a minute, and an earlier request may win.
func (r *run) wake(ctx context.Context, id string) error {
	const limit = 3 * time.Minute
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()

	err := r.engine.Unpause(ctx, id)
	if err != nil {
		if c, unread := r.engine.Get(ctx, id); unread == nil && c.State != docker.Paused {
			return nil
		}
	}
	return err
}

// unpause ends what a run that was killed while saving has left.
func (r *run) unpause(ctx context.Context, now state) (err error) {
	for _, c := range now.members {
		if c.State == docker.Paused {
			err = errors.Join(err, r.wake(ctx, c.ID))
		}
	}
	return err
}

// restore puts saved data back into a closed service, and keeps what it displaces: timers write too.
func (r *run) restore(ctx context.Context, pr actions.Progress, name string) error {
	var items []item
	err := r.store.open(ctx, nil, func(w workshop) error { return w.load(ctx, "saved/"+name+"/index.json", &items) })
	if err != nil {
		return err
	}
	now, err := r.read(ctx)
	if err != nil {
		return err
	}
	if err := r.stop(ctx, findUsers(now, items)); err != nil {
		return err
	}

	return r.store.open(ctx, sourcesOf(items), func(w workshop) error {
		if now.Change.Restoring != name {
			displaced := "displaced/" + actions.NewID(time.Now())
			if err := w.copyAside(ctx, displaced, items); err != nil {
				return err
			}
			pr.Log("the replaced data is kept in %s", w.path(displaced))
			if err := r.amend(ctx, func(c *record.Change) { c.Restoring = name }); err != nil {
				return err
			}
		}

		if _, err := w.run(ctx, restoreScript, "", append([]string{"saved/" + name}, describeItems(items)...)...); err != nil {
			return err
		}
		return r.amend(ctx, func(c *record.Change) { c.Restoring = "" })
	})
}
