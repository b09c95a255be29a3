package docker

import (
	"errors"

	"ringside/backends/fleet"
)

// Set holds the engines of a fleet, by name.
type Set struct {
	engines []*Engine
	byName  map[string]*Engine
}

// NewSet returns a Set of engines. They do not connect until first use.
func NewSet(engines []fleet.Engine) *Set {
	s := &Set{byName: map[string]*Engine{}}
	for _, spec := range engines {
		e := New(spec)
		s.engines = append(s.engines, e)
		s.byName[spec.Name] = e
	}
	return s
}

// Engine returns the engine with the given name.
func (s *Set) Engine(name string) (*Engine, bool) { e, ok := s.byName[name]; return e, ok }

// All returns the engines in configuration order.
func (s *Set) All() []*Engine { return s.engines }

// Close closes every engine's connections and tunnels.
func (s *Set) Close() error {
	var errs []error
	for _, e := range s.engines {
		errs = append(errs, e.Close())
	}
	return errors.Join(errs...)
}
