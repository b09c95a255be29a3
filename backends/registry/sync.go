package registry

import (
	"context"
	"fmt"
	"sync"

	"ringside/backends/base/match"
	"ringside/backends/fleet"
)

// Sync is one configured sync. It is a watch.Source that compares the two registries and
// supports Refresh. It also provides a Copier between them.
type Sync struct {
	spec         fleet.Sync
	from, to     *Registry
	repositories match.Patterns
	tags         match.Patterns
	refresh      chan struct{} // signals that a full sweep should run now
	wake         chan struct{} // signals that touched has changed
	activity     *activity

	// FindCurrent, if set before the first reading, supplies Facts.Current.
	FindCurrent func(context.Context, *Facts) map[string]string

	mu      sync.Mutex
	touched map[string]bool // repositories to recheck now
	latest  *Facts          // as last reported
}

// NewSync returns a Sync between two registries.
func NewSync(spec fleet.Sync, from, to *Registry) (*Sync, error) {
	s := &Sync{spec: spec, from: from, to: to, refresh: make(chan struct{}, 1), wake: make(chan struct{}, 1), touched: map[string]bool{}}
	s.activity = newActivity(spec.Name)
	var err error
	if s.repositories, err = match.ParseRepositories(spec.Repositories); err != nil {
		return nil, fmt.Errorf("sync %s: %w", spec.Name, err)
	}
	if s.tags, err = match.ParseTags(spec.Tags); err != nil {
		return nil, fmt.Errorf("sync %s: %w", spec.Name, err)
	}
	return s, nil
}

// Spec returns the sync's configuration.
func (s *Sync) Spec() fleet.Sync { return s.spec }

// From returns the source registry.
func (s *Sync) From() *Registry { return s.from }

// To returns the target registry.
func (s *Sync) To() *Registry { return s.to }

// Name returns the watch source name, such as "registry/tyo-sha".
func (s *Sync) Name() string { return SourceOf(s.spec.Name) }

// Refresh requests an immediate full sweep.
func (s *Sync) Refresh() { poke(s.refresh) }

// Touched requests an immediate recheck of a repository that has changed. It takes the
// repository's name at the source.
func (s *Sync) Touched(repository string) {
	s.mu.Lock()
	s.touched[repository] = true
	s.mu.Unlock()
	poke(s.wake)
}

func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Picks reports whether a source repository and tag belong to the sync.
func (s *Sync) Picks(repository, tag string) bool {
	return s.repositories.Match(repository) && s.tags.Match(tag)
}

// Set holds a fleet's registries and syncs by name.
type Set struct {
	registries []*Registry
	syncs      []*Sync
	byName     map[string]*Registry
	syncByName map[string]*Sync
}

// NewSet returns the registries and syncs of f. It does not open any connections. It fails
// if a sync names an unknown registry, which cannot happen with a validated configuration.
func NewSet(f *fleet.Fleet) (*Set, error) {
	s := &Set{byName: map[string]*Registry{}, syncByName: map[string]*Sync{}}
	for _, spec := range f.Registries {
		r := New(spec, f.Credentials)
		s.registries = append(s.registries, r)
		s.byName[spec.Name] = r
	}
	for _, spec := range f.Syncs {
		from, to := s.byName[spec.From], s.byName[spec.To]
		if from == nil || to == nil {
			return nil, fmt.Errorf("sync %s: one of its registries is not in the fleet", spec.Name)
		}
		y, err := NewSync(spec, from, to)
		if err != nil {
			return nil, err
		}
		s.syncs = append(s.syncs, y)
		s.syncByName[spec.Name] = y
	}
	return s, nil
}

// Registry returns the registry with the given name.
func (s *Set) Registry(name string) (*Registry, bool) { r, ok := s.byName[name]; return r, ok }

// Sync returns the sync with the given name.
func (s *Set) Sync(name string) (*Sync, bool) { y, ok := s.syncByName[name]; return y, ok }

// Registries returns the registries in configuration order.
func (s *Set) Registries() []*Registry { return s.registries }

// Syncs returns the syncs in configuration order.
func (s *Set) Syncs() []*Sync { return s.syncs }

// Close closes idle connections.
func (s *Set) Close() error {
	for _, r := range s.registries {
		r.Close()
	}
	return nil
}
