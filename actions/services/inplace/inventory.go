package inplace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// dataItem is a volume or a path of the server that a release may change.
type dataItem struct {
	Source   string `json:"source"`
	Database bool   `json:"database,omitempty"` // a server's files
	Partial  bool   `json:"partial,omitempty"`  // only its SQLite files are copied
}

// inventory is what a change saves, and what it cannot.
type inventory struct {
	items   []dataItem
	unsaved []string
	size    int64 // of the copy
}

func sourcesOf(items []dataItem) (sources []string) {
	for _, it := range items {
		sources = append(sources, it.Source)
	}
	return sources
}

// listData returns the service's data, each path once. What others write to as well must never be put back, so it is not saved.
func (k *dataKeeper) listData(ctx context.Context, now state) (found inventory, _ error) {
	list, err := data.Read(ctx, k.world, k.service)
	if err != nil {
		return found, err
	}
	isOther := func(c *docker.Container) bool {
		return services.IsActive(c) && c.Project != k.plan.Project && c.Labels[fleet.LabelService] != k.service.Name
	}

	var all []dataItem
	for _, source := range list.Sources {
		isDatabase := source.IsServer() || source.Database != "" || now.layoutOf(k.plan.Will.Run).Member(source.Part).Database
		if len(source.Storage()) == 0 { // its files are in its container
			found.unsaved = append(found.unsaved, source.String())
		}

		for _, m := range source.Storage() {
			isLeftOut := k.plan.SkipSave || source.Excepted || source.Unread
			isShared := slices.ContainsFunc(list.FindWriters(source), isOther)
			containsStore := isWithin(k.store.path(), m.Source())
			switch {
			case data.IsScratch(m.Path):
				continue
			case isLeftOut || isShared || containsStore:
				found.unsaved = append(found.unsaved, m.Source())
			default:
				all = append(all, dataItem{Source: m.Source(), Database: isDatabase})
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

func dropNested(all []dataItem) (outer []dataItem) {
	slices.SortStableFunc(all, func(a, b dataItem) int { return strings.Compare(a.Source+"/", b.Source+"/") })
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
func (k *dataKeeper) takeInventory(ctx context.Context, now state) error {
	if k.inventory != nil {
		return nil
	}
	found, err := k.listData(ctx, now)
	if err == nil {
		err = k.store.hold(ctx, sourcesOf(found.items))
	}
	if err == nil && found.items != nil {
		err = k.store.open(ctx, sourcesOf(found.items), func(tools toolContainer) error { return tools.measure(ctx, &found) })
	}

	switch {
	case err == nil:
		k.inventory = &found
	case errors.Is(err, errNoRoom) && !k.plan.isRollback():
		return advice.Errorf("%w; free some space, or make a backup and add %s", err, advice.Flag(withoutSavingArg.Name))
	case errors.Is(err, errNoRoom) && k.plan.Restore != "" && actions.IsAccepted(ctx, findingNoRoom):
		k.savesNothing = true
		return nil
	case errors.Is(err, errNoRoom) && k.plan.Restore != "":
		return offerWithoutCopy(err)
	}
	return err
}

// measureSQLiteScript prints the kilobytes that copy_sqlite copies of each argument.
const measureSQLiteScript = sqliteFunctions + `for d; do
	if [ -d "$d" ]; then
		each_sqlite "$d" | while IFS= read -r f; do du -sk "$d/$f" "$d/$f-wal" 2>/dev/null || true; done
	else du -sk "$d"; fi | { total=0; while read -r size _; do total=$((total + size)); done; echo $total; }
done`

func (tools toolContainer) measure(ctx context.Context, found *inventory) error {
	sizes, err := tools.readSizes(ctx, measureScript, found.items)
	if err != nil || len(sizes) != 1+len(found.items) {
		return fmt.Errorf("cannot measure the data: %w", cmp.Or(err, io.ErrUnexpectedEOF))
	}
	free := sizes[0]
	if err := found.chooseCopies(free, sizes[1:]); err != nil {
		return err
	}

	partial := slices.DeleteFunc(slices.Clone(found.items), func(it dataItem) bool { return !it.Partial })
	if len(partial) == 0 {
		return nil
	}
	if sizes, err = tools.readSizes(ctx, measureSQLiteScript, partial); err != nil {
		return fmt.Errorf("cannot measure the data: %w", err)
	}
	for _, size := range sizes {
		found.size += size
	}
	return checkRoom(free, found.size)
}

func (tools toolContainer) readSizes(ctx context.Context, script string, items []dataItem) (sizes []int64, _ error) {
	var mounts []string
	for _, it := range items {
		mounts = append(mounts, mountOf(it.Source))
	}

	out, err := tools.run(ctx, script, "", mounts...)
	for text := range strings.FieldsSeq(out) {
		kilobytes, _ := strconv.ParseInt(text, 10, 64)
		sizes = append(sizes, kilobytes<<10)
	}
	return sizes, err
}

// lacksRoomFor reports whether a full disk explains a failed copy.
func (tools toolContainer) lacksRoomFor(ctx context.Context, items []dataItem) bool {
	sizes, err := tools.readSizes(ctx, measureScript, items)
	if err != nil || len(sizes) == 0 {
		return false
	}

	var need int64
	for _, size := range sizes[1:] {
		need += size
	}
	return sizes[0] < need+data.Margin(need)
}

var errNoRoom = errors.New("no room to save the databases")

// checkRoom counts a copy twice, for what a restore displaces.
func checkRoom(free, size int64) error {
	if need := 2*size + data.Margin(size); size > 0 && need > free {
		return fmt.Errorf("%w: the server has %s free, and needs %s", errNoRoom, human.Size(free), human.Size(need))
	}
	return nil
}

// chooseCopies chooses what to copy.
func (inv *inventory) chooseCopies(free int64, sizes []int64) error {
	inv.size = 0
	for i, it := range inv.items {
		if it.Database {
			inv.size += sizes[i]
		}
	}
	if err := checkRoom(free, inv.size); err != nil {
		return err
	}

	for i, it := range inv.items {
		switch {
		case it.Database:
			continue
		case sizes[i] > saveLimit, checkRoom(free, inv.size+sizes[i]) != nil:
			inv.items[i].Partial = true
			inv.unsaved = append(inv.unsaved, it.Source)
		default:
			inv.size += sizes[i]
		}
	}
	return nil
}
