package sandbox

import (
	"context"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/fleet/poll"
)

// Names of sources. The first two are followed by the name of a place.
const (
	Source     = "sandboxes/"     // reports *Facts
	UseSource  = "sandbox-usage/" // reports map[string]Use
	BillSource = "sandbox-bill"   // reports []Charge: this month's, of deleted sandboxes
)

// Measuring makes an engine walk through every volume, so it is done rarely.
const (
	readEvery    = 30 * time.Second
	measureEvery = 5 * time.Minute
	measureLimit = 2 * time.Minute
)

// watch creates the sources. A fleet without templates has none, and so pays nothing.
func (s *Set) watch() {
	if len(fleet.Templates.Of(s.Fleet)) == 0 {
		return
	}
	for _, p := range s.Used() {
		name := p.Target().Name
		read := func(ctx context.Context) (any, error) { return s.Read(ctx, p) }
		if c, ok := p.(inCloud); ok {
			s.sources = append(s.sources, poll.New(Source+name, c.Every(), ReadLimit, read))
			continue
		}
		s.sources = append(s.sources, poll.New(Source+name, readEvery, ReadLimit, read),
			poll.New(UseSource+name, measureEvery, measureLimit, func(ctx context.Context) (any, error) {
				limited, cancel := context.WithTimeout(ctx, ReadLimit)
				defer cancel()
				list, _, err := p.Read(limited)
				return s.Measure(ctx, list), err
			}))
	}
	s.sources = append(s.sources, poll.New(BillSource, measureEvery, ReadLimit, func(context.Context) (any, error) {
		return s.Past(s.Now().UTC().Format(MonthLayout))
	}))
}

// Sources returns the sources that watch the sandboxes.
func (s *Set) Sources() []*poll.Source { return s.sources }

// Refresh asks the sources of a place to read it now.
func (s *Set) Refresh(place string) {
	for _, src := range s.sources {
		if name := src.Name(); name == Source+place || name == UseSource+place || name == BillSource {
			src.Refresh()
		}
	}
}
