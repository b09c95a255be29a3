package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"ringside/backends/base/poll"
	"ringside/backends/base/records"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// Record is what Ringside remembers about one change on one host.
type Record struct {
	Preview *Preview  `json:"preview,omitempty"` // nil once the change is applied
	Applied string    `json:"applied,omitempty"` // the revision last seen on the host
	At      time.Time `json:"at,omitzero"`       // when Applied was recorded
	With    string    `json:"with,omitempty"`    // the Behaviour that it was applied with
	Owed    []string  `json:"owed,omitempty"`    // units that need a restart to load their files

	// These are about Applied too.
	Selections []string          `json:"selections,omitempty"` // each Options.Selection that has run; nil if only the whole change has
	Values     map[string]string `json:"values,omitempty"`     // the latest Options.Values

	GotSecrets bool `json:"got_secrets,omitempty"` // some application has had one in -e, so its files may still hold it

	Run     string         `json:"run,omitempty"`                  // the last run that began on the host
	Wave    string         `json:"wave,omitempty"`                 // its Play, if Ansible ran on this machine
	Open    bool           `json:"open,omitempty"`                 // whether that run is unfinished, as far as we know
	Before  map[string]int `json:"before,omitempty"`               // the units' process IDs before that run; 0 if stopped
	Running []string       `json:"running,omitempty"`              // the units in which systemd saw processes before that run
	Failed  string         `json:"failed,omitempty" redact:"text"` // kept until a later run or preview succeeds
	Started []string       `json:"started,omitempty"`              // units that the run started although they were on hold
	Down    []string       `json:"down,omitempty"`                 // units that were up before that run, and stopped after its rollback
	Lasting []Effect       `json:"lasting,omitzero"`               // what that run did that a rollback leaves

	Lost   string   `json:"lost,omitempty" redact:"text"` // what no longer works since a run, until it is mended, rolled back or accepted
	Tried  []string `json:"tried,omitempty"`              // the kinds of effects that led to it
	Worked string   `json:"worked,omitempty"`             // the last good reading, if Run was part of another run and has no record of its own

	OldBoot string `json:"old_boot,omitempty"` // a boot ID that a run was to end, and has not

	// Unloaded has the files of unlisted units that a failed run was to restart, by unit.
	Unloaded map[string][]string `json:"unloaded,omitempty"`
}

// NoteApplied records that the host has a revision of a change, as far as the options select it.
func (r *Record) NoteApplied(c fleet.Change, revision string, o Options) {
	r.GotSecrets = r.GotSecrets || o.CarriesSecrets()
	selections := []string{o.Selection()}
	if r.Applied == revision && cmp.Or(r.With, Behaviour(c)) == Behaviour(c) {
		selections = append(selections, r.listSelections()...)
	}
	slices.Sort(selections)

	r.Applied = revision
	r.With = Behaviour(c)
	r.Values = o.Values
	r.Selections = slices.Compact(selections)
	if slices.Equal(r.Selections, []string{""}) {
		r.Selections = nil
	}
}

func (r Record) listSelections() []string {
	if r.Selections == nil {
		return []string{""}
	}
	return r.Selections
}

func (r Record) hasRun(o Options) bool { return slices.Contains(r.listSelections(), o.Selection()) }

// Preview is the result of a dry run on one host.
type Preview struct {
	Key      string                      `json:"key"` // see Facts.Key
	At       time.Time                   `json:"at"`
	Held     []string                    `json:"held,omitempty"` // the units on hold at the time
	Units    map[string]survey.UnitState `json:"units,omitempty"`
	Effects  []Effect                    `json:"effects,omitempty"`
	Refused  string                      `json:"refused,omitempty" redact:"text"` // see Refusal
	Error    string                      `json:"error,omitempty" redact:"text"`
	Tried    bool                        `json:"tried,omitempty"`    // the refusal came during the dry run
	Partial  bool                        `json:"partial,omitempty"`  // Error is a failed task, and Effects are those before it
	Outline  string                      `json:"outline,omitempty"`  // the dry run of a playbook that it came from; see Store.Outline
	Users    []string                    `json:"users,omitempty"`    // as whom that playbook's tasks run
	Hold     string                      `json:"hold,omitempty"`     // see Run.PuppetHold; it is also the Refused
	Unmarked bool                        `json:"unmarked,omitempty"` // it is Refused only because it has no marker, and has Effects
	Boot     string                      `json:"boot,omitempty"`
	Ran      []string                    `json:"ran,omitempty"`    // see TasksThatRan
	Unread   []string                    `json:"unread,omitempty"` // other hosts, whose facts are missing

	HoldHidden bool `json:"hold_hidden,omitempty"` // see Run.PuppetHold
}

// Facts is an immutable snapshot of a change's state.
type Facts struct {
	Change   fleet.Change
	Revision string
	VCS      string
	Files    Bundle            // without their contents
	Records  map[string]Record // by host
	Busy     map[string]bool   // hosts that this process is previewing

	Options Options // of the run that the facts are judged for; a store's own facts have none
}

// Key identifies the files and the options they are run with. A preview is valid only for
// the key it was made with.
func (f *Facts) Key() string {
	c := f.Change
	key := fmt.Sprintf("%s %q", f.Revision, append([]string{c.Environment, c.Entry(), c.Program, c.DryRun, fmt.Sprint(c.Sudo)}, c.Args...))
	if c.Playbook != "" {
		key += " playbook"
	}
	return key + f.Options.key()
}

