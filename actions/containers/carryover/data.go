package carryover

import (
	"archive/tar"
	"cmp"
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
	"ringside/backends/docker/layer"
)

// Files that look like data by their place or their format, and that nobody misses.
var (
	sessionFile    = lazyregexp.New(`(?i)/(((flask|php)?[._-])?sessions?/|sess_\w+$)`)
	cacheDatabase  = lazyregexp.New(`(?i)/(([^/]*[._-])?caches?|sessions?)\.(db3?|sqlite3?)(-wal|-shm|-journal)?$`)
	browserProfile = lazyregexp.New(`/(\.pki|\.mozilla|\.config/(google-chrome|chromium|libreoffice))/|^/tmp/(puppeteer|playwright|\.org\.chromium|rust_mozprofile)`)
	scratchFile    = lazyregexp.New(`/storage/(debugbar|clockwork)/|/celerybeat-schedule[^/]*$|/[^/]*prom[^/]*/(counter|gauge|histogram|summary)_\w+\.db$`)
	placeholder    = lazyregexp.New(`/\.(git)?keep$|/\.gitignore$`)
	bytecode       = lazyregexp.New(`/__pycache__/[^/]+\.pyc$`)
)

// isDisposable leaves uploads alone: users choose the names there.
func isDisposable(name string) bool {
	isOfOneVisit := sessionFile.MatchString(name) || cacheDatabase.MatchString(name) || browserProfile.MatchString(name)
	isByProduct := isOfOneVisit || scratchFile.MatchString(name)
	isNeverUploaded := placeholder.MatchString(name) || bytecode.MatchString(name)
	return isNeverUploaded || (isByProduct && !uploadsPlace.MatchString(name))
}

// FindData returns the places of the databases and users' data that a container has outside volumes.
func FindData(ctx context.Context, e *docker.Engine, c *docker.Container) ([]string, error) {
	found, starts, err := selectData(ctx, e, c)
	if len(measure(ctx, planLimit, e, c.ID, found.Files, starts).Tops) > 0 { // empty directories are no data
		return found.Files.Places(), nil
	}
	return nil, err
}

// Data is the databases and users' data that a container has outside volumes.
type Data struct {
	Files layer.Files

	rule      Rule
	inventory layer.Inventory
	hasCode   map[string]bool // by directory of data: the image may have code there, which a volume would freeze
}

// selectData may return some files together with an error.
func selectData(ctx context.Context, e *docker.Engine, c *docker.Container) (found Data, _ map[string]layer.Start, _ error) {
	left, err := e.Left(ctx, c.ID)
	if err != nil {
		return found, nil, err
	}
	rule, starts, unread := findDatabases(ctx, e, c, left)

	files, err := layer.Select(left, func(name string) bool { return rule.isData(name) && !isDisposable(name) })
	return Data{Files: files, rule: rule}, starts, cmp.Or(unread, err)
}

// Exceptions says which files of a service's container are no data.
type Exceptions struct {
	Paths []string // with all that they contain

	// EndOfStart returns until when only its start can have written to an inspected container.
	EndOfStart func(*docker.Container) time.Time
}

// timesLimit is how long the times of one container's files are read. A file without one counts as data.
const timesLimit = 8 * time.Second

// ReadData is FindData with exceptions. It may return some data together with an error.
func ReadData(ctx context.Context, e *docker.Engine, c *docker.Container, except Exceptions) (Data, error) {
	found, _, unread := selectData(ctx, e, c)
	found.Files = found.Files.OnlyLeaves(func(name string) bool { return findPlace(except.Paths, name) == "" })
	if found.IsEmpty() {
		return found, unread
	}

	c, err := e.Get(ctx, c.ID)
	if err != nil {
		return found, err
	}
	limited, cancel := context.WithTimeout(ctx, timesLimit)
	defer cancel()
	found.inventory = found.Files.Measure(limited, e, c.ID, nil)

	start := firstStart{created: c.Created, end: except.EndOfStart(c), files: found.Files, headerOf: found.inventory.Header}
	times := map[string]time.Time{}
	start.timeOfDirectory = func(dir string) time.Time {
		if _, isRead := times[dir]; !isRead {
			_, times[dir], _ = e.Stat(limited, c.ID, dir) // no time is no proof
		}
		return times[dir]
	}

	var written []string
	for _, name := range found.Files.Leaves() {
		if found.inventory.HasFile(name) && !start.explains(name) {
			written = append(written, found.rule.wholeOf(name))
		}
	}
	slices.Sort(written)
	found.Files = found.Files.OnlyLeaves(func(name string) bool {
		_, isWritten := slices.BinarySearch(written, found.rule.wholeOf(name))
		return isWritten && found.inventory.HasFile(name) && !found.isSharedMemory(name)
	})

	found.hasCode = findCode(ctx, e, c.ID, found.Files)
	return found, unread
}

