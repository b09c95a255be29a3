package layer

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
)

var (
	codeFile      = lazyregexp.New(`\.(php|py|rb|pl|[cm]?js|ts|jsp|jar|war|class|so|dll|exe|sh|html?|css)$`)
	databaseFile  = lazyregexp.New(`\.(db3?|sqlite3?|mdb|rdb|aof|duckdb|bolt)$`)
	databaseIndex = lazyregexp.New(`/(meta\.properties|schema\.DAT|segments_\w+)$`) // of Kafka, Mnesia and Lucene
	sharedPlace   = lazyregexp.New(`^/(tmp|etc|opt|home|usr(/local|/share)?|var(/lib|/tmp)?)?$`)
)

// Limits on looking into a container's files.
const (
	mostStarts  = 200      // files, each with a request of its own
	searchBytes = 32 << 20 // an engine lists a directory only by sending all of it
)

var errEnough = errors.New("the rest is not needed")

// Start is what the beginning of a file shows.
type Start struct {
	head   []byte
	header tar.Header
}

// FileTime returns when a regular file was written, to the second. It is zero for anything else.
func (s Start) FileTime() time.Time {
	if s.header.Typeflag != tar.TypeReg {
		return time.Time{}
	}
	return s.header.ModTime
}

// IsReadOnly reports whether the mode lets nobody write to the file.
func (s Start) IsReadOnly() bool { return s.header.Mode&0o222 == 0 }

// IsCode goes by a file's name.
func IsCode(name string) bool { return codeFile.MatchString(name) }

// ReadStarts looks into the files that are nearest to the root. Code and crowded directories are last.
func (s Files) ReadStarts(ctx context.Context, e *docker.Engine, id string) (map[string]Start, error) {
	names := slices.DeleteFunc(s.Leaves(), func(name string) bool { return strings.Contains(name, "/.git/") })
	filesIn := map[string]int{}
	for _, name := range names {
		filesIn[path.Dir(name)]++
	}

	rank := func(name string) int {
		if codeFile.MatchString(name) || filesIn[path.Dir(name)] > mostStarts/4 {
			return strings.Count(name, "/") + 100
		}
		return strings.Count(name, "/")
	}
	slices.SortStableFunc(names, func(a, b string) int { return rank(a) - rank(b) })
	names = names[:min(len(names), mostStarts)]

	const lanes = 8
	starts, errs := make([]Start, len(names)), make([]error, len(names))
	safe.Each("read a container's file", names, lanes, func(i int, name string) { starts[i], errs[i] = readStart(ctx, e, id, name) })

	found := map[string]Start{}
	for i, name := range names {
		found[name] = starts[i]
	}
	return found, cmp.Or(errs...)
}

func readStart(ctx context.Context, e *docker.Engine, id, name string) (start Start, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	isRead := false
	err := e.Download(ctx, id, name, func(h *tar.Header, content io.Reader) error {
		start = Start{head: bound.Start(content, 20), header: *h}
		isRead = true
		cancel()
		return errEnough
	})
	if isRead || docker.IsNotFound(err) {
		return start, nil
	}
	return start, err
}

// Database is one that a container has outside volumes.
type Database struct {
	Place     string // its file, or the directory of a server
	Directory string // of that file; "" if all programs share it, as /tmp
}

// FindDatabases goes by the files' names, and by their starts as far as those are known.
func (s Files) FindDatabases(starts map[string]Start) (found []Database) {
	for _, name := range slices.Sorted(maps.Keys(s.added)) {
		kind := docker.DatabaseOfFile(name, starts[name].head)
		isNamedSo := databaseFile.MatchString(name) && !strings.HasPrefix(name, "/etc/") // a mail server compiles its tables there
		dir := path.Dir(name)

		db := Database{Place: name, Directory: dir}
		switch {
		case slices.ContainsFunc(found, func(o Database) bool { return strings.HasPrefix(name, o.Place+"/") }):
			continue
		case kind == "SQLite", kind == "Bolt", kind == "Redis", isNamedSo:
		case kind != "", databaseIndex.MatchString(name):
			db = Database{Place: dir}
		default:
			continue
		}

		if sharedPlace.MatchString(db.Directory) {
			db.Directory = ""
		}
		found = append(found, db)
	}
	return found
}

// HasCodeIn reports whether a directory is known to have code: the image's own, or what a start has unpacked.
func (s Files) HasCodeIn(ctx context.Context, e *docker.Engine, id, dir string) bool {
	for name := range s.added {
		if strings.HasPrefix(name, dir+"/") && codeFile.MatchString(name) {
			return true
		}
	}

	isProgram := func(h *tar.Header) bool { return codeFile.MatchString(h.Name) || h.Mode&0o100 != 0 }
	hasCode, _ := s.searchImage(ctx, e, id, dir, isProgram) // if in doubt, more is kept
	return hasCode
}

// MayHaveImageCodeIn reports whether the image has code in a directory, or that cannot be read. Modes do not
// count, since many images make a whole directory of uploads writable with chmod.
func (s Files) MayHaveImageCodeIn(ctx context.Context, e *docker.Engine, id, dir string) bool {
	hasCode, err := s.searchImage(ctx, e, id, dir, func(h *tar.Header) bool { return codeFile.MatchString(h.Name) })
	return hasCode || err != nil
}

// searchImage reads only the first searchBytes of a directory.
func (s Files) searchImage(ctx context.Context, e *docker.Engine, id, dir string, isCode func(*tar.Header) bool) (hasCode bool, _ error) {
	if s.added[dir] {
		return false, nil
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var read int64
	err := e.Download(ctx, id, dir, func(h *tar.Header, _ io.Reader) error {
		isProgram := h.Typeflag == tar.TypeReg && isCode(h)
		hasCode = isProgram && !s.Has(path.Join(path.Dir(dir), h.Name))
		if read += h.Size; hasCode || read > searchBytes {
			cancel()
			return errEnough
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return hasCode, err
}
