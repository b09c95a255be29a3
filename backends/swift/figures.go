package swift

import (
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/swift/ring"
)

// PolicyView is one ring and the state of its devices. Off holds the devices whose node or
// server is down, or whose disk is unmounted, faulty or absent. Maybe holds those whose
// state is unknown, that are read-only, or that are still waiting for their data. Doubt holds those that are up
// but may not have their data.
type PolicyView struct {
	Ring      ring.Named
	Changed   time.Time // when our copy of the ring file was written
	Off       ring.Off
	Maybe     ring.Off
	Doubt     ring.Off
	Devices   Count
	At        []*DeviceView // indexed by ring device ID; nil for removed devices
	Builder   *ring.Builder // nil if there is no builder file next to the ring
	Composite bool          // its builder only names other builders

	Figures Figures

	held *ring.Ring // see Held
}

// Figures counts a ring's affected partitions. AtLeast treats unknown devices as up and
// AtMost treats them as down, along with the replicas that are on their way.
type Figures struct{ AtLeast, AtMost ring.Counts }

// Exact reports whether the two bounds are equal.
func (f Figures) Exact() bool { return f.AtLeast == f.AtMost }

// Memo caches figures between calls to Join, since they depend only on the rings and on
// which devices are down. Only one Join may use it at a time.
type Memo struct {
	mu    sync.Mutex
	known map[memoKey]memoEntry
}

type memoKey struct {
	ring *ring.Ring
	most bool
}

type memoEntry struct {
	off    ring.Off
	quorum ring.Quorum
	counts ring.Counts
	used   bool
}

