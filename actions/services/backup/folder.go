package backup

import (
	"archive/tar"
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/services/data"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker/dump"
)

// Manifest describes a backup. Its JSON is stored there, so names never change.
type Manifest struct {
	Format      int       `json:"format"`
	Service     string    `json:"service"`
	Environment string    `json:"environment,omitempty"`
	Project     string    `json:"project,omitempty"`
	Site        string    `json:"site,omitempty"` // the service's URL, if it has one; earlier releases left it out
	Alias       string    `json:"name,omitempty"` // backups.offsite.name
	Engines     []string  `json:"engines"`
	Began       time.Time `json:"began"`
	Items       []Item    `json:"items"`
	LeftOut     []string  `json:"left_out,omitempty"` // on purpose or not
	Missing     []Gap     `json:"missing,omitempty"`  // with any, the backup is incomplete
	Excepted    []string  `json:"excepted,omitempty"` // see record.Backup

	Release Release           `json:"release,omitzero"` // the live one
	Jobs    map[string]string `json:"jobs,omitempty"`   // see record.History.JobsOnData

	Occasion        string `json:"occasion,omitempty"` // see Entry.Occasion; it outlasts a new name
	BeforeMigration bool   `json:"before_migration,omitempty"`
	LiveRun         string `json:"live_run,omitempty"`    // the run that has deployed Release
	ForOffsite      bool   `json:"for_offsite,omitempty"` // it is to be copied, until it has the mark of that

	NewServerSince time.Time `json:"new_server_since,omitzero"` // see findNewServerSince
}

// Item is a source as it was saved.
type Item struct {
	data.Source
	Catalog  dump.Catalog `json:"catalog,omitzero"`
	Size     int64        `json:"size,omitempty"`     // of those databases on the server
	Files    []string     `json:"files"`              // one for each database, or the volume's archive
	Roles    string       `json:"roles,omitempty"`    // the file with PostgreSQL's
	Accounts string       `json:"accounts,omitempty"` // the file with MySQL's
	Without  []string     `json:"without,omitempty"`  // paths or databases that were not saved, and that a restore leaves alone

	Embedded  []string `json:"embedded,omitempty"`  // paths of the databases that were in use among the files
	Snapshots []string `json:"snapshots,omitempty"` // their archives

	wanted          []string // if set, only these paths are to be saved
	isDatabasesOnly bool
}

func (it Item) allFiles() []string {
	names := slices.Concat(it.Files, it.Snapshots)
	if file := cmp.Or(it.Roles, it.Accounts); file != "" {
		names = append(names, file)
	}
	return names
}

// needsFormat2 reports whether a release that knows only format 1 would restore the item wrongly.
func (it Item) needsFormat2() bool { return it.Snapshots != nil || it.Directory != "" || it.Unnamed }

const (
	newestFormat = 2
	manifestFile = "backup.json"
	sumsFile     = "SHA256SUMS" // as sha256sum writes it
	ignoreFile   = ".gitignore"
	draftEnding  = ".partial"
)

// draft is a backup that is being written. It gets its name only once it is whole.
type draft struct {
	dir   string
	sums  strings.Builder
	meter meter

	reserve int64 // of the disk, which stays free for the manifest and for other programs
	room    int64 // what may be written before the disk is asked again

	isBesideLiveData bool // which then needs room to grow
	floor            *floor
}

func draftOf(dir string) string {
	return filepath.Join(filepath.Dir(dir), "."+filepath.Base(dir)+draftEnding)
}

func beginDraft(dir string, pr actions.Progress) (*draft, error) {
	removeDeadDrafts(filepath.Dir(dir))
	d := &draft{dir: draftOf(dir), meter: meter{pr: pr}}
	if err := os.RemoveAll(d.dir); err != nil {
		return nil, err
	}

	free, _ := findRoom(dir)
	d.reserve = min(max(free/20, minReserve), maxReserve)
	if err := os.MkdirAll(d.dir, 0o700); err != nil {
		return nil, err
	}
	if err := addNote(d.dir, ignoreFile, "*\n"); err != nil {
		return nil, errors.Join(err, os.RemoveAll(d.dir))
	}
	return d, nil
}

