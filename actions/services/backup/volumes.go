package backup

import (
	"archive/tar"
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/databases"
	"ringside/backends/docker"
)

const (
	// volumeDir is where a scratch container mounts a source, and so the top directory of its archives.
	volumeDir  = "volume"
	singleFile = volumeDir + "/file"
)

// mounted is a scratch container with a source's files.
type mounted struct {
	*docker.Engine
	id       string
	hasShell bool // and so it runs
}

// access is the option of a mount.
type access string

const (
	readOnly  access = "ro"
	readWrite access = "rw"
)

// withVolume calls use with a container that has only this source. Reading through one of the
// service's would include the volumes that are mounted within, and keep it from being stopped.
func (c copier) withVolume(ctx context.Context, e *docker.Engine, s data.Source, mode access, use func(id string) error) error {
	spec := docker.Idle(s.Image)
	spec.Host.SecurityOpt = []string{"label=disable"} // SELinux may reserve the files for one container

	at := volumeDir
	if s.IsFile {
		at = singleFile
	}
	bind := fmt.Sprintf("%s:/%s:%s", s.Volume+s.Directory, at, mode)
	if s.Volume != "" {
		bind += ",nocopy"
		spec.External = []string{s.Volume}
	}
	spec.Host.Binds = []string{bind}
	return e.WithScratch(ctx, c.scratchName("volume"), spec, use)
}

// withFiles is withVolume with a shell, if any image on the engine has one.
func (s *saver) withFiles(ctx context.Context, it *Item, use func(mounted) error) (err error) {
	on := s.found.On(it.Engine)
	source := it.Source

	var image string
	if needsShell := !s.isAnySize || it.wanted != nil; needsShell { // measuring would only prolong a downtime
		image = findImageWithShell(ctx, on)
	}
	source.Image = cmp.Or(image, source.Image)

	defer func() {
		s.watchdog.Release(err)
		s.watchdog = nil
	}()
	return s.withVolume(ctx, on.Engine, source, readOnly, func(id string) error {
		return use(mounted{on.Engine, id, image != "" && on.Engine.StartScratch(ctx, id) == nil})
	})
}

// findImageWithShell prefers one that has the tools in their usual places, and then the service's own.
// It returns "" if there is none.
func findImageWithShell(ctx context.Context, on services.EngineEstate, tools ...string) (image string) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	for _, c := range slices.Concat(on.LongLived, on.Releases, on.Picture.Containers) {
		if !on.Engine.HasShell(ctx, c.ID) {
			continue
		}
		has := func(file string) bool { _, err := on.Engine.ModeOf(ctx, c.ID, file); return err == nil }
		if !slices.ContainsFunc(tools, func(tool string) bool { return !has("/bin/"+tool) && !has("/usr/bin/"+tool) }) {
			return c.ImageID
		}
		image = cmp.Or(image, c.ImageID)
	}
	return image
}

// companions end the names of the files that belong to an SQLite database.
var companions = append([]string{""}, databases.SQLiteLogs...)

func withCompanions(files []string) (names []string) {
	for _, file := range files {
		for _, ending := range companions {
			names = append(names, file+ending)
		}
	}
	return names
}

// isAmong reports whether a file is one of the paths, lies within one, or is the companion of one.
func isAmong(file string, paths []string) bool {
	return slices.ContainsFunc(paths, func(name string) bool {
		rest, ok := strings.CutPrefix(file, name)
		return ok && (slices.Contains(companions, rest) || rest[0] == '/')
	})
}

func isInVolume(name string) bool { return strings.HasPrefix(path.Clean(name)+"/", volumeDir+"/") }

func withinVolume(name string) string {
	return strings.TrimPrefix(strings.TrimPrefix(name, volumeDir), "/")
}

func addToArchive(archive *tar.Writer, file *tar.Header, content io.Reader) error {
	if err := archive.WriteHeader(file); err != nil {
		return err
	}
	_, err := io.Copy(archive, content)
	return err
}
