package swift

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/swift/ring"
)

// Rings holds the parsed ring files and swift.conf. It is immutable once reported.
type Rings struct {
	Cluster string
	From    string               // "/etc/swift", "sw001:/etc/swift"
	Rings   []ring.Named         // readable rings: account, container, then policies by index
	Changed map[string]time.Time // modification times, by ring name
	Broken  []Broken             // unreadable files; a ring that was read earlier stays in Rings too
	Conf    *ring.Conf           // nil without a readable swift.conf; all policies then count as replicated
	ConfMD5 string               // "" without a swift.conf
	Notices []string

	Builders  map[string]*ring.Builder // by ring name, for builder files found next to the rings
	Composite []string                 // the rings whose builder file only names other builders

	// Versions maps a ring name and an MD5 to a version, for files seen while watching or
	// found in the builder's backups.
	Versions map[string]map[string]int

	once  sync.Once
	frame *frame
}

// Broken describes a file that could not be read.
type Broken struct{ Name, Why string } // Name: "object.ring.gz", "swift.conf"

// Ring finds a ring by its name, such as "account" or "object-1".
func (r *Rings) Ring(name string) (ring.Named, bool) {
	if r != nil {
		for _, n := range r.Rings {
			if n.Name == name {
				return n, true
			}
		}
	}
	return ring.Named{}, false
}

// Local ring files are polled often. Remote ones are polled rarely, but also as soon as a
// node reports an unknown checksum.
const (
	localEvery   = 10 * time.Second
	remoteEvery  = 10 * time.Minute
	remoteAgain  = 30 * time.Second // minimum time between fetches
	remoteLimit  = 60 * time.Second
	maxRingFile  = 64 << 20
	maxRingFiles = 64
)

// ringFileName matches the names of ring and builder files.
var ringFileName = lazyregexp.New(`^((?:account|container|object)(?:-[1-9][0-9]{0,5})?)\.(ring\.gz|builder)$`)

func isRing(name string) bool {
	m := ringFileName.FindStringSubmatch(name)
	return m != nil && m[2] == "ring.gz"
}

// file is an entry in a listing. Its stamp changes whenever its content does.
type file struct {
	name    string
	stamp   string
	changed time.Time // modification time; zero if the listing lacks it
}

// content is the result of reading a file.
type content struct {
	data    []byte
	changed time.Time
	err     error
}

// A store is a source of ring files: a local directory or a remote host.
type store interface {
	list(ctx context.Context) ([]file, error)
	read(ctx context.Context, names []string) (map[string]content, error)
	backup(name, md5 string) (version int, found bool) // looks up an older ring file
	listBackups(ctx context.Context) ([]string, error)
	readBackup(ctx context.Context, file string) ([]byte, error)
}

// ringWatch reads the ring files when they change.
type ringWatch struct {
	cluster *Cluster
	store   store
	refresh chan struct{}
	every   time.Duration

	now    *Rings
	stamps map[string]string

	mu    sync.Mutex
	shown *Rings                     // copy of now for other goroutines
	heard map[string]map[string]bool // unrecognized MD5s reported by nodes, by ring
	fresh bool                       // whether heard has new entries
}

const confName = "swift.conf"

func newRingWatch(c *Cluster) *ringWatch {
	w := &ringWatch{cluster: c, refresh: make(chan struct{}, 1), every: localEvery, stamps: map[string]string{}, heard: map[string]map[string]bool{}}
	if c.spec.Rings.SSH == "" {
		w.store = &directory{path: c.spec.Rings.Path, conf: c.spec.SwiftConf}
	} else {
		w.store = &remote{ssh: c.ssh, path: c.spec.Rings.Path, conf: c.spec.SwiftConf}
		w.every = remoteEvery
	}
	return w
}

// watch polls the rings until ctx is done, calling changed with each new Rings.
func (w *ringWatch) watch(ctx context.Context, report func(fleet.Reading), changed func(*Rings)) {
	back := retry.Backoff{Min: time.Second, Max: time.Minute}
	if w.cluster.spec.Rings.SSH != "" {
		back.Min = 5 * time.Second // each attempt is an ssh login
	}
	for ctx.Err() == nil {
		before := w.now
		r, err := w.read(ctx, report)
		wait := pace(w.every)
		if err != nil {
			wait = back.Next()
		} else {
			back.Reset()
		}
		if r != nil && r != before {
			changed(r)
		}
		timer := time.NewTimer(wait)
		select {
		case <-ctx.Done():
		case <-w.refresh:
			if w.every == remoteEvery { // coalesce the burst of requests after a ring push
				retry.Rest(ctx, remoteAgain/10, nil)
			}
		case <-timer.C:
		}
		timer.Stop()
	}
}

