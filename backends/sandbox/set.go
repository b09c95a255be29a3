package sandbox

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/poll"
	"ringside/backends/base/safe"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Provider is where sandboxes run: an engine or a cloud. It reports only objects that carry a
// sandbox's labels, and it changes only objects that it has reported.
type Provider interface {
	Target() fleet.Target
	// Takes reports whether sandboxes may be created here from the template.
	Takes(fleet.Template) bool
	// Read returns the sandboxes and, if the place has its own clock, the time on that clock.
	Read(context.Context) ([]*Sandbox, time.Time, error)
	// Measure returns the sandboxes' resource usage, by ID.
	Measure(context.Context, []*Sandbox) map[string]Use
	// Room returns the amount of memory that is neither in use nor reserved for a sandbox.
	Room(context.Context) (int64, error)

	// Reserve stores a new lease. Build creates any parts of its sandbox that are still
	// missing.
	Reserve(context.Context, Recipe, Lease) error
	Build(context.Context, Recipe, *Sandbox, Log) error
	// Write replaces the lease that was read. It returns ErrChanged if someone else changed
	// the lease first.
	Write(ctx context.Context, was *Sandbox, l Lease) error

	Start(context.Context, *Sandbox) error
	Stop(context.Context, *Sandbox) error
	// Awaited names a part that is not ready yet. It returns an error if a part has failed.
	Awaited(context.Context, *Sandbox) (string, error)

	Remove(context.Context, Part) error
	// Forget removes the lease of a sandbox that has no parts.
	Forget(context.Context, *Sandbox) error
}

// Log reports progress.
type Log func(format string, args ...any)

// Errors from changing a lease.
var (
	ErrChanged  = errors.New("someone else changed its lease at the same time")
	ErrGone     = errors.New("the sandbox no longer exists")
	ErrDeleting = errors.New("the sandbox is being deleted")
	ErrAborted  = errors.New("the cloud aborted the instance's launch") // it comes with ErrGone
)

// Set holds the places of a fleet.
type Set struct {
	Fleet     *fleet.Fleet
	Providers []Provider
	Now       func() time.Time
	// BuiltImage returns the newest image that a build produced for a cloud. It resolves
	// "image: build:NAME".
	BuiltImage func(build string, c fleet.Cloud) (fleet.MachineImage, error)

	dir     string // directory for billing records
	sources []*poll.Source
}

// NewSet returns the places of a fleet. dir is where the charges of deleted sandboxes are kept.
func NewSet(f *fleet.Fleet, engines *docker.Set, clouds *cloud.Set, dir string) *Set {
	s := &Set{Fleet: f, Now: time.Now, dir: dir}
	for _, e := range engines.All() {
		s.Providers = append(s.Providers, engine{e})
	}
	for _, c := range clouds.All() {
		if p := (inCloud{c, new(sync.Map), f}); slices.ContainsFunc(fleet.Templates.Of(f), p.Takes) { // listing a cloud is slow
			s.Providers = append(s.Providers, p)
		}
	}
	s.watch()
	return s
}

// Provider returns the place with the given name.
func (s *Set) Provider(name string) (Provider, error) {
	for _, p := range s.Providers {
		if p.Target().Name == name {
			return p, nil
		}
	}
	return nil, fmt.Errorf("%q is neither an engine nor a cloud used by a template", name)
}

// Engine returns the place with the given name, if that is an engine.
func (s *Set) Engine(name string) (*docker.Engine, bool) {
	p, _ := s.Provider(name)
	e, ok := p.(engine)
	return e.Engine, ok
}

// Cloud returns the place with the given name, if that is a cloud.
func (s *Set) Cloud(name string) (*cloud.Client, bool) {
	p, _ := s.Provider(name)
	c, ok := p.(inCloud)
	return c.Client, ok
}

// Used returns the places that at least one template can use.
func (s *Set) Used() []Provider {
	return slices.DeleteFunc(slices.Clone(s.Providers), func(p Provider) bool { return !slices.ContainsFunc(fleet.Templates.Of(s.Fleet), p.Takes) })
}

// path resolves a path given in the configuration file.
func (s *Set) path(p string) string {
	if filepath.IsAbs(p) {
		return p
	}
	return filepath.Join(filepath.Dir(s.Fleet.File), p)
}

