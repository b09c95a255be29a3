package sandbox

import (
	"context"
	"time"

	"ringside/backends/base/poll"
	"ringside/backends/fleet"
)

// Source names. The first two are prefixes, followed by a place's name.
const (
	Source     = "sandboxes/"     // reports *Facts
	UseSource  = "sandbox-usage/" // reports map[string]Use
	BillSource = "sandbox-bill"   // reports []Charge: this month's charges for deleted sandboxes
)

// Measurements are infrequent because they make the engine scan every volume.
const (
	readEvery    = 30 * time.Second
	measureEvery = 5 * time.Minute
	measureLimit = 2 * time.Minute
)

// watch creates the sources. A fleet without templates has none, so there is no overhead.
func (s *Set) watch() {
	if len(fleet.Templates.Of(s.Fleet)) == 0 {
		return
	}
	for _, p := range s.Used() {
		name := p.Target().Name
		read := func(ctx context.Context) (any, error) { return s.Read(ctx, p) }
		if c, ok := p.(inCloud); ok {
			s.sources = append(s.sources, poll.New(Source+name, c.Every(), ReadLimitOf(p), read))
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
		return s.EarlierCharges(s.Now().UTC().Format(MonthLayout))
	}))
}

// Sources returns the sources that watch the sandboxes.
func (s *Set) Sources() []*poll.Source { return s.sources }

// Refresh refreshes a place's sources immediately.
func (s *Set) Refresh(place string) {
	for _, src := range s.sources {
		if name := src.Name(); name == Source+place || name == UseSource+place || name == BillSource {
			src.Refresh()
		}
	}
}
