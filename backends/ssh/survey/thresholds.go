package survey

import (
	"time"

	"ringside/backends/fleet"
)

// crossed has the thresholds that a host was past in its last reading. Each clears lower than it fires,
// so that a value near one does not notify again and again.
type crossed struct {
	Disks   map[string]Level `json:"disks,omitempty"` // by mount point
	Memory  bool             `json:"memory,omitempty"`
	Clock   bool             `json:"clock,omitempty"`
	Dropped []string         `json:"dropped,omitempty"` // HAProxy's servers

	Drained map[string]firstSeenOut `json:"drained,omitempty"` // those whose drain HAProxy does not date

	Kills    *int      `json:"kills,omitempty"`    // the kernel's count
	KilledAt time.Time `json:"killed_at,omitzero"` // when that was last seen to rise
}

// applyThresholds judges a reading against the last one, and notes it for the next.
func (m *memory) applyThresholds(h fleet.Host, f *Facts, at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()

	seen := m.recall(h)
	seen.Crossed = seen.Crossed.advance(f, at)
	m.keep(h, seen)
}

// advance marks in f what is past its threshold, and returns that.
func (was crossed) advance(f *Facts, at time.Time) crossed {
	f.Headroom.judge(f.Memory, was.Memory)
	f.Clock.judge(was.Clock)
	now := crossed{Memory: f.Headroom.IsLow, Clock: f.Clock.IsOff, Dropped: was.Dropped, Drained: was.Drained, Kills: f.Kills.count}
	if f.Pools != nil {
		now.Dropped = markDropped(f.Pools, was.Dropped)
		now.Drained = dateTakenOut(f.Pools, was.Drained, at)
	}

	levels := map[string]Level{}
	for i := range f.Disks {
		d := &f.Disks[i]
		d.was = was.Disks[d.Mount]
		for _, finding := range d.findings() {
			levels[d.Mount] = finding.Level
			now.Disks = levels
		}
	}

	now.KilledAt = was.KilledAt
	if was.Kills != nil && now.Kills != nil && *now.Kills > *was.Kills {
		now.KilledAt = at.UTC()
	}
	if ago := at.Sub(now.KilledAt); ago < RecentKill && !f.Kills.isLogged {
		f.Kills.Recent = []Kill{{Ago: ago}}
	}
	return now
}