// Facts is one reading of a place.
type Facts struct {
	Provider  fleet.Target
	Sandboxes []*Sandbox
	Skew      time.Duration // how far its clock is ahead of ours
}

// Skewed describes how the clocks differ, or returns "" if they agree.
func (f *Facts) Skewed() string {
	if f.Skew.Abs() <= MaxSkew {
		return ""
	}
	return fmt.Sprintf("the clocks of %s and this machine differ by %s", f.Provider.Name, human.Span(f.Skew.Abs()))
}

// ReadLimit is the timeout for reading an engine. Tests increase it.
var ReadLimit = 15 * time.Second

// ReadLimitOf returns the timeout for reading a place.
func ReadLimitOf(p Provider) time.Duration {
	if p.Target().Kind == fleet.KindCloud {
		return cloud.CallLimit
	}
	return ReadLimit
}

// Read reads one place.
func (s *Set) Read(ctx context.Context, p Provider) (*Facts, error) {
	before := s.Now()
	list, clock, err := p.Read(ctx)
	if err != nil {
		return nil, err
	}
	f := &Facts{Provider: p.Target(), Sandboxes: list}
	if !clock.IsZero() { // the clock was read at some point during the call
		f.Skew = max(0, clock.Sub(s.Now())) + min(0, clock.Sub(before))
	}
	Sort(f.Sandboxes)
	return f, nil
}

// Survey is one reading of several places.
type Survey struct {
	Sandboxes []*Sandbox
	Facts     map[string]*Facts // from the places that answered, by name
	Silent    []error           // errors from the other places
}

// Survey reads places concurrently, each within its own timeout.
func (s *Set) Survey(ctx context.Context, places []Provider) Survey {
	return s.SurveyWithin(ctx, places, context.WithTimeout)
}

// SurveyWithin is like Survey, for a caller that has its own way to apply a timeout.
func (s *Set) SurveyWithin(ctx context.Context, places []Provider, limit func(context.Context, time.Duration) (context.Context, context.CancelFunc)) Survey {
	facts, errs := make([]*Facts, len(places)), make([]error, len(places))
	safe.Each("read sandboxes", places, safe.AllAtOnce, func(i int, p Provider) {
		ctx, cancel := limit(ctx, ReadLimitOf(p))
		defer cancel()
		facts[i], errs[i] = s.Read(ctx, p)
	})

	out := Survey{Facts: map[string]*Facts{}}
	for i, f := range facts {
		if f == nil {
			out.Silent = append(out.Silent, errs[i])
			continue
		}
		out.Facts[f.Provider.Name], out.Sandboxes = f, append(out.Sandboxes, f.Sandboxes...)
	}
	Sort(out.Sandboxes)
	return out
}

// Measure measures the sandboxes, querying all their places concurrently.
func (s *Set) Measure(ctx context.Context, list []*Sandbox) map[string]Use {
	var mu sync.Mutex
	out := map[string]Use{}
	safe.Each("read sandboxes", s.Providers, safe.AllAtOnce, func(_ int, p Provider) {
		here := slices.DeleteFunc(slices.Clone(list), func(b *Sandbox) bool { return b.RunsOn != p.Target() })
		if len(here) == 0 {
			return
		}
		uses := p.Measure(ctx, here)
		mu.Lock()
		defer mu.Unlock()
		for id, u := range uses {
			out[id] = u
		}
	})
	return out
}

// Roomiest returns the place with the most room, among those that answer.
func Roomiest(ctx context.Context, places []Provider) (Provider, error) {
	if len(places) == 1 {
		return places[0], nil
	}
	ctx, cancel := context.WithTimeout(ctx, ReadLimit)
	defer cancel()
	rooms, errs := make([]int64, len(places)), make([]error, len(places))
	safe.Each("read sandboxes", places, safe.AllAtOnce, func(i int, p Provider) { rooms[i], errs[i] = p.Room(ctx) })
	best := -1
	for i := range places {
		if errs[i] == nil && (best < 0 || rooms[i] > rooms[best]) {
			best = i
		}
	}
	if best < 0 {
		return nil, errors.Join(errs...)
	}
	return places[best], nil
}
