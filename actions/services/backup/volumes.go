package backup

import (
	"archive/tar"
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"slices"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
)

// volumeDir is where a scratch container mounts a volume, and so the top directory of its archive.
const volumeDir = "volume"

// withVolume calls use with a container that has only this volume. Reading through one of the
// service's would include the volumes that are mounted within, and keep it from being stopped.
func (c copier) withVolume(ctx context.Context, e *docker.Engine, s Source, use func(id string) error) error {
	spec := docker.Idle(s.Image)
	spec.Host.Binds = []string{s.Volume + ":/" + volumeDir + ":nocopy"}
	spec.External = []string{s.Volume}
	return e.WithScratch(ctx, c.scratchName("volume"), spec, use)
}

// companions end the names of the files that belong to an SQLite database.
var companions = []string{"", "-wal", "-shm", "-journal"}

func (it Item) omittedFiles() (names []string) {
	for _, database := range it.Without {
		for _, ending := range companions {
			names = append(names, database+ending)
		}
	}
	return names
}

func (c copier) saveVolume(ctx context.Context, e *docker.Engine, d *draft, it *Item) error {
	it.Files = []string{c.fileName(it.Source, it.Volume+".tar")}
	return c.withVolume(ctx, e, it.Source, func(id string) error {
		return d.write(it.Files[0], func(w io.Writer) error {
			archive, peeker := tar.NewWriter(w), bufio.NewReaderSize(nil, 64<<10)
			err := e.Download(ctx, id, "/"+volumeDir, func(file *tar.Header, content io.Reader) error {
				peeker.Reset(content)
				return it.addFile(archive, file, peeker)
			})
			return cmp.Or(err, archive.Close())
		})
	})
}

// addFile adds a file to the volume's archive, unless it is part of a database in use.
func (it *Item) addFile(archive *tar.Writer, file *tar.Header, content *bufio.Reader) error {
	head, _ := content.Peek(20) // a shorter file is no database
	switch kind := docker.DatabaseOfFile(file.Name, head); {
	case !it.inUse:
	case kind == "SQLite", kind == "Bolt", path.Base(file.Name) == "dump.rdb":
		it.Without = append(it.Without, file.Name)
		return nil
	case kind != "":
		return fmt.Errorf("it holds a %s database, which cannot be copied while %s runs; stop that for the backup", kind, it.Part)
	case slices.Contains(it.omittedFiles(), file.Name):
		return nil
	}

	if err := archive.WriteHeader(file); err != nil {
		return err
	}
	_, err := content.WriteTo(archive)
	return err
}

// emptyScript empties the volume, except for the files in its arguments.
const emptyScript = `empty() {
	dir=$1; shift
	for file in "$dir"/* "$dir"/.[!.]* "$dir"/..?*; do
		for kept; do
			case /$kept in
			"$file") continue 2 ;;
			"$file"/*) [ -L "$file" ] || (empty "$file" "$@"); continue 2 ;;
			esac
		done
		rm -rf "$file"
	done
}
if [ $# -eq 0 ] && find /volume -mindepth 1 -delete 2>/dev/null; then :; else empty /volume "$@"; fi`

func (c copier) loadVolume(ctx context.Context, pr actions.Progress, e *docker.Engine, from *folder, it Item, to Source) error {
	return c.withVolume(ctx, e, to, func(id string) error {
		if err := e.StartScratch(ctx, id); err != nil {
			return err
		}
		if err := dump.RunScript(ctx, e, id, emptyScript, nil, io.Discard, it.omittedFiles()...); err != nil {
			return err
		}
		return from.read(it.Files[0], pr, func(r io.Reader) error { return e.Upload(ctx, id, "/", r) })
	})
}

func (c copier) verifyVolume(ctx context.Context, pr actions.Progress, e *docker.Engine, from *folder, it Item) error {
	return e.WithScratch(ctx, c.scratchName("verify"), docker.Idle(it.Image), func(id string) error {
		return from.read(it.Files[0], pr, func(r io.Reader) error { return e.Upload(ctx, id, "/", r) })
	})
}
