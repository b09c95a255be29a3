// Package layer selects, compares and copies the files that a container has written outside volumes.
package layer

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
)

// mostRoots is the number of archives that are read from one container.
const mostRoots = 200

// Files is a part of a container's writable layer.
type Files struct {
	added map[string]bool // by path, for each entry: whether the image lacks it
	Roots []string        // the files and directories whose archives have all entries
}

// Read selects from the files that a container has now.
func Read(ctx context.Context, e *docker.Engine, id string, isWanted func(string) bool) (Files, error) {
	left, err := e.Left(ctx, id)
	if err != nil {
		return Files{}, err
	}
	return Select(left, isWanted)
}

// Select leaves out what touches a mount, since a copy would write to a volume that is in use.
func Select(left docker.Left, isWanted func(string) bool) (s Files, _ error) {
	if left.Written != 0 && left.Changes == nil {
		return s, errors.New("the engine does not list the files that it wrote")
	}
	touchesMount := func(name string) bool {
		return name == "/" || slices.ContainsFunc(left.Mounts, func(m string) bool {
			return strings.HasPrefix(m+"/", name+"/") || strings.HasPrefix(name, m+"/")
		})
	}

	isNew, isParent := map[string]bool{}, map[string]bool{}
	for _, name := range left.Deleted {
		isParent[path.Dir(name)] = true
	}
	for _, c := range left.Changes {
		isParent[path.Dir(c.Path)] = true
		isNew[c.Path] = c.Added && !touchesMount(c.Path)
	}

	s.added = map[string]bool{}
	for _, c := range left.Changes {
		wasOnlyUsed := c.Path == "/tmp" || c.Path == "/var/tmp"
		if isParent[c.Path] || wasOnlyUsed || touchesMount(c.Path) || !isWanted(c.Path) {
			continue
		}

		root := Top(c.Path, isNew)
		s.Roots = append(s.Roots, root)
		s.added[c.Path] = c.Added
		for dir := c.Path; dir != root; dir = path.Dir(dir) {
			s.added[path.Dir(dir)] = true
		}
	}

	if s.Roots = mergeRoots(s.Roots, touchesMount); len(s.Roots) > mostRoots {
		return s, fmt.Errorf("it wrote to more than %d places outside volumes", mostRoots)
	}
	return s, nil
}

// mergeRoots replaces the deepest paths with their directories until few enough are left.
func mergeRoots(roots []string, touchesMount func(string) bool) []string {
	depth := 0
	for _, root := range roots {
		depth = max(depth, strings.Count(root, "/"))
	}

	for ; ; depth-- {
		slices.Sort(roots)
		if roots = slices.Compact(roots); len(roots) <= mostRoots || depth <= 1 {
			return roots
		}
		for i, root := range roots {
			if strings.Count(root, "/") == depth && !touchesMount(path.Dir(root)) {
				roots[i] = path.Dir(root)
			}
		}
	}
}

// Only returns the entries that match, with the roots that they need.
func (s Files) Only(matches func(name string) bool) Files {
	part, isNeeded := Files{added: map[string]bool{}}, map[string]bool{}
	for name, added := range s.added {
		if !matches(name) {
			continue
		}
		part.added[name] = added
		for dir := name; !isNeeded[dir]; dir = path.Dir(dir) {
			isNeeded[dir] = true
		}
	}
	part.Roots = slices.DeleteFunc(slices.Clone(s.Roots), func(root string) bool { return !isNeeded[root] })
	return part
}

// OnlyLeaves is Only for a test of the files. It keeps the directories around those that match.
func (s Files) OnlyLeaves(matches func(name string) bool) Files {
	isKept := map[string]bool{}
	for _, name := range s.Leaves() {
		if !matches(name) {
			continue
		}
		for ; !isKept[name]; name = path.Dir(name) {
			isKept[name] = true
		}
	}
	return s.Only(func(name string) bool { return isKept[name] })
}

// Leaves returns the files and the empty directories, sorted.
func (s Files) Leaves() []string {
	isParent := map[string]bool{}
	for name := range s.added {
		isParent[path.Dir(name)] = true
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.added)), func(name string) bool { return isParent[name] })
}

// Has reports whether a file or a directory is an entry.
func (s Files) Has(name string) bool {
	_, isEntry := s.added[name]
	return isEntry
}

// IsAdded reports whether the image lacks an entry.
func (s Files) IsAdded(name string) bool { return s.added[name] }

// Top returns a file's highest ancestor that is not in the image, or the file itself.
func Top(name string, added map[string]bool) string {
	for dir := path.Dir(name); added[dir] && dir != name; dir = path.Dir(name) {
		name = dir
	}
	return name
}

// walk visits the entries that a container has. The paths in their headers are relative to its root.
func (s Files) walk(ctx context.Context, e *docker.Engine, id string, visit func(name string, h *tar.Header, content io.Reader) error) (absent []string, _ error) {
	for _, root := range s.Roots {
		err := e.Download(ctx, id, root, func(h *tar.Header, content io.Reader) error {
			h.Name = path.Join("/", path.Dir(root), h.Name)[1:]
			if h.Typeflag == tar.TypeLink {
				h.Linkname = path.Join("/", path.Dir(root), h.Linkname)[1:]
			}

			name := sanitize.Line("/" + h.Name)
			if _, isSelected := s.added[name]; !isSelected {
				return nil
			}
			return visit(name, h, content)
		})
		if docker.IsNotFound(err) {
			absent = append(absent, root)
		} else if err != nil {
			return nil, err
		}
	}
	return absent, nil
}

const sumOfDirectory = "directory"

func sumOf(content io.Reader, size int64) (string, error) {
	hash := sha256.New()
	_, err := io.CopyN(hash, content, size)
	return fmt.Sprintf("%x ", hash.Sum(nil)), err
}

// readSums returns what identifies the content of each entry that a container has.
func (s Files) readSums(ctx context.Context, e *docker.Engine, id string) (map[string]string, error) {
	sums := map[string]string{}
	_, err := s.walk(ctx, e, id, func(name string, h *tar.Header, content io.Reader) error {
		sum, err := sumOf(content, h.Size)
		sums[name] = sum + h.Linkname
		if h.Typeflag == tar.TypeDir {
			sums[name] = sumOfDirectory
		}
		return err
	})
	return sums, err
}

// Copy streams the entries of a stopped container into another one, with their owners, modes and times.
func (s Files) Copy(ctx context.Context, e *docker.Engine, from, to string) error {
	if len(s.Roots) == 0 {
		return nil
	}

	r, w := io.Pipe()
	var packing safe.Group
	packing.Go("read a container's files", func() {
		err := io.ErrUnexpectedEOF
		defer func() { w.CloseWithError(err) }()
		err = s.pack(ctx, e, from, tar.NewWriter(w))
	})

	defer packing.Wait()
	defer r.Close()
	return e.Upload(ctx, to, "/", r)
}

func (s Files) pack(ctx context.Context, e *docker.Engine, id string, archive *tar.Writer) error {
	absent, err := s.walk(ctx, e, id, func(name string, h *tar.Header, content io.Reader) error {
		h.Format = tar.FormatPAX // the path has grown
		if err := archive.WriteHeader(h); err != nil {
			return err
		}
		_, err := io.CopyN(archive, content, h.Size)
		return err
	})

	switch {
	case err != nil:
		return err
	case absent != nil:
		return errors.New("the engine lists " + absent[0] + ", but cannot return it")
	}
	return archive.Close()
}
