// Package build runs Packer and docker build, and keeps a record of each build. A build runs under
// a supervisor process, which removes whatever the build leaves behind even if Ringside is killed.
package build

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/poll"
	"ringside/backends/base/records"
	"ringside/backends/fleet"
)

// Source is the name under which a Store reports.
const Source = "builds"

// State is the outcome of a build.
type State string

// Build states. Killed is never stored: it describes a running build whose process is gone.
const (
	Running    State = "running"
	Built      State = "built"
	Failed     State = "failed"
	Cancelled  State = "cancelled"
	Killed     State = "killed"
	RolledBack State = "rolled back"
)

// Record describes what one run built.
type Record struct {
	Build       string    `json:"build"`
	Run         string    `json:"run"`
	By          string    `json:"by"`
	State       State     `json:"state"`
	Error       string    `json:"error" redact:"text"`
	Began       time.Time `json:"began,omitzero"`
	Ended       time.Time `json:"ended,omitzero"`
	Environment string    `json:"environment"`
	Revision    string    `json:"revision"`
	Base        string    `json:"base"`
	BaseDigest  string    `json:"base_digest"`
	Image       string    `json:"image"`  // "repository:tag"
	Digest      string    `json:"digest"` // empty until the image is pushed
	Machines    []Machine `json:"machines"`
	Tail        []string  `json:"tail" redact:"text"` // the last lines of its log

	Private []string `json:"private_files,omitzero"` // see Leaks; nil in the records of release 0.5
}

// Pinned returns the pushed image by tag and digest, or "" if there is none.
func (r Record) Pinned() string {
	if r.Digest == "" {
		return ""
	}
	return r.Image + "@" + r.Digest
}

// Machine is a machine image: a file, or the ID of an image in a cloud.
type Machine struct {
	Builder string `json:"builder"` // its Packer builder type, such as qemu
	ID      string `json:"id"`
	File    string `json:"file"`
	Size    int64  `json:"size"`
	SHA256  string `json:"sha256"`
}

// Facts holds the records of each build, newest first. They are never modified.
type Facts struct{ Records map[string][]Record }

// Simulation takes the place of the build programs.
type Simulation interface {
	Run(ctx context.Context, command []string, dir string, out io.Writer) error
	EarlierBuilds() []byte // earlier builds, as a JSON list of records
}

// Store keeps the records and machine images of a fleet's builds in Ringside's state directory. It
// is a watch.Source.
type Store struct {
	*poll.Source
	Builds []fleet.Build

	fleet     *fleet.Fleet
	dir       string
	simulated Simulation
}

// NewStore prepares the builds of a fleet without reading anything. simulated may be nil.
func NewStore(f *fleet.Fleet, stateDir string, simulated Simulation) *Store {
	b := &Store{Builds: fleet.Builds.Of(f), fleet: f, simulated: simulated}
	if stateDir != "" {
		b.dir, _ = filepath.Abs(filepath.Join(stateDir, "builds"))
	}
	b.Source = poll.New(Source, 10*time.Second, 20*time.Second, func(context.Context) (_ any, err error) {
		facts := &Facts{map[string][]Record{}}
		for _, spec := range b.Builds {
			if facts.Records[spec.Name], err = b.Records(spec.Name); err != nil {
				return nil, err
			}
		}
		return facts, nil
	})
	return b
}

// Find returns a build by name.
func (b *Store) Find(name string) (fleet.Build, error) {
	if i := slices.IndexFunc(b.Builds, func(s fleet.Build) bool { return s.Name == name }); i >= 0 {
		return b.Builds[i], nil
	}
	return fleet.Build{}, fmt.Errorf("there is no build %q under builds: in ringside.yaml", name)
}

// Records returns the records of a build, newest first.
func (b *Store) Records(name string) (out []Record, _ error) {
	if b.simulated != nil && json.Unmarshal(b.simulated.EarlierBuilds(), &out) == nil {
		out = slices.DeleteFunc(out, func(r Record) bool { return r.Build != name })
	}
	runs, err := b.entries(name, "", ".json")
	for _, file := range runs {
		r, err := b.Record(name, strings.TrimSuffix(file, ".json"))
		if err != nil {
			return nil, err
		}
		if r.State != "" {
			out = append(out, r)
		}
	}
	slices.SortStableFunc(out, func(a, b Record) int { return b.Began.Compare(a.Began) })
	return out, err
}

// entries lists the names in a build's directory that have the given prefix and suffix.
func (b *Store) entries(name, prefix, suffix string) (out []string, _ error) {
	if b.dir == "" {
		return nil, errors.New("there is no directory for Ringside's state; set HOME or XDG_STATE_HOME")
	}
	files, err := os.ReadDir(filepath.Join(b.dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, f := range files {
		if strings.HasPrefix(f.Name(), prefix) && strings.HasSuffix(f.Name(), suffix) {
			out = append(out, f.Name())
		}
	}
	return out, err
}

// files returns the directory for a run's machine images. The run's record is stored next
// to it.
func (b *Store) files(name, run string) string { return filepath.Join(b.dir, name, run) }

// Record returns the record of what a run built. Its State is empty if the build has not
// started.
func (b *Store) Record(name, run string) (Record, error) {
	r := Record{Build: name, Run: run}
	text, err := bound.File(b.files(name, run)+".json", bound.Small)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return r, nil
	case err == nil && json.Unmarshal(text, &r) != nil:
		return Record{Build: name, Run: run, State: Failed, Error: "its record is damaged"}, nil
	}
	return r, err
}

// kept is the number of records kept per build, not counting those with machine images.
const kept = 20

// Put stores a record, and drops the oldest ones.
func (b *Store) Put(r Record) error {
	defer b.Refresh()
	err := records.Save(b.files(r.Build, r.Run)+".json", r)
	all, _ := b.Records(r.Build)
	newer := map[string]bool{} // a template that writes to an absolute path overwrites its earlier images
	for i, old := range all {
		needed := i < kept || old.Run == r.Run
		for _, m := range old.Machines {
			_, err := os.Stat(m.File)
			needed = needed || m.ID != "" || !newer[m.File] && !errors.Is(err, fs.ErrNotExist)
			newer[m.File] = true
		}
		if !needed {
			os.Remove(b.files(old.Build, old.Run) + ".json")
		}
	}
	return err
}

// Withdraw removes the machine images of a run and marks it as rolled back.
func (b *Store) Withdraw(r Record) error {
	if err := os.RemoveAll(b.files(r.Build, r.Run)); err != nil {
		return err
	}
	r.State, r.Machines = RolledBack, slices.DeleteFunc(r.Machines, func(m Machine) bool { return strings.HasPrefix(m.File, b.dir) })
	return b.Put(r)
}

// Newest returns the newest record of a successful build, if there is one.
func Newest(records []Record) (Record, bool) {
	if i := slices.IndexFunc(records, func(r Record) bool { return r.State == Built }); i >= 0 {
		return records[i], true
	}
	return Record{}, false
}
