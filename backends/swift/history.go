package swift

import (
	"sync"
	"time"
)

// history is the history of one node, used to detect changes. It is persisted (see memory), so
// a one-shot command reports the same changes as a long-running console.
type history struct {
	mu         sync.Mutex
	Quarantine marks[Quarantined] `json:"Quarantine"`
	Total      int64              `json:"Total"` // quarantine count at the last poll
	Rose       time.Time          `json:"Rose"`  // when Total last increased
	Async      marks[int64]       `json:"Async"`
	Disks      map[string]*disk   `json:"Disks"`
	Rings      map[string]Arrival `json:"Rings,omitempty"` // replaced, never modified
}

// halfDay is how often marks are rotated, so the baseline is 12 to 24 hours old.
const halfDay = 12 * time.Hour

// A mark is a timestamped value.
type mark[T any] struct {
	At  time.Time `json:"At"`
	Was T         `json:"Was"`
}

// marks tracks a baseline: the value 12 to 24 hours ago, or the first one seen.
type marks[T any] struct {
	Old mark[T] `json:"Old"`
	New mark[T] `json:"New"`
}

func (m *marks[T]) add(at time.Time, v T) {
	now := mark[T]{at, v}
	switch {
	case m.Old.At.IsZero(), m.New.At.After(at.Add(time.Minute)): // first value, or the clock went backwards
		m.Old, m.New = now, now
	case at.Sub(m.New.At) >= halfDay:
		m.Old, m.New = m.New, now
	}
}

// quarantined compares a count with its baseline, which resets if the count drops.
func (p *history) quarantined(now Quarantined, at time.Time) Quarantine {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.Quarantine.Old.At.IsZero():
	case now.Total() < p.Total:
		p.Quarantine, p.Rose = marks[Quarantined]{}, time.Time{}
	case now.Total() > p.Total:
		p.Rose = at
	}
	p.Total = now.Total()
	p.Quarantine.add(at, now)
	return Quarantine{Quarantined: now, Before: p.Quarantine.Old.Was, Since: p.Quarantine.Old.At, Rose: p.Rose}
}

// async compares a count with its baseline. Equal timestamps mean the cron job has not run
// again, so there is nothing to compare.
func (p *history) async(a Async) Async {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.Async.add(a.Counted, a.Pending)
	if old := p.Async.Old; apart(old.At, a.Counted) {
		a.Before, a.Earlier = old.Was, old.At
	}
	return a
}

// rings returns when the node was first seen with each of its ring files.
func (p *history) rings(sums map[string]string, at time.Time) map[string]Arrival {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := make(map[string]Arrival, len(sums))
	for name, sum := range sums {
		a, known := p.Rings[name]
		switch {
		case !known || a.MD5 != sum:
			a = Arrival{MD5: sum, At: at, Changed: p.Rings != nil}
		case a.At.After(at): // the clock went backwards
			a.At = at
		}
		now[name] = a
	}
	p.Rings = now
	return now
}

// apart reports whether two times differ by more than measurement error. Both were adjusted
// by a clock skew that is only accurate to a few milliseconds.
func apart(a, b time.Time) bool { return a.Sub(b).Abs() > time.Second }

// paceLeast is the minimum period for measuring a disk's fill rate.
const paceLeast = 10 * time.Minute

// disk is the history of one disk.
type disk struct {
	Size  int64        `json:"Size"`
	Used  int64        `json:"Used"`
	Since time.Time    `json:"Since"` // when this disk was first seen
	Anew  bool         `json:"Anew"`  // it was replaced or emptied at Since
	Began int64        `json:"Began"` // the value of Used at Since
	Held  marks[int64] `json:"Held"`
}

// usage adds the fill rate and first-seen time to a reading. A disk whose size changed or
// whose usage fell by more than half counts as replaced or emptied, even if it was never
// seen unmounted.
func (p *history) usage(u Usage, at time.Time) Usage {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !u.Mounted {
		u.WasMounted = p.Disks[u.Device] != nil
		return u
	}
	if p.Disks == nil {
		p.Disks = map[string]*disk{}
	}
	d := p.Disks[u.Device]
	if d == nil || d.Size != u.Size || u.Used < d.Used/2 || d.Since.After(at) {
		d = &disk{Since: at, Anew: d != nil, Began: u.Used}
		p.Disks[u.Device] = d
	}
	d.Size, d.Used = u.Size, u.Used
	d.Held.add(at, u.Used)
	if over := at.Sub(d.Held.Old.At); over >= paceLeast {
		u.Pace = Pace{BytesPerSecond: float64(u.Used-d.Held.Old.Was) / over.Seconds(), Over: over}
	}
	u.Since, u.Anew, u.Began = d.Since, d.Anew, d.Began
	return u
}