// read checks for changes and reports the result. It returns an error only if there is no
// usable ring at all.
func (w *ringWatch) read(ctx context.Context, report func(fleet.Reading)) (*Rings, error) {
	began := time.Now()
	err := w.update(ctx)
	if ctx.Err() != nil {
		return w.now, ctx.Err()
	}
	r := fleet.Reading{Source: RingsSource(w.cluster.spec.Name), At: time.Now(), Took: time.Since(began)}
	if r.Err = w.cluster.fail("rings", "read "+w.from(), err); r.Err == nil {
		r.Facts = w.now
	}
	report(r)
	return w.now, r.Err
}

func (w *ringWatch) from() string {
	return strings.TrimPrefix(w.cluster.spec.Rings.SSH+":"+w.cluster.spec.Rings.Path, ":")
}

// update rereads the files that changed and builds a new Rings.
func (w *ringWatch) update(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, remoteLimit)
	defer cancel()
	files, err := w.store.list(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(files, func(f file) bool { return isRing(f.name) }) {
		return &reason{Trouble: BadFile, Why: "no *.ring.gz files found", Hint: "check the path to the ring files"}
	}
	if len(files) > maxRingFiles {
		return &reason{Trouble: BadFile, Why: fmt.Sprintf("more than %d ring files", maxRingFiles)}
	}
	var fresh []string
	stamps := map[string]string{}
	for _, f := range files {
		stamps[f.name] = f.stamp
		if w.stamps[f.name] != f.stamp {
			fresh = append(fresh, f.name)
		}
	}
	wanted := w.unknown()
	if len(fresh) == 0 && len(stamps) == len(w.stamps) && w.now != nil && wanted == nil {
		return nil
	}
	contents, err := w.store.read(ctx, fresh)
	if err != nil {
		return err
	}
	now := w.build(stamps, contents)
	if len(now.Rings) == 0 { // damaged files are tolerated unless all are damaged
		b := now.Broken[len(now.Broken)-1]
		return &reason{Trouble: BadFile, Why: "all ring files are damaged: " + b.Name + ": " + b.Why, Hint: "copy them from a node"}
	}
	w.now, w.stamps = now, stamps
	w.findVersions(wanted)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.shown = w.now
	return nil
}

// seen returns the latest Rings, or nil if there is none yet.
func (w *ringWatch) seen() *Rings {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.shown
}

// build returns a Rings for the current files, parsing those in contents and reusing the
// rest.
func (w *ringWatch) build(stamps map[string]string, contents map[string]content) *Rings {
	old := w.now
	if old == nil {
		old = &Rings{Versions: w.cluster.memory.Versions}
	}
	r := &Rings{Cluster: w.cluster.spec.Name, From: w.from(), Changed: map[string]time.Time{}, Versions: map[string]map[string]int{}, Builders: map[string]*ring.Builder{}}
	for name, known := range old.Versions {
		r.Versions[name] = maps.Clone(known)
	}
	w.buildConf(r, old, stamps, contents)
	for _, file := range slices.Sorted(maps.Keys(stamps)) {
		m := ringFileName.FindStringSubmatch(file)
		if m == nil {
			continue
		}
		c, fresh := contents[file]
		if !fresh {
			if i := slices.IndexFunc(old.Broken, func(b Broken) bool { return b.Name == file }); i >= 0 {
				r.Broken = append(r.Broken, old.Broken[i])
			}
		}
		if m[2] == "builder" {
			r.addBuilder(old, file, m[1], c, fresh)
		} else {
			r.addRing(old, w.cluster.parsed, file, m[1], c, fresh)
		}
	}
	if r.Conf != nil {
		for _, p := range r.Conf.Policies {
			if _, there := stamps[p.RingName()+".ring.gz"]; !there {
				r.Broken = append(r.Broken, Broken{p.RingName() + ".ring.gz", "missing, but swift.conf defines policy " + p.Name})
			}
		}
	}
	slices.SortStableFunc(r.Rings, func(a, b ring.Named) int {
		return cmp.Or(slices.Index(Kinds, a.Kind)-slices.Index(Kinds, b.Kind), a.Policy.Index-b.Policy.Index)
	})
	return r
}