// Store stores the records of one change, one file per host, so that several processes can
// share them. As a source, it reads only local files.
type Store struct {
	*poll.Source
	Change fleet.Change
	Hosts  []fleet.Host
	Fleet  []fleet.Host            // all hosts, since a playbook may delegate to any
	Units  map[string][]fleet.Unit // by host
	Dir    string                  // directory of the change's files

	state string // directory of the records

	mu      sync.Mutex
	bundle  Bundle // without the file contents
	scanned time.Time
	cache   records.Cache[Record]
	busy    map[string]bool

	unconcealed map[string][]Effect // by host; see KeepDiffs
}

const (
	every     = 30 * time.Second
	readLimit = 20 * time.Second
	rescan    = 5 * time.Second // minimum interval between rehashes of the directory
)

// Stores returns a book for each of a fleet's changes. Records are stored under stateDir.
func Stores(f *fleet.Fleet, stateDir string) (out []*Store) {
	var units map[string][]fleet.Unit
	for _, c := range fleet.Changes.Of(f) {
		if units == nil {
			units = f.UnitsByHost()
		}
		b := &Store{Change: c, Hosts: c.Selects(f), Fleet: f.Hosts, Units: units, Dir: c.Dir(f), busy: map[string]bool{}}
		if stateDir != "" {
			b.state = filepath.Join(stateDir, "changes", c.Name)
		}
		b.Source = poll.New("change/"+c.Name, every, readLimit, b.read)
		out = append(out, b)
	}
	return out
}

// Target returns the change as a target.
func (b *Store) Target() fleet.Target {
	return fleet.Target{Kind: fleet.KindChange, Name: b.Change.Name, Environment: b.Change.Environment}
}

// Fed returns the host's units that the change configures.
func (b *Store) Fed(host string) []fleet.Unit {
	return slices.DeleteFunc(slices.Clone(b.Units[host]), func(u fleet.Unit) bool {
		return b.Change.Units != nil && !slices.Contains(b.Change.Units, u.Name)
	})
}

func (b *Store) read(ctx context.Context) (any, error) {
	b.mu.Lock()
	recent := time.Since(b.scanned) < rescan
	b.mu.Unlock()
	if recent {
		return b.facts()
	}
	return b.Facts(ctx)
}

// Facts hashes the directory and reads the records.
func (b *Store) Facts(ctx context.Context) (*Facts, error) {
	if err := b.note(scan(ctx, b.Dir, b.Change, io.Discard)); err != nil {
		return nil, err
	}
	return b.facts()
}

// Pack is like Facts, but also returns the files for Stage.
func (b *Store) Pack(ctx context.Context) (*Facts, Bundle, error) {
	bundle, err := pack(ctx, b.Dir, b.Change)
	if err := b.note(bundle, err); err != nil {
		return nil, bundle, err
	}
	f, err := b.facts()
	if err == nil {
		f.Revision = bundle.Revision // another scan may have run in the meantime
	}
	return f, bundle, err
}

func (b *Store) note(bundle Bundle, err error) error {
	if err != nil {
		return &fleet.Error{Where: "change " + b.Change.Name, Op: "read its directory", Why: sanitize.Line(err.Error()), Err: err}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	bundle.archive, bundle.sums = nil, nil
	b.bundle, b.scanned = bundle, time.Now()
	return nil
}

func (b *Store) facts() (f *Facts, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f = &Facts{
		Change:   b.Change,
		Revision: b.bundle.Revision,
		VCS:      b.bundle.VCS,
		Files:    b.bundle,
		Records:  make(map[string]Record, len(b.Hosts)),
		Busy:     maps.Clone(b.busy),
	}
	for _, h := range b.Hosts {
		if f.Records[h.Name], err = b.load(h.Name); err != nil {
			return nil, err
		}
	}
	return f, nil
}

func (b *Store) path(host string) string { return filepath.Join(b.state, host+".json") }

// load returns the record of a host. The caller holds b.mu.
func (b *Store) load(host string) (r Record, err error) {
	if b.state == "" {
		return r, errors.New("there is no directory for Ringside's state; set HOME or XDG_STATE_HOME")
	}
	stored, err := b.cache.Load(b.path(host), 4*maxReport, Record{Failed: "its record is damaged"})
	if stored == nil {
		return r, err
	}
	return *stored, nil
}

// Record returns the record of a host.
func (b *Store) Record(host string) (Record, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.load(host)
}

// Update changes the record of a host. The change function must replace slices and maps,
// not modify them.
func (b *Store) Update(host string, change func(*Record)) error {
	defer b.Refresh()
	b.mu.Lock()
	defer b.mu.Unlock()
	r, err := b.load(host)
	if err != nil {
		return err
	}
	change(&r)
	return records.Save(b.path(host), r)
}

// SetBusy records that a preview on a host has started or ended, and reports whether the
// state changed.
func (b *Store) SetBusy(host string, busy bool) bool {
	defer b.Refresh()
	b.mu.Lock()
	defer b.mu.Unlock()
	was := b.busy[host]
	b.busy[host] = busy
	return was != busy
}
