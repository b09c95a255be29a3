package remains

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"

	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
)

// LabelSettings lists Legacy.Settings, separated by colons. In a copy, their times no longer show them.
const LabelSettings = "ringside.settings"

// readSize is the most that is read of one file or directory.
const readSize = 32 << 20

// readFiles returns the regular files at a path of a container.
func readFiles(ctx context.Context, e *docker.Engine, id, name string) (files []docker.File, _ error) {
	archive, err := e.ReadArchive(ctx, id, name, readSize)
	if err != nil {
		return nil, err
	}

	for entries := tar.NewReader(bytes.NewReader(archive)); ; {
		h, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		} else if err != nil {
			return nil, err
		}
		content, err := bound.All(entries, readSize)
		if err != nil {
			return nil, err
		}
		if h.Typeflag == tar.TypeReg {
			files = append(files, docker.File{Target: path.Join(path.Dir(name), h.Name), Content: string(content), Mode: h.Mode, UID: h.Uid, GID: h.Gid})
		}
	}
}

// CarrySettings copies files into a container of another image, which may lack their directories.
func CarrySettings(ctx context.Context, e *docker.Engine, from, to string, names []string) error {
	for _, name := range names {
		files, err := readFiles(ctx, e, from, name)
		if err != nil {
			return err
		}
		if len(files) != 1 {
			return fmt.Errorf("the old container no longer has the file %s", name)
		}
		if err := e.Put(ctx, to, files); err != nil {
			return err
		}
	}
	return nil
}

// CheckNothingLost returns an error unless the successor has the very files that the old container
// wrote outside volumes, apart from logs and caches. That is so for what an entrypoint writes at each start.
func CheckNothingLost(ctx context.Context, e *docker.Engine, old, successor string) error {
	left, err := e.Left(ctx, old)
	if err != nil {
		return err
	}
	names, err := listToCarry(left)
	if err != nil {
		return err
	}

	for _, name := range names {
		own, unread := readFiles(ctx, e, old, name)
		others, err := readFiles(ctx, e, successor, name)
		if err := cmp.Or(unread, err); err != nil {
			return fmt.Errorf("it may be the only one that has %s: %w", name, err)
		}

		contents := map[string]string{}
		for _, f := range others {
			contents[f.Target] = f.Content
		}
		for _, f := range own {
			if f.Content != "" && f.Content != contents[f.Target] && !disposable.MatchString(f.Target) {
				return errors.New("no other container has its " + sanitize.Line(f.Target))
			}
		}
	}
	return nil
}
