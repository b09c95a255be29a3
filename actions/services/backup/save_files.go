package backup

import (
	"archive/tar"
	"bufio"
	"context"
	"errors"
	"io"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions/services/data"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
)

// maxDirectory is the size up to which a directory of the host is saved unasked.
const maxDirectory = 2e9

var errLargeDirectory = limitError{"it holds more than " + human.Size(maxDirectory), byInclude}

// measureLimit bounds a walk through a source on its server.
const measureLimit = 10 * time.Minute

// measureScript prints the kibibytes in a directory, less those in the further arguments.
const measureScript = `size() { set -- $(du -skx "$1" 2>/dev/null); echo "${1:-0}"; }
total=$(size "$1")
shift
for inner; do total=$((total - $(size "$inner"))); done
echo $total`

// measure returns the size of a source that a running container has at a path, or 0 if it cannot tell.
func measure(ctx context.Context, e *docker.Engine, container, at string, inner []string) int64 {
	paths := []string{at}
	for _, name := range inner {
		paths = append(paths, path.Join(at, name))
	}

	lines, _ := readScript(ctx, e, container, measureScript, paths...) // the copy itself has limits too
	kibibytes, _ := strconv.ParseInt(strings.Join(lines, ""), 10, 64)
	return kibibytes << 10
}

func readScript(ctx context.Context, e *docker.Engine, container, script string, args ...string) ([]string, error) {
	out := bound.NewOutput(bound.Small)
	if err := dump.RunScript(ctx, e, container, script, nil, out, args...); err != nil {
		return nil, err
	}
	text, err := out.All()
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' }), err
}

// isLimited reports whether maxDirectory applies to a source.
func isLimited(found *data.List, s data.Source) bool {
	return s.Directory != "" && !found.Names(found.Backups.Include, s)
}

// archiveName returns a file name that the backup does not have yet.
func (s *saver) archiveName(it *Item, ending string) string {
	stem := strings.NewReplacer("/", "-", ":", "").Replace(strings.TrimPrefix(it.Name(), "/"))
	for s.draft.has(s.fileName(it, stem+ending)) {
		stem += "_"
	}
	return s.fileName(it, stem+ending)
}

func (s *saver) saveFiles(ctx context.Context, it *Item) {
	if it.IsServer() || it.isDatabasesOnly {
		return
	}
	if err := s.withFiles(ctx, it, func(at mounted) error { return s.archiveFiles(ctx, at, it) }); err != nil {
		s.addGap(it.Source, "", err)
	}
}

// archiveAttempts allows for a file that shrinks while it is read, which ends the engine's archive.
const archiveAttempts = 3

func (s *saver) archiveFiles(ctx context.Context, at mounted, it *Item) (err error) {
	limit := int64(math.MaxInt64)
	if isLimited(s.found, it.Source) && !s.isAnySize {
		limit = maxDirectory
	}
	if err := s.checkSize(ctx, at, it, limit); err != nil {
		return err
	}

	name := s.archiveName(it, ".tar")
	var files fileSorter
	for range archiveAttempts {
		files = fileSorter{skipped: slices.Concat(it.Without, it.Embedded), isInUse: s.found.IsInUse(it.Source), bytesLeft: limit}
		err = s.draft.writeArchive(name, func(archive *tar.Writer) error {
			return at.Download(ctx, at.id, "/"+volumeDir, func(file *tar.Header, content io.Reader) error { return files.add(archive, file, content) })
		})
		if !errors.Is(err, docker.ErrArchiveCut) {
			break
		}
	}
	if err != nil {
		return err
	}

	it.Files = []string{name}
	s.saveEmbedded(ctx, at, it, files.databases)
	return nil
}

func (s *saver) checkSize(ctx context.Context, at mounted, it *Item, limit int64) error {
	if !at.hasShell {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, measureLimit)
	defer cancel()

	var inner []string
	for _, name := range slices.Concat(it.Without, it.Embedded) {
		inner = append(inner, strings.TrimPrefix(name, volumeDir))
	}
	size := measure(ctx, at.Engine, at.id, "/"+volumeDir, inner)
	if size > limit {
		return errLargeDirectory
	}
	return s.draft.checkRoom(size)
}

// fileSorter passes ordinary files on to an archive, and notes the databases that need more care.
type fileSorter struct {
	skipped   []string
	isInUse   bool
	bytesLeft int64

	databases []string
	buffer    *bufio.Reader
}

func (f *fileSorter) add(archive *tar.Writer, file *tar.Header, content io.Reader) error {
	name := path.Clean(file.Name)
	if isAmong(name, f.skipped) || isAmong(name, f.databases) {
		return nil
	}

	if f.buffer == nil {
		f.buffer = bufio.NewReaderSize(nil, 64<<10)
	}
	f.buffer.Reset(content)
	head, _ := f.buffer.Peek(20) // a shorter file is no database
	if found := findDatabaseOf(name, head); found != "" && f.isInUse {
		f.databases = append(slices.DeleteFunc(f.databases, func(inner string) bool { return isAmong(inner, []string{found}) }), found)
		return nil
	}

	if f.bytesLeft -= file.Size; f.bytesLeft < 0 {
		return errLargeDirectory
	}
	return addToArchive(archive, file, f.buffer)
}

// findDatabaseOf returns the file or directory of the database that a file shows, or "".
func findDatabaseOf(file string, head []byte) string {
	switch docker.DatabaseOfFile(file, head) {
	case "":
		return ""
	case "SQLite", "Bolt", dump.Redis:
		return file
	}
	return path.Dir(file)
}
