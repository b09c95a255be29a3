// Package change runs Puppet, Ansible and scripts for a host, and parses and interprets
// their reports.
package change

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"ringside/backends/base/ansiblecfg"
	"ringside/backends/base/bound"
	"ringside/backends/fleet"
)

// maxBundle limits the total size of the files that are sent, which are held in memory.
const maxBundle = 64 << 20

// Bundle is a snapshot of a change's directory.
type Bundle struct {
	Revision   string   // hash of the names, contents and executable bits of its files
	VCS        string   // such as "git 8c1f2ab-dirty"; "" outside a working copy
	Unsent     []string // the files that stay behind because Git ignores them
	UnsentData []string // those of them that the tool would probably have read

	uses    uses
	sums    map[string]string // of a playbook's files, by name
	archive []byte            // tar.gz
}

// Short abbreviates a revision for display.
func Short(revision string) string { return revision[:min(7, len(revision))] }

// walk visits the entries of a change's directory that belong to the change, and returns the
// files that it left out because Git ignores them.
func walk(ctx context.Context, dir string, c fleet.Change, visit func(name string, info fs.FileInfo) error) (unsent []string, _ error) {
	ignored, err := ignored(ctx, dir, c.Entry())
	if err != nil {
		return nil, err
	}
	include, exclude, scratch := append(installed(dir), c.Include...), append([]string{".git", ".svn"}, c.Exclude...), []string(nil)
	if c.Playbook != "" {
		exclude, scratch = append(exclude, "*.retry", "*.log", "__pycache__", ".ansible"), ansiblecfg.Active(dir).Scratch(dir)
	}
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if name == "." || ctx.Err() != nil {
			return cmp.Or(err, ctx.Err())
		}
		skip := matches(exclude, name) || within(scratch, name)
		left := within(ignored, name) && !matches(include, name)
		if !skip && d.IsDir() && (left || c.Playbook != "") {
			_, notPython := os.Stat(filepath.Join(dir, name, "pyvenv.cfg"))
			skip = notPython == nil
		}
		switch {
		case skip && d.IsDir():
			return fs.SkipDir
		case skip, left && d.IsDir():
			return nil
		case left && (c.Playbook == "" || !isData(name)): // Ansible on this machine reads ignored files too
			unsent = append(unsent, name)
			return nil
		case err != nil:
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		return visit(name, info)
	})
	return unsent, err
}

// scan returns the revision of a change's directory. Unless Ansible runs on this machine, it
// also writes the directory to w as a tar file.
func scan(ctx context.Context, dir string, c fleet.Change, w io.Writer) (b Bundle, err error) {
	if _, err := os.Stat(filepath.Join(dir, c.Entry())); err != nil {
		return Bundle{}, err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return Bundle{}, err
	}
	sum := sha256.New()
	if c.Playbook != "" {
		err = b.digest(ctx, dir, c, sum)
	} else {
		err = b.archiveTo(ctx, dir, c, io.MultiWriter(sum, w))
	}
	if err != nil {
		return Bundle{}, fmt.Errorf("%s: %w", dir, err)
	}
	b.Revision, b.VCS = fmt.Sprintf("%.8x", sum.Sum(nil)), vcs(ctx, dir)
	return b, nil
}

func (b *Bundle) archiveTo(ctx context.Context, dir string, c fleet.Change, w io.Writer) (err error) {
	tw, room := tar.NewWriter(w), int64(maxBundle)
	inventories := ansiblecfg.Read(filepath.Join(dir, "ansible.cfg")).Inside(dir, "defaults.inventory")
	b.Unsent, err = walk(ctx, dir, c, func(name string, info fs.FileInfo) (err error) {
		h, content := &tar.Header{Name: name, Mode: 0o755, Format: tar.FormatGNU}, []byte(nil)
		switch room -= 512 + info.Size(); {
		case room < 0:
			return fmt.Errorf("it is larger than %d MB", maxBundle>>20)
		case info.IsDir():
			h.Typeflag, room = tar.TypeDir, room+info.Size()
		case info.Mode().Type() == fs.ModeSymlink:
			// A link that points outside the directory would include files that the revision does
			// not cover.
			h.Typeflag = tar.TypeSymlink
			if h.Linkname, err = os.Readlink(filepath.Join(dir, name)); filepath.IsAbs(h.Linkname) || !filepath.IsLocal(filepath.Join(filepath.Dir(name), h.Linkname)) {
				return fmt.Errorf("%s is a link that points outside the directory", name)
			}
		default:
			content, err = bound.File(filepath.Join(dir, name), maxBundle)
			if h.Size = int64(len(content)); info.Mode()&0o100 == 0 {
				h.Mode = 0o644
			}
			if c.Ansible != "" {
				b.uses.note(c, inventories, name, content)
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
	b.UnsentData = slices.DeleteFunc(slices.Clone(b.Unsent), func(name string) bool { return !isData(name) })
	return cmp.Or(err, tw.Close())
}

// digest hashes a playbook's files. A large one counts by its size and time.
func (b *Bundle) digest(ctx context.Context, dir string, c fleet.Change, sum io.Writer) error {
	b.sums = map[string]string{}
	_, err := walk(ctx, dir, c, func(name string, info fs.FileInfo) (err error) {
		var content []byte
		switch {
		case info.Mode().Type() == fs.ModeSymlink:
			target, _ := os.Readlink(filepath.Join(dir, name))
			content, _ = bound.File(filepath.Join(dir, name), bound.Small) // nothing, if it leads to a directory
			content = append(content, target...)
		case !info.Mode().IsRegular():
			return nil
		case info.Size() > bound.Small:
			content = fmt.Append(nil, info.Size(), info.ModTime().UnixNano())
		default:
			content, err = bound.File(filepath.Join(dir, name), bound.Small)
			b.uses.note(c, nil, name, content)
		}
		b.sums[name] = fmt.Sprintf("%.8x", sha256.Sum256(content))
		fmt.Fprintln(sum, name, info.Mode()&0o100, b.sums[name])
		return err
	})
	return err
}

// pack is like scan, but keeps the files for sending.
func pack(ctx context.Context, dir string, c fleet.Change) (Bundle, error) {
	var buf bytes.Buffer
	z := gzip.NewWriter(&buf)
	b, err := scan(ctx, dir, c, z)
	if err == nil {
		err = z.Close()
	}
	b.archive = buf.Bytes()
	return b, err
}