// whatIf is like r.WhatIf, but caches the results.
func (m *Memo) whatIf(r ring.Named, off ring.Off, most bool) ring.Counts {
	if m == nil {
		return r.WhatIf(off, r.Quorum())
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	k := memoKey{r.Ring, most}
	e, ok := m.known[k]
	if !ok || e.quorum != r.Quorum() || !slices.Equal(e.off, off) {
		e = memoEntry{off: slices.Clone(off), quorum: r.Quorum(), counts: r.WhatIf(off, r.Quorum())}
	}
	e.used = true
	if m.known == nil {
		m.known = map[memoKey]memoEntry{}
	}
	m.known[k] = e
	return e.counts
}

// sweep evicts the entries not used since the last sweep.
func (m *Memo) sweep() {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for k, e := range m.known {
		if !e.used {
			delete(m.known, k)
			continue
		}
		e.used = false
		m.known[k] = e
	}
}

func (o *Overview) policies(memo *Memo) {
	views := map[string]*PolicyView{}
	for _, r := range o.Rings.Rings {
		p := &PolicyView{Ring: r, Changed: o.Rings.Changed[r.Name], Off: r.NewOff(), Maybe: r.NewOff(), Doubt: r.NewOff(), Builder: o.Rings.Builders[r.Name],
			Composite: slices.Contains(o.Rings.Composite, r.Name)}
		if seen := o.Placement.of(r); len(seen.Absent)+len(seen.Lost)+len(seen.Damaged) > 0 {
			p.held = seen.held
		}
		views[r.Name] = p
		o.Policies = append(o.Policies, p)
	}
	for _, d := range o.Devices {
		for _, m := range d.In {
			p := views[m.Ring]
			if m.ID >= len(p.At) {
				p.At = append(p.At, make([]*DeviceView, m.ID+1-len(p.At))...)
			}
			p.At[m.ID] = d
			s := d.StateIn(m)
			p.Devices.add(s)
			switch s {
			case Down:
				p.Off.Add(m.ID)
			case Unknown:
				p.Maybe.Add(m.ID)
			case Up:
				if d.Data != Up && o.Placement.of(p.Ring).accountsFor(d) { // it is known which replicas it lacks
					continue
				}
				if d.Data == Down || d.IsUnmeasured() {
					p.Maybe.Add(m.ID)
				}
				if d.Data == Unknown {
					p.Doubt.Add(m.ID)
				}
			}
		}
	}
	for _, p := range o.Policies {
		p.Figures = p.figures(p.Off, p.Maybe, memo)
	}
	memo.sweep()
}

func (p *PolicyView) figures(off, maybe ring.Off, memo *Memo) Figures {
	f := Figures{AtLeast: memo.whatIf(p.Ring, off, false)}
	if f.AtMost = f.AtLeast; maybe.Len() > 0 || p.held != nil {
		all := slices.Clone(off)
		all.Merge(maybe)
		f.AtMost = memo.whatIf(p.Held(), all, true)
	}
	return f
}

// StateIn returns the device's state in one ring. Even a healthy disk counts as down in a
// ring whose server is down. A read-only disk is Unknown: it has the older data, but no new writes.
func (d *DeviceView) StateIn(m Member) State {
	if !d.IsMounted() || d.Node.Facts == nil {
		return d.State.up()
	}

	server := d.Node.serverFor(m)
	if server == Up && d.State == ReadOnly {
		return Unknown
	}
	return server
}

// Selection is the input to WhatIf: nodes by address or host name, devices as NODE/DEVICE,
// and zones.
type Selection struct {
	Nodes   []string
	Devices []string
	Zones   []Zone
}

// Zone identifies a zone within a region.
type Zone struct{ Region, Zone int }

// WhatIf is the effect on one ring of taking a selection down. Both Now and Then include
// what is already down.
type WhatIf struct {
	Policy    *PolicyView
	Now, Then Figures
	Devices   int // additional devices in this ring that would go down

	off, maybe ring.Off // the devices behind Then
}

// Harm counts the partitions that a selection may damage.
type Harm struct {
	// Degraded, BelowQuorum and Unreadable count the partitions that lose a replica and may
	// then be in that state, unless they are known to be in it already.
	Degraded, BelowQuorum, Unreadable int
	// Doubtful is how many more would be unreadable if the disks in Policy.Doubt turned out
	// to have no data.
	Doubtful int
	// Marginal is how many of the rest would be unreadable if one more replica were missing.
	Marginal int
}

// Harm judges each partition by the worst case after the selection and the best case before
// it. Subtracting one worst case from the other would make what may be lost cost nothing.
func (w WhatIf) Harm() (h Harm) {
	if w.Devices == 0 {
		return h
	}
	p, q := w.Policy, w.Policy.Ring.Quorum()
	worst := slices.Clone(w.off)
	worst.Merge(w.maybe)
	empty := slices.Clone(worst)
	empty.Merge(p.Doubt)
	held := p.Held()
	doubts := p.Doubt.Len() > 0
	for part := range p.Ring.Partitions() {
		then := held.Part(part, worst, q)
		if !then.Degraded() && then.Fragments > q.Read() {
			continue
		}
		now := p.Ring.Part(part, p.Off, q)
		loses := p.Ring.Part(part, w.off, q).On < now.On
		if loses && !now.Degraded() {
			h.Degraded++
		}
		if loses && then.BelowQuorum() && !now.BelowQuorum() {
			h.BelowQuorum++
		}
		switch {
		case now.Unreadable():
		case loses && then.Unreadable():
			h.Unreadable++
		case loses && doubts && held.Part(part, empty, q).Unreadable():
			h.Doubtful++
		case then.Fragments <= q.Read():
			h.Marginal++
		}
	}
	return h
}

// WhatIf returns the effect on each ring of taking s down, on top of what is already down.
// It also returns any names in s that match nothing.
func (o *Overview) WhatIf(s Selection) (out []WhatIf, unknown []string) {
	chosen, unknown := o.choose(s)
	for _, p := range o.Policies {
		off, maybe := slices.Clone(p.Off), slices.Clone(p.Maybe)
		w := WhatIf{Policy: p, Now: p.Figures}
		for _, d := range chosen {
			for _, m := range d.In {
				if m.Ring == p.Ring.Name && !off.Has(m.ID) {
					off.Add(m.ID)
					maybe.Remove(m.ID)
					w.Devices++
				}
			}
		}
		w.Then, w.off, w.maybe = p.figures(off, maybe, nil), off, maybe
		out = append(out, w)
	}
	return out, unknown
}

// WithHosts counts the partitions in all rings that would still be below quorum or
// unreadable if the given hosts were up again with all their disks.
func (o *Overview) WithHosts(hosts []string) (sum ring.Counts) {
	back, _ := o.choose(Selection{Nodes: hosts})
	for _, p := range o.Policies {
		off := slices.Clone(p.Off)
		for _, d := range back {
			for _, m := range d.In {
				if m.Ring == p.Ring.Name {
					off.Remove(m.ID)
				}
			}
		}
		c := p.figures(off, nil, nil).AtLeast
		sum.BelowQuorum, sum.Unreadable = sum.BelowQuorum+c.BelowQuorum, sum.Unreadable+c.Unreadable
	}
	return sum
}

// choose returns the distinct devices in a selection.
func (o *Overview) choose(s Selection) (chosen []*DeviceView, unknown []string) {
	seen := map[*DeviceView]bool{}
	take := func(list []*DeviceView) {
		for _, d := range list {
			if !seen[d] {
				seen[d] = true
				chosen = append(chosen, d)
			}
		}
	}
	for _, name := range s.Nodes {
		list := o.NodesOf(name)
		if n, ok := o.Node(name); ok && len(list) == 0 {
			list = []*NodeView{n}
		}
		if len(list) == 0 {
			unknown = append(unknown, name)
		}
		for _, n := range list {
			take(n.Devices)
		}
	}
	for _, name := range s.Devices {
		node, device, _ := cutLast(name, "/")
		found := false
		for _, d := range o.Devices {
			if d.Name == device && (d.Node.Name == ring.Canonical(node) || d.Node.Host == node && node != "") {
				take([]*DeviceView{d})
				found = true
			}
		}
		if !found {
			unknown = append(unknown, name)
		}
	}
	for _, z := range s.Zones {
		for _, n := range o.Nodes {
			if n.Region == z.Region && n.Zone == z.Zone {
				take(n.Devices)
			}
		}
	}
	return chosen, unknown
}

func cutLast(s, sep string) (before, after string, found bool) {
	if i := strings.LastIndex(s, sep); i >= 0 {
		return s[:i], s[i+len(sep):], true
	}
	return s, "", false
}
