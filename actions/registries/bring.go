package registries

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/registry"
)

// Bring describes a single tag for a sync to copy. The copy runs as the first step of
// another kind of plan that needs the tag.
type Bring struct {
	Sync       fleet.Target `json:"sync"`
	From       string       `json:"from"` // registry names
	To         string       `json:"to"`
	Repository string       `json:"repository"` // at the source
	Tag        string       `json:"tag"`
	Digest     string       `json:"digest"`        // at the source
	Was        string       `json:"was,omitempty"` // at the target; empty if absent
}

// bringLimit is the timeout for querying both registries of a sync.
const bringLimit = 15 * time.Second

// Behind returns the sync that would copy a tag to the registry of an image repository such
// as "registry.sha.example:5000/team/web". It queries both registries directly. It returns
// nil if the registry is not in the fleet, no sync selects the tag, no source has it, or the
// registry is up to date. The error reports syncs that could not be queried.
func Behind(ctx context.Context, f *fleet.Fleet, r Registries, repository, tag string) (*Bring, error) {
	to, name := registry.SplitImage(repository, f.Registries)
	if to == "" {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, bringLimit)
	defer cancel()
	var errs []error
	for _, spec := range f.Syncs {
		source, mine := spec.SourceName(name)
		s, known := r.Sync(spec.Name)
		if spec.To != to || !mine || !known || !s.Picks(source, tag) {
			continue
		}
		b := &Bring{Sync: f.SyncTarget(spec), From: spec.From, To: to, Repository: source, Tag: tag}
		var err error
		b.Digest, err = s.From().Digest(ctx, source, tag)
		if registry.IsMissing(err) {
			continue
		}
		if err == nil {
			b.Was, err = s.To().Digest(ctx, name, tag)
		}
		switch {
		case err != nil && !registry.IsMissing(err):
			errs = append(errs, fmt.Errorf("sync %s: %w", spec.Name, err))
		case b.Was != b.Digest:
			return b, nil
		}
	}
	return nil, errors.Join(errs...)
}

// Between returns the sync that would copy a new tag from one image repository to another, or
// nil if there is none. It reads only the configuration, so the caller must fill in the digest.
func Between(f *fleet.Fleet, r Registries, source, target, tag string) *Bring {
	from, repository := registry.SplitImage(source, f.Registries)
	to, name := registry.SplitImage(target, f.Registries)
	for _, spec := range f.Syncs {
		if s, ok := r.Sync(spec.Name); ok && spec.From == from && spec.To == to && spec.TargetName(repository) == name && s.Picks(repository, tag) {
			return &Bring{Sync: f.SyncTarget(spec), From: from, To: to, Repository: repository, Tag: tag}
		}
	}
	return nil
}

// Step copies the tag the same way a sync run does. A rollback leaves the image in place: it
// is harmless and speeds up the next attempt.
func (b Bring) Step(r Registries) (actions.Step, error) {
	s, ok := r.Sync(b.Sync.Name)
	if !ok {
		return actions.Step{}, fmt.Errorf("sync %s is not in the fleet any more", b.Sync.Name)
	}
	st := copyStep(s, s.Copier(s.Latest()), b.Sync, wanted{Repository: b.Repository, Tag: b.Tag, Digest: b.Digest, Was: b.Was}, false)
	st.Undo, st.Undone = stays, gone
	return st, nil
}
