package swift

import (
	"maps"
	"math"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// ringFigures caches the balance and dispersion of each ring. They are computed in the
// background.
type ringFigures struct {
	known map[*ring.Ring]ringFigure
	busy  map[*ring.Ring]bool
}

type ringFigure struct {
	balance, dispersion float64
	shares              []float64 // expected replica count, indexed by device ID
}

// worked is the message that delivers a ring's figures.
type worked struct {
	ring *ring.Ring
	ringFigure
}

// work starts computing any missing figures and drops those of rings no longer in use.
func (f *ringFigures) work(o *swift.Overview) tea.Cmd {
	if f.known == nil {
		f.known, f.busy = map[*ring.Ring]ringFigure{}, map[*ring.Ring]bool{}
	}
	var cmds []tea.Cmd
	used := map[*ring.Ring]bool{}
	if o != nil {
		for _, p := range o.Policies {
			r := p.Ring.Ring
			used[r] = true
			if _, ok := f.known[r]; !ok && !f.busy[r] {
				f.busy[r] = true
				cmds = append(cmds, func() tea.Msg { return workOut(r) })
			}
		}
	}
	maps.DeleteFunc(f.known, func(r *ring.Ring, _ ringFigure) bool { return !used[r] })
	return tea.Batch(cmds...)
}

func workOut(r *ring.Ring) worked {
	w := worked{ring: r, ringFigure: ringFigure{balance: r.Balance(), dispersion: r.Dispersion()}}
	perWeight := float64(r.Slots()) / max(r.Weight(), 1e-9)
	for _, d := range r.Devices() {
		for len(w.shares) <= d.ID {
			w.shares = append(w.shares, 0)
		}
		w.shares[d.ID] = d.Weight * perWeight
	}
	return w
}

func (f *ringFigures) take(m worked) {
	delete(f.busy, m.ring)
	f.known[m.ring] = m.ringFigure
}

// shares returns the input for share, keyed by ring name.
func (f *ringFigures) shares(o *swift.Overview) map[string][]float64 {
	out := map[string][]float64{}
	for _, p := range o.Policies {
		if x, ok := f.known[p.Ring.Ring]; ok {
			out[p.Ring.Name] = x.shares
		}
	}
	return out
}

// share returns the percentage by which a device's replica count exceeds the count expected
// for its weight, or NaN if not known yet. It sums over all rings so that a ring with few
// partitions cannot dominate.
func share(shares map[string][]float64, d *swift.DeviceView) float64 {
	expected := 0.0
	for _, m := range d.In {
		x := shares[m.Ring]
		if m.ID >= len(x) {
			return math.NaN()
		}
		expected += x[m.ID]
	}
	switch {
	case expected > 0:
		return 100*float64(d.Parts)/expected - 100
	case d.Parts > 0:
		return unweighted
	}
	return 0
}

// unweighted is the balance Swift reports for a zero-weight device that has replicas.
const unweighted = 999.99