// addRing adds a ring, parsing it if it has changed. If it is unchanged or has become
// unreadable, the previous version is kept.
func (r *Rings) addRing(old *Rings, cache *ringCache, file, name string, c content, fresh bool) {
	before, known := old.Ring(name)
	parsed, written := before.Ring, old.Changed[name]
	if fresh {
		if now, err := parse(file, c, cache.parse); err != nil {
			r.Broken = append(r.Broken, Broken{file, sanitize.Line(err.Error())})
		} else {
			parsed, written, known = now, c.changed, true
		}
	}
	if !known {
		return
	}
	n, err := ring.Name(parsed, name, r.Conf)
	if err != nil { // the ring contradicts swift.conf but is still worth showing
		r.Notices = append(r.Notices, sanitize.Line(err.Error()))
	}
	r.Rings = append(r.Rings, n)
	r.Changed[name] = written
	if r.Versions[name] == nil {
		r.Versions[name] = map[string]int{}
	}
	r.Versions[name][parsed.File().MD5] = parsed.Version()
}

// parse parses a file's content, or returns the error from reading it.
func parse[T any](name string, c content, read func(string, []byte) (*T, error)) (*T, error) {
	if c.err != nil {
		return nil, c.err
	}
	return read(name, c.data)
}

func (r *Rings) addBuilder(old *Rings, file, name string, c content, fresh bool) {
	b, known := old.Builders[name], old.Builders[name] != nil
	if !fresh && slices.Contains(old.Composite, name) {
		r.Composite = append(r.Composite, name)
	}
	if fresh {
		now, err := parse(file, c, ring.ParseBuilder)
		if errors.Is(err, ring.ErrComposite) {
			r.Composite, known = append(r.Composite, name), false
		} else if err != nil {
			r.Broken = append(r.Broken, Broken{file, sanitize.Line(err.Error())})
		} else {
			b, known = now, true
		}
	}
	if known {
		r.Builders[name] = b
	}
}

func (w *ringWatch) buildConf(r, old *Rings, stamps map[string]string, contents map[string]content) {
	_, there := stamps[confName]
	c, fresh := contents[confName]
	switch {
	case !there:
		r.Notices = append(r.Notices, "cannot read swift.conf: policies are assumed to be replicated, and paths cannot be located")
	case !fresh:
		r.Conf, r.ConfMD5 = old.Conf, old.ConfMD5
	case c.err != nil:
		r.Conf, r.ConfMD5 = old.Conf, old.ConfMD5
		r.Broken = append(r.Broken, Broken{confName, sanitize.Line(c.err.Error())})
	default:
		sum := md5.Sum(c.data)
		r.ConfMD5 = hex.EncodeToString(sum[:])
		conf, err := ring.ParseConf(confName, c.data)
		if err != nil {
			r.Broken = append(r.Broken, Broken{confName, sanitize.Line(err.Error())})
			conf = old.Conf // keep the previous policies, if any
		}
		r.Conf = conf
	}
	if r.Conf != nil {
		r.Notices = append(r.Notices, r.Conf.Notices...)
	}
}

// hear records a node's ring MD5s. An unrecognized MD5 belongs either to a newly pushed
// ring or to a builder backup, so it triggers a single search of the rings and the backups.
func (w *ringWatch) hear(sums map[string]string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var versions map[string]map[string]int
	if w.shown != nil {
		versions = w.shown.Versions
	}
	for name, sum := range sums {
		if _, known := versions[name][sum]; known || sum == "" || w.heard[name][sum] {
			continue
		}
		if w.heard[name] == nil {
			w.heard[name] = map[string]bool{}
		}
		w.heard[name][sum] = true
		w.fresh = true
		token(w.refresh)
	}
}

// heardMore reports whether there are new MD5s to search for.
func (w *ringWatch) heardMore() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.fresh
}

// unknown returns the unrecognized MD5s, or nil if none were added since the last call.
func (w *ringWatch) unknown() map[string][]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.fresh {
		return nil
	}
	w.fresh = false
	out := map[string][]string{}
	for name, sums := range w.heard {
		out[name] = slices.Collect(maps.Keys(sums))
	}
	return out
}

// findVersions looks up ring versions by MD5 in the backups.
func (w *ringWatch) findVersions(wanted map[string][]string) {
	for name, sums := range wanted {
		for _, sum := range sums {
			if v, found := w.store.backup(name, sum); found {
				if w.now.Versions[name] == nil {
					w.now.Versions[name] = map[string]int{}
				}
				w.now.Versions[name][sum] = v
			}
		}
	}
}

// fileTrouble explains a file system error.
func fileTrouble(path string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return &reason{Trouble: BadFile, Why: path + " does not exist", Hint: `check the cluster's "rings" setting`}
	case errors.Is(err, fs.ErrPermission):
		return &reason{Trouble: BadFile, Why: "permission denied on " + path, Hint: "ring files are usually world-readable, but swift.conf is readable only by group swift"}
	}
	return &reason{Trouble: BadFile, Why: sanitize.Line(err.Error())}
}
