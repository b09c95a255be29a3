// Package change runs Puppet, Ansible and scripts on a host, and parses and interprets
// their reports.
package change

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"ringside/backends/fleet"
	"ringside/backends/fleet/bound"
)

// maxBundle limits the total size of a change's files, which are held in memory.
const maxBundle = 64 << 20

// Bundle is a snapshot of a change's directory.
type Bundle struct {
	Revision string // hash of the names, contents and executable bits of its files
	VCS      string // such as "git 8c1f2ab-dirty"; "" outside a working copy

	archive []byte // tar.gz
}

// Short abbreviates a revision for display.
func Short(revision string) string { return revision[:min(7, len(revision))] }

// scan writes the directory to w as a tar file and returns its revision.
func scan(ctx context.Context, dir, entry string, w io.Writer) (Bundle, error) {
	if _, err := os.Stat(filepath.Join(dir, entry)); err != nil {
		return Bundle{}, err
	}
	sum, files, room := sha256.New(), os.DirFS(dir), int64(maxBundle)
	tw := tar.NewWriter(io.MultiWriter(sum, w))
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case ctx.Err() != nil:
			return ctx.Err()
		case d.Name() == ".git" || d.Name() == ".svn":
			if d.IsDir() {
				return fs.SkipDir
			}
			return nil
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		h, content := &tar.Header{Name: name, Mode: 0o755, Format: tar.FormatGNU}, []byte(nil)
		switch room -= 512 + info.Size(); {
		case room < 0:
			return fmt.Errorf("it is larger than %d MB", maxBundle>>20)
		case d.IsDir():
			h.Typeflag, room = tar.TypeDir, room+info.Size()
		case d.Type() == fs.ModeSymlink:
			// A link that points outside the directory would include files that the revision does
			// not cover.
			h.Typeflag = tar.TypeSymlink
			if h.Linkname, err = fs.ReadLink(files, name); filepath.IsAbs(h.Linkname) || !filepath.IsLocal(filepath.Join(filepath.Dir(name), h.Linkname)) {
				return fmt.Errorf("%s is a link that points outside the directory", name)
			}
		default:
			content, err = bound.File(filepath.Join(dir, name), maxBundle)
			if h.Size = int64(len(content)); info.Mode()&0o100 == 0 {
				h.Mode = 0o644
			}
		}
		if err == nil {
			err = tw.WriteHeader(h)
		}
		if err == nil {
			_, err = tw.Write(content)
		}
		return err
	})
	if err != nil {
		return Bundle{}, fmt.Errorf("%s: %w", dir, err)
	}
	err = tw.Close()
	return Bundle{Revision: fmt.Sprintf("%.8x", sum.Sum(nil)), VCS: vcs(ctx, dir)}, err
}

// pack is like scan, but keeps the files for sending.
func pack(ctx context.Context, dir, entry string) (Bundle, error) {
	var buf bytes.Buffer
	z := gzip.NewWriter(&buf)
	b, err := scan(ctx, dir, entry, z)
	if err == nil {
		err = z.Close()
	}
	b.archive = buf.Bytes()
	return b, err
}

// vcs asks Git or Subversion which revision is checked out in dir.
func vcs(ctx context.Context, dir string) string {
	dir, _ = filepath.Abs(dir)
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		for name, args := range map[string][]string{"git": {"git", "describe", "--always", "--dirty"}, "svn": {"svnversion"}} {
			if _, err := os.Stat(filepath.Join(at, "."+name)); err != nil {
				continue
			}
			out, cmd := bound.NewOutput(100), exec.CommandContext(ctx, args[0], args[1:]...)
			cmd.Dir, cmd.Stdout = dir, out
			if cmd.Run() != nil {
				return ""
			}
			return name + " " + strings.TrimSpace(fleet.Clean(out.String()))
		}
	}
	return ""
}