// addNote adds a small file that has no checksum.
func addNote(dir, name, text string) error {
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

const (
	minReserve = 64 << 10
	maxReserve = 256 << 20
)

// findRoom returns the free space for a directory, which need not exist yet.
func findRoom(dir string) (free int64, isKnown bool) {
	d, isKnown := measureDisk(dir)
	return d.free, isKnown
}

func (d *draft) checkRoom(size int64) error {
	reserve := d.reserve
	if d.isBesideLiveData {
		reserve = max(reserve, data.Margin(d.meter.done+max(size, syncEvery)))
	}

	aboveFloor := d.floor.makeRoom(size, reserve)
	free, isKnown := findRoom(d.dir)
	if isKnown && size > free-reserve {
		why := fmt.Errorf("no space left for it in %s", filepath.Dir(d.dir))
		if d.isBesideLiveData {
			why = fmt.Errorf("%w, since %s must stay free for the live data", why, human.Size(reserve))
		}
		return noRoomError{why}
	}
	d.room = min(free-reserve, aboveFloor, syncEvery)
	return nil
}

// Write counts what goes into the draft's files, and fails before the disk is full.
func (d *draft) Write(p []byte) (int, error) {
	if size := int64(len(p)); size > d.room {
		if err := d.checkRoom(size); err != nil {
			return 0, err
		}
	}
	d.room -= int64(len(p))
	return d.meter.Write(p)
}

func (d *draft) has(name string) bool {
	_, err := os.Lstat(filepath.Join(d.dir, name))
	return err == nil
}

var draftName = lazyregexp.New(`^\..+-\d{8}-\d{6}-\w{4}.*\.partial$`)

// removeDeadDrafts removes what killed runs have left, and nothing has written to for an hour.
func removeDeadDrafts(parent string) {
	isRecent := func(e os.DirEntry) bool {
		info, err := e.Info()
		return err != nil || time.Since(info.ModTime()) < time.Hour
	}

	entries, _ := os.ReadDir(parent) // it may not exist yet
	for _, e := range entries {
		if !draftName.MatchString(e.Name()) || isRecent(e) {
			continue
		}
		dir := filepath.Join(parent, e.Name())
		if files, err := os.ReadDir(dir); err == nil && !slices.ContainsFunc(files, isRecent) {
			_ = os.RemoveAll(dir) // the next backup tries again
		}
	}
}

// write adds a file, and returns once it is on disk. After an error, there is none.
func (d *draft) write(name string, fill func(io.Writer) error) (err error) {
	f, err := os.OpenFile(filepath.Join(d.dir, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	before := d.meter.done
	defer func() {
		f.Close()
		if err != nil {
			_ = os.Remove(f.Name()) // no manifest names it
			d.meter.done = before
		}
	}()

	disk := &writeBehind{file: f}
	defer disk.syncing.Wait()

	sum := sha256.New()
	out := bufio.NewWriterSize(io.MultiWriter(d, disk, sum), 256<<10)
	if err := fill(out); err != nil {
		return err
	}
	if err := cmp.Or(out.Flush(), disk.Sync(), f.Close()); err != nil {
		return err
	}
	fmt.Fprintf(&d.sums, "%x  %s\n", sum.Sum(nil), name)
	return nil
}

func (d *draft) writeArchive(name string, fill func(*tar.Writer) error) error {
	return d.write(name, func(w io.Writer) error {
		archive := tar.NewWriter(w)
		if err := fill(archive); err != nil {
			return err
		}
		return archive.Close()
	})
}

func (d *draft) finish(m Manifest, dir string) error {
	m.Format = 1
	if slices.ContainsFunc(m.Items, Item.needsFormat2) {
		m.Format = 2
	}

	d.reserve = 0
	d.isBesideLiveData = false
	err := d.write(manifestFile, func(w io.Writer) error {
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(m)
	})
	if err != nil {
		return err
	}

	if err := d.write(sumsFile, func(w io.Writer) error { _, err := io.WriteString(w, d.sums.String()); return err }); err != nil {
		return err
	}
	return ownfile.Publish(d.dir, dir)
}

// meter reports the bytes that are written to it as a step's progress.
type meter struct {
	pr          actions.Progress
	done, total int64
	reported    time.Time
}

func (m *meter) Write(p []byte) (int, error) {
	m.done += int64(len(p))
	if time.Since(m.reported) > time.Second/4 {
		m.reported = time.Now()
		m.pr.Amount(m.done, m.total, "bytes")
	}
	return len(p), nil
}

// folder is a finished backup.
type folder struct {
	Manifest
	dir  string
	sums map[string]string // by file
}

func exists(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, sumsFile))
	return err == nil
}

// openFolder reads and checks the manifest, but no other file.
func openFolder(dir string) (*folder, error) {
	sums, err := bound.File(filepath.Join(dir, sumsFile), bound.Small)
	if err != nil {
		return nil, fmt.Errorf("%s is not a backup: %w", dir, err)
	}
	f := &folder{dir: dir, sums: map[string]string{}}
	for line := range strings.Lines(string(sums)) {
		sum, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		f.sums[name] = sum
	}

	text, err := bound.File(filepath.Join(dir, manifestFile), bound.Small)
	if err != nil {
		return nil, err
	}
	if err := f.parseManifest(text); err != nil {
		return nil, err
	}
	f.bringUpToDate()
	return f, nil
}

// bringUpToDate gives a manifest the shape of today. Releases before 0.9 had the occasion only in the name.
func (f *folder) bringUpToDate() {
	if f.Occasion == "" {
		ending := strings.TrimPrefix(filepath.Base(f.dir), f.Service)
		f.Occasion = strings.ReplaceAll(safetyName.FindString(ending), "-", " ")
	}
}

var safetyName = lazyregexp.New(`before-(restore|upgrade|rollback|resume)`)

func sumOf(text []byte) string { return fmt.Sprintf("%x", sha256.Sum256(text)) }

func (f *folder) parseManifest(text []byte) error {
	switch {
	case sumOf(text) != f.sums[manifestFile], json.Unmarshal(text, &f.Manifest) != nil:
		return f.damaged(manifestFile)
	case f.Format < 1, f.Format > newestFormat:
		return fmt.Errorf("%s has format %d, which needs a newer Ringside", f.dir, f.Format)
	case slices.ContainsFunc(f.Items, Item.isMalformed):
		return f.damaged(manifestFile)
	}
	return nil
}

func (it Item) isMalformed() bool {
	if it.IsServer() {
		return !dump.Knows(it.Kind) || it.Catalog.Check() != nil || len(it.Files) != len(it.Catalog.Databases)
	}
	strays := slices.ContainsFunc(it.Embedded, func(name string) bool { return !isInVolume(name) })
	return strays || len(it.Files) > 1 || len(it.Files)+len(it.Snapshots) == 0
}

var errDamaged = errors.New("is damaged")

func (f *folder) damaged(name string) error {
	return fmt.Errorf("%s %w: it does not match %s", sanitize.Line(filepath.Join(f.dir, name)), errDamaged, sumsFile)
}

// read passes a file to use, with progress.
func (f *folder) read(name string, pr actions.Progress, use func(io.Reader) error) error {
	if info, err := os.Stat(filepath.Join(f.dir, name)); err != nil || !info.Mode().IsRegular() || !filepath.IsLocal(name) {
		return cmp.Or(err, f.damaged(name))
	}
	file, err := os.Open(filepath.Join(f.dir, name))
	if err != nil {
		return err
	}
	defer file.Close()

	info, err := file.Stat()
	if err != nil {
		return err
	}
	return use(io.TeeReader(file, &meter{pr: pr, total: info.Size()}))
}

// walk calls visit for each file of an archive.
func (f *folder) walk(name string, pr actions.Progress, visit func(*tar.Header, io.Reader) error) error {
	return f.read(name, pr, func(r io.Reader) error {
		files := tar.NewReader(bufio.NewReaderSize(r, 256<<10))
		for {
			header, err := files.Next()
			if err == nil {
				err = visit(header, files)
			} else if err == io.EOF {
				return nil
			}
			if err != nil {
				return err
			}
		}
	})
}

// check reads every file, and compares it with its checksum.
func (f *folder) check(ctx context.Context, pr actions.Progress) error {
	for _, it := range f.Items {
		for _, name := range it.allFiles() {
			sum := sha256.New()
			err := f.read(name, pr, func(r io.Reader) (err error) {
				for err == nil && ctx.Err() == nil {
					_, err = io.CopyN(sum, r, 64<<20)
				}
				return cmp.Or(ctx.Err(), err)
			})
			if err != io.EOF {
				return err
			}
			if fmt.Sprintf("%x", sum.Sum(nil)) != f.sums[name] {
				return f.damaged(name)
			}
		}
	}
	return nil
}
