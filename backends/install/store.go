package install

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/poll"
	"ringside/backends/base/records"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
)

// Source is the source name of a Store.
const Source = "installs"

// Facts holds the records, by host. The records and the map are never modified.
type Facts struct{ Records map[string]*Record }

// Store stores one record file per host, so that all consoles running as the same user see
// the same installs.
type Store struct {
	Profiles []*Profile
	Notes    Notes // nil if nothing is shared with other accounts
	Learnt   *Identities

	dir     string
	fleet   string // see fleetKey
	hosts   []fleet.Host
	once    *poll.Source
	changed chan struct{}
	planned sync.Map // by host: the time of a plan that no record shows yet

	mu     sync.Mutex
	cache  records.Cache[Record]
	lists  map[string]listed // by file
	shared map[string]note   // by host
	last   *Facts
	logs   map[string]*lateLogs // by profile
}

// NewStore returns a Store for a fleet's installs. It does no I/O.
func NewStore(f *fleet.Fleet, stateDir string) *Store {
	b := &Store{Learnt: newIdentities(f, stateDir), fleet: fleetKey(f.File), lists: map[string]listed{}, shared: map[string]note{}, hosts: f.Hosts, changed: make(chan struct{}, 1), last: &Facts{}, logs: map[string]*lateLogs{}}
	if stateDir != "" {
		b.dir = filepath.Join(stateDir, "installs")
	}
	for _, spec := range fleet.Profiles.Of(f) {
		b.Profiles = append(b.Profiles, newProfile(f, spec, b.dir))
	}
	b.once = poll.New(Source, time.Minute, 20*time.Second, func(context.Context) (any, error) { return b.Facts() })
	return b
}

// Profile finds a profile by name.
func (b *Store) Profile(name string) (*Profile, error) {
	if i := slices.IndexFunc(b.Profiles, func(p *Profile) bool { return p.Name == name }); i >= 0 {
		return b.Profiles[i], nil
	}
	return nil, fmt.Errorf("there is no profile %q under installs: in ringside.yaml", name)
}

// Name implements watch.Source, as do Read and Watch.
func (b *Store) Name() string { return Source }

func (b *Store) Read(ctx context.Context, report func(fleet.Reading)) { b.once.Read(ctx, report) }

// Watch reports only changes. It polls every second after a recent change, and less often
// otherwise.
func (b *Store) Watch(ctx context.Context, report func(fleet.Reading)) {
	var was any
	var moved time.Time
	for ctx.Err() == nil {
		b.Read(ctx, func(r fleet.Reading) {
			if ctx.Err() != nil || r.Err == nil && r.Facts == was {
				return
			}
			if was != nil {
				moved = time.Now()
			}
			was = r.Facts
			report(r)
		})
		wait := 15 * time.Second
		if time.Since(moved) < time.Hour {
			wait = time.Second
		}
		retry.Rest(ctx, retry.OnBeat(wait, time.Second), b.changed)
		retry.Rest(ctx, 100*time.Millisecond, nil) // batch host updates, which arrive in bursts
	}
}

// Facts reads all records. It returns the same pointer as long as nothing changes.
func (b *Store) Facts() (*Facts, error) {
	files, err := os.ReadDir(b.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	records := map[string]*Record{}
	for _, file := range files {
		if host, ok := hostOf(file.Name()); ok {
			if r, err := b.load(host); err != nil {
				return nil, err
			} else if r != nil {
				records[host] = r
			}
		}
	}
	if !maps.Equal(records, b.last.Records) {
		b.last = &Facts{records}
	}
	return b.last, nil
}

// load returns the record of a host, or nil. The caller holds b.mu.
func (b *Store) load(host string) (*Record, error) {
	path, r, err := b.find(host)
	if r == nil {
		return nil, err
	}
	if late := b.late(path, *r); late != nil {
		b.cache.Amend(path, late)
		r = late
	}
	return r, nil
}

func (b *Store) stored(path, host string) (*Record, error) {
	return b.cache.Load(path, bound.Small, Record{Host: host, Run: "unknown", Used: true, Missing: "its record is damaged", Cause: "install it again, or set it aside"})
}

// Record returns a host's record. Its Run is empty if the host was never installed.
func (b *Store) Record(host string) (Record, error) {
	if b.dir == "" {
		return Record{}, errors.New("there is no directory for Ringside's state; set HOME or XDG_STATE_HOME")
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	r, err := b.load(host)
	if r == nil {
		return Record{Host: host}, err
	}
	return *r, nil
}

// Put replaces the record of a host.
func (b *Store) Put(r Record) error {
	if r.Machine != nil {
		r.Fleet = b.fleet
	}
	b.mu.Lock()
	path, _, err := b.find(r.Host)
	b.mu.Unlock()
	if err == nil {
		err = records.Save(path, r)
	}
	b.mu.Lock()
	b.cache.Forget(path)
	b.share(&r)
	b.mu.Unlock()
	b.planned.Delete(r.Host)
	select {
	case b.changed <- struct{}{}:
	default:
	}
	return err
}
