// Package restic drives the program of that name, from version 0.14 on.
package restic

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
)

const (
	// ReadLimit ends a question to a repository that does not answer, which restic would repeat for 15 min.
	ReadLimit = 2 * time.Minute

	// stallLimit ends a copy that makes no progress.
	stallLimit = 20 * time.Minute

	maxListing = 16 << 20
)

// Snapshot is one stored directory.
type Snapshot struct {
	ID   string    `json:"id"`
	Time time.Time `json:"time"`
	Tags []string  `json:"tags"`
}

// Init creates the repository. restic refuses that if there is one.
func (r *Repository) Init(ctx context.Context) error {
	return r.run(ctx, call{args: []string{"init"}, limit: ReadLimit})
}

// Check tests the address, the keys and the password.
func (r *Repository) Check(ctx context.Context) error {
	return r.run(ctx, call{args: []string{"cat", "config", "--no-lock"}, limit: ReadLimit})
}

// List returns the snapshots that have a tag.
func (r *Repository) List(ctx context.Context, tag string) (snapshots []Snapshot, _ error) {
	text, err := r.read(ctx, maxListing, "snapshots", "--json", "--no-lock", "--tag", tag)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &snapshots); err != nil {
		return nil, fmt.Errorf("cannot read restic's list of snapshots: %w", err)
	}
	return snapshots, nil
}

// ReadFile returns a small file at the top of a snapshot.
func (r *Repository) ReadFile(ctx context.Context, snapshot, name string) ([]byte, error) {
	return r.read(ctx, bound.Small, "dump", "--no-lock", "--", snapshot, "/"+name)
}

func (r *Repository) read(ctx context.Context, most int, args ...string) ([]byte, error) {
	out := bound.NewOutput(most)
	if err := r.run(ctx, call{args: args, limit: ReadLimit, out: out}); err != nil {
		return nil, err
	}
	return out.All()
}

// Store makes a snapshot that has a directory's files at its top. No tag may have a comma. If restic cannot
// read a file, Store fails, and deletes the partial snapshot.
func (r *Repository) Store(ctx context.Context, dir string, at time.Time, tags []string, progress func(done, total int64)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(stallLimit, func() { cancel(fmt.Errorf("it made no progress for %s", human.Span(stallLimit))) })
	defer stall.Stop()

	var stored int64
	var snapshot string
	follow := &bound.LineWriter{Line: func(line string) {
		var status struct {
			Done     int64  `json:"bytes_done"`
			Total    int64  `json:"total_bytes"`
			Snapshot string `json:"snapshot_id"`
		}
		if json.Unmarshal([]byte(line), &status) != nil {
			return
		}
		snapshot = cmp.Or(status.Snapshot, snapshot)
		if status.Done > stored {
			stored = status.Done
			stall.Reset(stallLimit)
			progress(status.Done, status.Total)
		}
	}}

	args := []string{"backup", "--json", "--time", at.UTC().Format(time.DateTime), "--tag", strings.Join(tags, ","), "."}
	err := r.runWhenUnlocked(ctx, call{args: args, dir: dir, out: follow})
	if isPartial := err != nil && snapshot != ""; !isPartial {
		return err
	}

	if failure := r.run(ctx, call{args: []string{"forget", "--", snapshot}, limit: ReadLimit}); failure != nil {
		return fmt.Errorf("%w; its partial snapshot %s stays: %w", err, sanitize.Line(snapshot), failure)
	}
	return err
}

// ListFiles returns the names of the files at the top of a snapshot.
func (r *Repository) ListFiles(ctx context.Context, snapshot string) (names []string, _ error) {
	text, err := r.read(ctx, maxListing, "ls", "--json", "--no-lock", "--", snapshot, "/")
	for line := range bytes.Lines(text) {
		var node struct{ Name, Type string }
		if json.Unmarshal(line, &node) == nil && node.Type == "file" {
			names = append(names, node.Name)
		}
	}
	return names, err
}

// Fetch writes a snapshot's files into a directory. The caller sets the deadline.
func (r *Repository) Fetch(ctx context.Context, snapshot, dir string) error {
	return r.run(ctx, call{args: []string{"restore", "--no-lock", "--target", dir, "--", snapshot}, out: io.Discard})
}

// ErrAppendOnly means that the storage has refused to delete snapshots.
var ErrAppendOnly = errors.New("the repository refuses to delete them")

// Forget deletes snapshots that have the tag. Their data stays until "restic prune".
func (r *Repository) Forget(ctx context.Context, tag string, ids []string) error {
	const batch = 500 // which fits any system's command line

	var failure error
	for some := range slices.Chunk(ids, batch) {
		if failure = r.runWhenUnlocked(ctx, call{args: append([]string{"forget", "--"}, some...), limit: stallLimit}); failure != nil {
			break
		}
	}
	if failure != nil && refused.MatchString(failure.Error()) {
		return fmt.Errorf("%w: %w", ErrAppendOnly, failure)
	} else if failure != nil {
		return failure
	}

	// Some versions exit with 0 although the server has refused.
	left, err := r.List(ctx, tag)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(left, func(s Snapshot) bool { return slices.Contains(ids, s.ID) }) {
		return ErrAppendOnly
	}
	return nil
}
