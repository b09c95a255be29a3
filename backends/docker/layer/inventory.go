package layer

import (
	"archive/tar"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/docker"
)

// measureBytes limits what is read of each root. An engine lists a directory only by sending all of it.
const measureBytes = 64 << 20

// Inventory has the sizes of some entries, without the directories.
type Inventory struct {
	files   Files
	sizes   map[string]int64 // -1 if unknown
	headers map[string]*tar.Header
}

// HasFile is false for a directory, a socket and a file that is gone, as far as the entries were measured.
func (inv Inventory) HasFile(name string) bool {
	_, isListed := inv.sizes[name]
	return isListed
}

// Header returns that of an entry, or nil if it was not measured.
func (inv Inventory) Header(name string) *tar.Header { return inv.headers[name] }

// List returns the entries unmeasured, so it counts empty directories too.
func (s Files) List() Inventory {
	inv := Inventory{files: s, sizes: map[string]int64{}, headers: map[string]*tar.Header{}}
	for _, name := range s.Leaves() {
		inv.sizes[name] = -1
	}
	return inv
}

// Measure reads sizes until ctx ends, apart from those of the files whose starts are known.
func (s Files) Measure(ctx context.Context, e *docker.Engine, id string, starts map[string]Start) Inventory {
	inv := s.List()
	for name, start := range starts {
		if _, isListed := inv.sizes[name]; isListed && start.header.Name != "" {
			inv.add(name, &start.header)
		}
	}

	for _, root := range s.Only(func(name string) bool { return inv.sizes[name] < 0 }).Roots {
		if ctx.Err() == nil {
			inv.measureRoot(ctx, e, id, root)
		}
	}
	return inv
}

func (inv Inventory) add(name string, h *tar.Header) {
	inv.headers[name] = h
	if h.Typeflag == tar.TypeDir {
		delete(inv.sizes, name)
	} else {
		inv.sizes[name] = h.Size
	}
}

func (inv Inventory) measureRoot(ctx context.Context, e *docker.Engine, id, root string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var read int64
	one := Files{added: inv.files.added, Roots: []string{root}}
	_, err := one.walk(ctx, e, id, func(name string, h *tar.Header, _ io.Reader) error {
		inv.add(name, h)
		if read += h.Size; read > measureBytes {
			cancel()
			return errEnough
		}
		return nil
	})

	if err == nil { // the others are sockets, or are gone
		maps.DeleteFunc(inv.sizes, func(name string, size int64) bool { return size < 0 && isWithin(name, root) })
	}
}

func isWithin(name, dir string) bool { return strings.HasPrefix(name+"/", dir+"/") }

// Place is a group of files, named by the deepest path that has them all.
type Place struct {
	Path  string
	files int
	bytes int64

	isPartial bool // some sizes are unknown
}

func (p Place) String() string {
	size := human.Size(p.bytes)
	switch {
	case p.isPartial && p.bytes == 0:
		size = "size unknown"
	case p.isPartial:
		size = "over " + size
	}
	return fmt.Sprintf("%s (%s, %s)", p.Path, human.Count(p.files, "file"), size)
}

// ByTop returns a place for each directory in /.
func (inv Inventory) ByTop() []Place { return inv.group(topDirectory) }

// Roots returns the paths that have the files, and nothing of the image.
func (inv Inventory) Roots() []string {
	var roots []string
	for name := range inv.sizes {
		roots = append(roots, Top(name, inv.files.added))
	}
	slices.Sort(roots)
	return slices.Compact(roots)
}

// ByDirectory returns a place for each directory that the container has added, or has written into.
func (inv Inventory) ByDirectory() []Place {
	return inv.group(func(name string) string {
		if top := Top(name, inv.files.added); top != name || path.Dir(name) == "/" {
			return top
		}
		return path.Dir(name)
	})
}

// group puts /etc first, since people edit it by hand, and then the largest.
func (inv Inventory) group(groupOf func(name string) string) []Place {
	groups := map[string]Place{}
	for name, size := range inv.sizes {
		key := groupOf(name)
		p := groups[key]
		p.Path = cmp.Or(p.Path, name)
		for p.Path != key && !isWithin(name, p.Path) {
			p.Path = path.Dir(p.Path)
		}

		p.files++
		p.bytes += max(size, 0)
		p.isPartial = p.isPartial || size < 0
		groups[key] = p
	}

	return slices.SortedStableFunc(maps.Values(groups), func(a, b Place) int {
		if isWithin(a.Path, "/etc") == isWithin(b.Path, "/etc") {
			return cmp.Or(cmp.Compare(b.bytes, a.bytes), strings.Compare(a.Path, b.Path))
		}
		if isWithin(a.Path, "/etc") {
			return -1
		}
		return 1
	})
}

// Paths returns those of some places.
func Paths(places []Place) (paths []string) {
	for _, p := range places {
		paths = append(paths, p.Path)
	}
	return paths
}

// Places names the entries for people, unmeasured.
func (s Files) Places() []string { return Paths(s.List().ByDirectory()) }
