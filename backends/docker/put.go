package docker

import (
	"archive/tar"
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/client"
	"github.com/moby/moby/client/pkg/versions"

	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
)

// File is something to put into a container: a copy of Source, or else what the other fields
// describe.
type File struct {
	Target string   `json:"Target"`
	Source string   `json:"Source"` // a file or directory on this machine
	Except []string `json:"-"`      // directories in Source that are left out

	Directory bool   `json:"Directory"` // an empty one
	Content   string `json:"Content"`
	Mode      int64  `json:"Mode"`
	UID       int    `json:"UID"`
	GID       int    `json:"GID"`
}

// Put writes files into a container, which need not be running. Copies keep their owners, modes
// and times. Symbolic links inside a directory are not followed, and sockets are left out.
func (e *Engine) Put(ctx context.Context, id string, files []File) error {
	r, w := io.Pipe()
	var unread error
	var wg safe.Group
	wg.Go("copy files to "+e.Name(), func() {
		err := io.ErrUnexpectedEOF
		defer func() { w.CloseWithError(err) }()
		out := &closing{w: w}
		if err = archive(out, files); !out.closed {
			unread = err
		}
	})
	err := e.act(id, "copy files to", func(cl client.APIClient) error {
		_, err := cl.CopyToContainer(ctx, id, client.CopyToContainerOptions{DestinationPath: "/", Content: r})
		return err
	})
	r.Close()
	if wg.Wait(); unread != nil {
		return e.fail("copy files", &reason{why: sanitize.Line(unread.Error()), hint: "make it readable, or mount a volume instead"})
	}
	return err
}

// closing tells a reader that has gone from a file that cannot be read.
type closing struct {
	w      io.Writer
	closed bool
}

func (c *closing) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.closed = c.closed || err != nil
	return n, err
}

func archive(w io.Writer, files []File) error {
	t := tar.NewWriter(w)
	for _, f := range files {
		var err error
		h := &tar.Header{Name: strings.TrimPrefix(path.Clean("/"+f.Target), "/"), Mode: f.Mode, Uid: f.UID, Gid: f.GID, ModTime: time.Now()}
		switch {
		case f.Source != "":
			err = filepath.WalkDir(f.Source, func(name string, d fs.DirEntry, err error) error {
				if err != nil || d.Type()&fs.ModeSocket != 0 {
					return err
				}
				if d.IsDir() && slices.Contains(f.Except, name) {
					return fs.SkipDir
				}
				rel, err := filepath.Rel(f.Source, name)
				if err != nil {
					return err
				}
				return archiveOne(t, name, d, path.Join(h.Name, filepath.ToSlash(rel)))
			})
		case f.Directory:
			h.Typeflag, h.Mode = tar.TypeDir, cmp.Or(f.Mode, 0o755)
			err = t.WriteHeader(h)
		default:
			h.Size = int64(len(f.Content))
			if err = t.WriteHeader(h); err == nil {
				_, err = io.WriteString(t, f.Content)
			}
		}
		if err != nil {
			return err
		}
	}
	return t.Close()
}

func archiveOne(t *tar.Writer, name string, d fs.DirEntry, as string) error {
	info, err := d.Info()
	link := ""
	if err == nil && d.Type()&fs.ModeSymlink != 0 {
		link, err = os.Readlink(name)
	}
	if err != nil {
		return err
	}
	h, err := tar.FileInfoHeader(info, link)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	h.Name, h.Uname, h.Gname = as, "", ""
	if err := t.WriteHeader(h); err != nil || !info.Mode().IsRegular() {
		return err
	}
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := io.CopyN(t, f, h.Size); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// Within returns a mount of a file or directory in a volume; "." is the whole volume. Engines
// before API 1.45 can mount a part of a volume only by its path on their host.
func (e *Engine) Within(volume Resource, name, target string, readOnly bool) mount.Mount {
	m := mount.Mount{Type: mount.TypeVolume, Source: volume.Name, Target: target, ReadOnly: readOnly, VolumeOptions: &mount.VolumeOptions{NoCopy: true}}
	switch cl, err := e.open(); {
	case name == ".":
	case err == nil && versions.LessThan(cl.ClientVersion(), "1.45"):
		m.Type, m.Source, m.VolumeOptions = mount.TypeBind, path.Join(volume.Path, name), nil
	default:
		m.VolumeOptions.Subpath = name
	}
	return m
}

// CopyBetween copies a file or directory to the same place in another container.
func (e *Engine) CopyBetween(ctx context.Context, from, to, name string) error {
	return e.act(to, "copy files to", func(cl client.APIClient) error {
		source, err := cl.CopyFromContainer(ctx, from, client.CopyFromContainerOptions{SourcePath: name})
		if err != nil {
			return err
		}
		defer source.Content.Close()

		_, err = cl.CopyToContainer(ctx, to, client.CopyToContainerOptions{DestinationPath: path.Dir(name), Content: source.Content})
		return err
	})
}
