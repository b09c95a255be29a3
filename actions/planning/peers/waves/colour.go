package waves

import (
	"cmp"
	"math/rand/v2"
	"slices"
)

// searchWork bounds each search, in hosts looked at. It is a fraction of a second.
const searchWork = 60_000_000

// colour returns the waves. It starts with DSATUR, and then repeats first fit with the waves in
// other orders (Culberson's iterated greedy), until it reaches the bound or its work is spent.
func (p *problem) colour(bound int) [][]int32 {
	best := p.mostConstrainedFirst()
	lot := rand.New(rand.NewPCG(1, 1))
	round := len(p.hosts)*len(p.hosts) + 1000
	for _, c := range p.caps {
		round += int(c.to-c.from) * int(c.to-c.from)
	}
	for i := 0; len(best) > bound && (i+1)*round <= searchWork; i++ {
		order := slices.Clone(best)
		switch i % 3 {
		case 0:
			slices.Reverse(order)
		case 1:
			slices.SortStableFunc(order, func(a, b []int32) int { return cmp.Compare(len(b), len(a)) })
		default:
			lot.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		}
		f := p.newFilling()
		for _, h := range slices.Concat(order...) {
			f.place(h)
		}
		if len(f.waves) <= len(best) {
			best = f.waves
		}
	}
	return best
}

// mostConstrainedFirst always places the host that is shut out of the most waves.
func (p *problem) mostConstrainedFirst() [][]int32 {
	f := p.newFilling()
	left := p.byConflicts()
	shutOut := make([]int, len(p.hosts))
	var shuts [][]bool // by wave and host
	for len(left) > 0 {
		next := 0
		for i, h := range left {
			if shutOut[h] > shutOut[left[next]] {
				next = i
			}
		}
		h := left[next]
		left = slices.Delete(left, next, next+1)
		w := f.place(h)
		if w == len(shuts) {
			shuts = append(shuts, make([]bool, len(p.hosts)))
		}
		for _, other := range left {
			if p.apart[h][other] && !shuts[w][other] {
				shuts[w][other] = true
				shutOut[other]++
			}
		}
	}
	return f.waves
}

// byConflicts returns the free hosts, first those that must be apart from the most others.
func (p *problem) byConflicts() []int32 {
	hosts, conflicts := p.free(), make([]int, len(p.hosts))
	for _, a := range hosts {
		for _, b := range hosts {
			if p.apart[a][b] {
				conflicts[a]++
			}
		}
	}
	slices.SortStableFunc(hosts, func(a, b int32) int { return cmp.Compare(conflicts[b], conflicts[a]) })
	return hosts
}

// clique returns many hosts of which no two may be down together. It grows a set from each host.
func (p *problem) clique() (best []int32) {
	hosts, work := p.byConflicts(), 0
	for _, first := range hosts {
		var set []int32
		for h, rest := first, slices.Clone(hosts); ; h = rest[0] {
			set, work = append(set, h), work+len(rest)
			if rest = slices.DeleteFunc(rest, func(o int32) bool { return !p.apart[h][o] }); len(rest) == 0 {
				break
			}
		}
		if len(set) > len(best) {
			best = set
		}
		if work > searchWork/4 {
			break
		}
	}
	slices.Sort(best)
	return best
}

// filling is a schedule under way.
type filling struct {
	*problem
	waves  [][]int32
	waveOf []int32 // by host, counted from 1
	shut   []bool  // scratch, by wave
	load   []int32 // scratch, by wave
}

func (p *problem) newFilling() *filling {
	n := len(p.hosts) + 2
	return &filling{problem: p, waveOf: make([]int32, n), shut: make([]bool, n), load: make([]int32, n)}
}

// place puts a host into the first wave that has room for it, and returns that wave.
func (f *filling) place(h int32) int {
	clear(f.shut)
	for other, apart := range f.apart[h] {
		if apart {
			f.shut[f.waveOf[other]] = true
		}
	}
	for _, i := range f.capsOf[h] {
		c := f.caps[i]
		members, room := f.members[c.from:c.to], c.room
		for _, m := range members {
			f.load[f.waveOf[m]]++
			if m == h {
				room--
			}
		}
		for _, m := range members {
			w := f.waveOf[m]
			f.shut[w] = f.shut[w] || f.load[w] > room
			f.load[w] = 0
		}
	}
	w := slices.Index(f.shut[1:], false)
	if w == len(f.waves) {
		f.waves = append(f.waves, nil)
	}
	f.waves[w] = append(f.waves[w], h)
	f.waveOf[h] = int32(w + 1)
	return w
}
