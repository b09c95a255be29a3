package inplace

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/docker"
)

// A deploy sets disk space aside, and a way back frees it if the disk is full. There are two reserves, since
// the disks may differ:
//
//   - A volume, for the engine's containers and records. It can be removed without starting a container.
//   - A file in the store, for the previous release's files. It is freed only after the site has stopped, so
//     that a release which fills the disk cannot take it.
const (
	reserveSize = 16 << 20 // the store's is larger by those files
	startSize   = 1 << 20  // the least that the engine needs for a release's containers
)

func reserveVolume(service string) string { return "ringside-reserve-" + service }

// DeleteReserve removes the volume in which the deploys of a service have set space aside, if there is one.
func DeleteReserve(ctx context.Context, e *docker.Engine, service string) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	if err := e.RemoveVolume(ctx, reserveVolume(service)); !docker.IsNotFound(err) {
		return err
	}
	return nil
}

// growScript makes the file $1 at least $2 bytes large, or leaves it as it was. Zeros would take no space on a
// disk that compresses. Unlike BusyBox's head, cat says why a write has failed.
const growScript = `had=$(stat -c %s "$1" 2>/dev/null) || had=0
if [ "$had" -lt "$2" ]; then
	trap '[ "$had" -gt 0 ] && dd if=/dev/null of="$1" bs=1 seek="$had" 2>/dev/null || rm -f "$1"' EXIT
	head -c $(($2 - had)) /dev/urandom | cat >>"$1"
	[ "$(stat -c %s "$1")" -ge "$2" ]
	trap - EXIT
fi`

// spendScript removes the store's reserve if the disk has less free than that.
const spendScript = `if [ -e reserve ]; then
	free=$(df -Pk . | { read -r _; read -r _ _ _ free _; echo "$free"; })
	[ "$free" -ge $(($(stat -c %s reserve) / 1024)) ] || rm reserve
fi`

// sizeScript prints the size of each file of the release $1 that its input names.
const sizeScript = `while IFS= read -r f; do
	[ ! -f "$1/files$f" ] || printf '%s\000' "$1/files$f"
done | xargs -0 -r stat -c %s`

func (tools toolContainer) grow(ctx context.Context, file string, size int64) error {
	_, err := tools.run(ctx, growScript, "", file, strconv.FormatInt(size, 10))
	return err
}

func (tools toolContainer) spendReserve(ctx context.Context) error {
	_, err := tools.run(ctx, spendScript, "")
	return err
}

// measureShipment returns the space that it takes to ship a release over the files of another manifest.
func (tools toolContainer) measureShipment(ctx context.Context, over, release string) (size int64, _ error) {
	const block = 4 << 10

	var s shipment
	err := errors.Join(tools.loadIfAny(ctx, over, &s.sent), tools.loadIfAny(ctx, release+"/manifest.json", &s.wanted))
	changed := s.listChanged()
	if err != nil || len(changed) == 0 {
		return 0, err
	}

	out, err := tools.run(ctx, sizeScript, strings.Join(changed, "\n")+"\n", release)
	for text := range strings.FieldsSeq(out) {
		bytes, _ := strconv.ParseInt(text, 10, 64)
		size += bytes
	}
	for _, m := range []manifest{s.sent, s.wanted} { // shipped.json is written twice
		for name, entry := range m {
			size += int64(2 * (len(name) + len(entry)))
		}
	}
	return size + block*int64(len(changed)+2), err
}

func (tools toolContainer) loadIfAny(ctx context.Context, name string, into any) error {
	if err := tools.load(ctx, name, into); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// reserveWayBack sets aside the space for going back from a coming release to the live one.
func (st *store) reserveWayBack(ctx context.Context, coming, live string) error {
	volume := reserveVolume(st.service.Name)
	limited, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	if err := st.engine.AddRecord(limited, docker.Record{Volume: volume, Text: "reserve"}); err != nil { // Ringside never prunes a record
		return st.adviseOnFullDisk(err, engineDirectory)
	}

	return st.open(ctx, []string{volume}, func(tools toolContainer) error {
		if err := tools.grow(ctx, mountOf(volume)+"/reserve", reserveSize); err != nil {
			return st.adviseOnFullDisk(err, engineDirectory)
		}
		size, err := tools.measureShipment(ctx, coming+"/manifest.json", live)
		if err == nil {
			err = tools.grow(ctx, "reserve", reserveSize+size)
		}
		return st.adviseOnFullDisk(err, st.describeNeed(reserveSize+size))
	})
}

// checkRoomToReturn proves that a rollback has the space for a release's containers and files. Its deploy may
// have set none aside.
func (st *store) checkRoomToReturn(ctx context.Context, release string) error {
	return st.open(ctx, nil, func(tools toolContainer) error {
		if _, err := tools.run(ctx, growScript+`; rm "$1"`, "", "/ringside-trial", strconv.Itoa(startSize)); err != nil {
			return st.adviseOnFullDisk(err, engineDirectory)
		}
		size, err := tools.measureShipment(ctx, "shipped.json", release)
		if err == nil {
			err = tools.grow(ctx, "reserve", size)
		}
		return st.adviseOnFullDisk(err, st.describeNeed(size))
	})
}

// spendEngineReserve comes first on every way back, since even the record needs space. Its failure stops nothing.
func (srv server) spendEngineReserve(ctx context.Context, pr actions.Progress) {
	limited, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	if room, _ := srv.engine.ReadImageRoom(limited); room.IsKnown && room.Free >= reserveSize {
		return
	}

	err := DeleteReserve(ctx, srv.engine, srv.service.Name)
	if docker.IsConflict(err) { // the tool container of a killed deploy mounts it
		_ = srv.engine.RemoveScratch(ctx, srv.toolContainerName())
		err = DeleteReserve(ctx, srv.engine, srv.service.Name)
	}
	if err != nil {
		pr.Log("warning: cannot free the disk space that was set aside for a rollback: %v", err)
	}
}

const engineDirectory = "Docker's data directory (`docker info` names it)"

func (st *store) describeNeed(size int64) string {
	return fmt.Sprintf("%s (at least %s)", path.Dir(st.directory), human.Size(size))
}

// fullDiskError says where to free space.
type fullDiskError struct {
	engine, place string
	cause         error
}

func (e fullDiskError) Error() string {
	return fmt.Sprintf("a disk of %s is full (%v). Free some space in %s, and try again", e.engine, e.cause, e.place)
}

func (e fullDiskError) Unwrap() error { return e.cause }

// adviseOnFullDisk leaves any other error as it is, and one that already names its place.
func (srv server) adviseOnFullDisk(err error, place string) error {
	if err == nil || errors.As(err, new(fullDiskError)) {
		return err
	}
	text := strings.ToLower(err.Error())
	if !strings.Contains(text, "no space left") && !strings.Contains(text, "quota exceeded") {
		return err
	}
	return fullDiskError{engine: srv.service.Engines[0], place: place, cause: err}
}