// findCode returns Data.hasCode, for the directories that findDirectoryWithoutCode asks about.
func findCode(ctx context.Context, e *docker.Engine, id string, files layer.Files) map[string]bool {
	ctx, cancel := context.WithTimeout(ctx, timesLimit)
	defer cancel()

	hasCode := map[string]bool{}
	readOnce := func(dir string) bool {
		if _, isRead := hasCode[dir]; !isRead {
			hasCode[dir] = files.MayHaveImageCodeIn(ctx, e, id, dir)
		}
		return hasCode[dir]
	}
	for _, name := range files.Leaves() {
		findDirectoryWithoutCode(name, readOnce)
	}
	return hasCode
}

// isSharedMemory is true of the index that SQLite rebuilds from its log.
func (d Data) isSharedMemory(name string) bool {
	database, isIndex := strings.CutSuffix(name, "-shm")
	return isIndex && slices.Contains(d.rule.Databases, database)
}

// firstStart tells the files that a container's first start has left, and that are unchanged since. A later
// start may have rewritten what users had stored, so it explains nothing.
type firstStart struct {
	created, end    time.Time
	files           layer.Files
	headerOf        func(name string) *tar.Header // nil if unknown
	timeOfDirectory func(dir string) time.Time    // for one without a header; zero if unknown
}

func (s firstStart) explains(name string) bool {
	h := s.headerOf(name)
	if h == nil {
		return false
	}
	isEmptyJournal := h.Size == 0 && (strings.HasSuffix(name, "-wal") || strings.HasSuffix(name, "-journal"))
	if isEmptyJournal || strings.HasSuffix(name, "-shm") { // a reader touches those too
		return true
	}
	if !s.covers(h.ModTime) {
		return false
	}

	// An older file of the image has only got another owner or mode.
	isOlderThanContainer := h.ModTime.Before(s.created.Truncate(time.Second))
	if !isOlderThanContainer || !s.files.IsAdded(name) {
		return true
	}

	// "cp -a" and "docker cp" keep a file's time, so only its directories show when it came.
	top := cmp.Or(findDataDirectory(name), path.Dir(name))
	for dir := path.Dir(name); s.covers(s.timeOf(dir)); dir = path.Dir(dir) {
		if dir == top {
			return true
		}
	}
	return false
}

func (s firstStart) timeOf(dir string) time.Time {
	if h := s.headerOf(dir); h != nil {
		return h.ModTime
	}
	return s.timeOfDirectory(dir)
}

func (s firstStart) covers(at time.Time) bool { return at.Unix() > 0 && !at.After(s.end) }

// IsEmpty reports whether there is no data.
func (d Data) IsEmpty() bool { return len(d.Files.Roots) == 0 }

// Place is a directory of data, or a single file whose directory has more than data.
type Place struct {
	Path        string
	Files       []string // of a single file: itself and its journal. Nil for a directory.
	HasDatabase bool
	UID, GID    int // of its first file
}

// ListPlaces groups the files by what a volume could take the place of.
func (d Data) ListPlaces() (places []Place) {
	for _, name := range d.Files.Leaves() {
		dir := d.findDirectory(name)
		at := cmp.Or(dir, d.rule.wholeOf(name))
		i := slices.IndexFunc(places, func(p Place) bool { return p.Path == at })
		if i < 0 {
			i = len(places)
			owner := cmp.Or(d.inventory.Header(name), &tar.Header{})
			places = append(places, Place{Path: at, UID: owner.Uid, GID: owner.Gid})
		}

		if findPlace(d.rule.Databases, name) != "" {
			places[i].HasDatabase = true
		}
		if dir == "" {
			places[i].Files = append(places[i].Files, name)
		}
	}
	return places
}

// usualCodePlace may have code that layer.Files.HasCodeIn does not recognise. A volume there would hide the next release.
const usualCodePlace = "/app"

// findDirectory returns the outermost directory around a file that has only data, or "".
func (d Data) findDirectory(name string) (outermost string) {
	named := findDirectoryWithoutCode(name, func(dir string) bool { return d.hasCode[dir] })
	candidates := slices.Concat([]string{named}, d.rule.Extra, d.rule.Databases)
	if listed, isCarried := d.rule.findListed(name); isCarried {
		candidates = append(candidates, listed)
	}

	for _, dir := range candidates {
		isSuitable := dir != "" && dir != usualCodePlace && strings.HasPrefix(name, dir+"/")
		if isSuitable && (outermost == "" || len(dir) < len(outermost)) {
			outermost = dir
		}
	}
	return outermost
}

// findDirectoryWithoutCode returns a file's directory of users' data or, if that has code, the outermost one
// below it that has none. It may return "".
func findDirectoryWithoutCode(name string, hasCode func(dir string) bool) string {
	dir := findDataDirectory(name)
	for dir != "" && hasCode(dir) {
		below, _, isDirectory := strings.Cut(strings.TrimPrefix(name, dir+"/"), "/")
		if !isDirectory {
			return ""
		}
		dir += "/" + below
	}
	return dir
}
