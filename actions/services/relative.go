package services

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
)

// LabelCopies lists the directories of a web container that are copies from a checkout, and that it may write to.
const LabelCopies = "ringside.copies"

// shippedList is the file in such a container that names all that its release has put there.
const shippedList = "/.ringside-shipped"

// EmptyLike returns an empty directory with the owner and the mode of one on this machine.
func EmptyLike(dir fs.FileInfo) docker.File {
	h, _ := tar.FileInfoHeader(dir, "") // it fails only for a socket
	return docker.File{Directory: true, Mode: h.Mode, UID: h.Uid, GID: h.Gid}
}

// errEnough ends a download.
var errEnough = errors.New("enough was read")

// PrepareRelatives is for a container that has yet to start. A new directory for data gets the owner and the mode
// that it has on this machine, and the copies get their list of shipped files.
func PrepareRelatives(ctx context.Context, e *docker.Engine, id string, in compose.Container) error {
	var files []docker.File
	var shipped []string
	for _, dir := range in.Relatives {
		info, err := os.Stat(dir.Local)
		if _, readOnly := in.SourceAt(dir.Target); err != nil || readOnly {
			continue
		}

		if !dir.IsData {
			_ = fs.WalkDir(os.DirFS(dir.Local), ".", func(name string, _ fs.DirEntry, _ error) error { // the copy reports errors
				shipped = append(shipped, path.Join(dir.Target, name))
				return nil
			})
		} else if isUntouched(ctx, e, id, dir.Target) {
			files = append(files, EmptyLike(info))
			files[len(files)-1].Target = dir.Target
		}
	}

	if shipped != nil {
		files = append(files, docker.File{Target: shippedList, Content: strings.Join(shipped, "\n"), Mode: 0o400})
	}
	if files == nil || in.Host.ReadonlyRootfs {
		return nil
	}
	return e.Put(ctx, id, files)
}

// isUntouched reports whether a directory is as the engine creates it.
func isUntouched(ctx context.Context, e *docker.Engine, id, dir string) bool {
	return nil == e.Download(ctx, id, dir+"/.", func(file *tar.Header, _ io.Reader) error {
		if path.Clean(file.Name) != "." || file.Uid != 0 {
			return errEnough
		}
		return nil
	})
}

// CarryWritten gives a container the files that another has added to their copied directories. What either
// release has shipped stays as it is.
func CarryWritten(ctx context.Context, e *docker.Engine, from, to *docker.Container) error {
	shipped := map[string]bool{}
	for _, c := range []*docker.Container{from, to} {
		err := e.Download(ctx, c.ID, shippedList, func(_ *tar.Header, content io.Reader) error {
			text, err := bound.All(content, 64<<20)
			for name := range strings.SplitSeq(string(text), "\n") {
				shipped[name] = true
			}
			return err
		})
		if err != nil && !docker.IsNotFound(err) { // without a list, every file counts as written
			return err
		}
	}

	for dir := range strings.SplitSeq(cmp.Or(to.Labels[LabelCopies], from.Labels[LabelCopies]), ":") {
		isMounted := func(m docker.Storage) bool { return m.Path == dir }
		if !slices.ContainsFunc(from.Storage, isMounted) || !slices.ContainsFunc(to.Storage, isMounted) {
			continue
		}

		err := CopyFiles(ctx, dir, e, from.ID, e, to.ID, func(name string, file, there *tar.Header) bool {
			full := path.Join(dir, name)
			isInOtherMount := slices.ContainsFunc(slices.Concat(from.Storage, to.Storage), func(m docker.Storage) bool {
				return len(m.Path) > len(dir) && strings.HasPrefix(full+"/", m.Path+"/")
			})
			isNewer := there == nil || file.ModTime.After(there.ModTime)
			return !shipped[full] && !isInOtherMount && isNewer
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// CopyFiles copies some of a directory from one container to another. wanted gets each file, and the
// one that it would replace, or nil.
func CopyFiles(ctx context.Context, dir string, source *docker.Engine, from string, target *docker.Engine, to string, wanted func(name string, file, there *tar.Header) bool) error {
	has := map[string]*tar.Header{}
	err := target.Download(ctx, to, dir+"/.", func(file *tar.Header, _ io.Reader) error {
		has[path.Clean(file.Name)] = file
		return nil
	})
	if err != nil {
		return err
	}

	r, w := io.Pipe()
	var wg safe.Group
	defer wg.Wait()
	defer r.Close()
	wg.Go("read "+dir, func() {
		chosen := tar.NewWriter(w)
		err := source.Download(ctx, from, dir+"/.", func(file *tar.Header, content io.Reader) error {
			if name := path.Clean(file.Name); !wanted(name, file, has[name]) {
				return nil
			}
			if err := chosen.WriteHeader(file); err != nil {
				return err
			}
			_, err := io.Copy(chosen, content)
			return err
		})
		if err == nil {
			err = chosen.Close()
		}
		w.CloseWithError(err)
	})
	return target.Upload(ctx, to, dir, r)
}
