package waves

import (
	"maps"
	"slices"
)

// problem is the input with hosts as numbers. Whatever can spare only one host is kept as pairs
// that must be apart, which is all there is for three replicas. The rest is kept as caps.
type problem struct {
	hosts    []string
	number   map[string]int32
	down     map[string]bool
	barred   []bool // the host is blocked
	blocked  []Blocked
	handoffs map[string]int

	apart   [][]bool
	caps    []hostCap
	members []int32   // of all caps
	capsOf  [][]int32 // by host
	limits  []Limit   // what each group or limit demands by itself
}

// hostCap allows room of members[from:to] in one wave. A host is a member once for each replica.
type hostCap struct{ from, to, room int32 }

func newProblem(in Input) *problem {
	p := &problem{number: map[string]int32{}, down: map[string]bool{}, handoffs: map[string]int{}}
	for _, h := range in.Hosts {
		if _, twice := p.number[h]; !twice {
			p.number[h] = int32(len(p.hosts))
			p.hosts = append(p.hosts, h)
		}
	}
	for _, h := range in.Down {
		p.down[h] = true
	}
	n := len(p.hosts)
	p.barred, p.capsOf, p.apart = make([]bool, n), make([][]int32, n), make([][]bool, n)
	for h := range p.apart {
		p.apart[h] = make([]bool, n)
	}
	for _, r := range in.Rings {
		p.addRing(r, in.Rule)
	}
	for _, g := range in.Groups {
		p.addGroup(g)
	}
	slices.SortStableFunc(p.blocked, func(a, b Blocked) int { return int(p.number[a.Host] - p.number[b.Host]) })

	if in.PerWave > 0 {
		p.addLimit(ByWave, "", p.free(), in.PerWave)
	}
	if in.PerRack > 0 {
		racks := map[string][]int32{}
		for _, h := range p.free() {
			if rack := in.Rack[p.hosts[h]]; rack != "" {
				racks[rack] = append(racks[rack], h)
			}
		}
		for _, rack := range slices.Sorted(maps.Keys(racks)) {
			p.addLimit(ByRack, rack, racks[rack], in.PerRack)
		}
	}
	return p
}

func (p *problem) addGroup(g Group) {
	all := slices.Compact(slices.Sorted(slices.Values(g.Hosts)))
	room := -g.Keep
	var members []int32
	for _, name := range all {
		if p.down[name] {
			continue
		}
		room++
		if h, ok := p.number[name]; ok {
			members = append(members, h)
		}
	}
	if room > 0 {
		p.addLimit(ByGroup, g.Name, members, room)
		return
	}
	for _, h := range members {
		p.block(h, Blocked{Cause: ByGroup, Name: g.Name, Always: len(all) <= g.Keep})
	}
}

func (p *problem) block(h int32, b Blocked) {
	b.Host = p.hosts[h]
	p.barred[h] = true
	p.blocked = append(p.blocked, b)
}

func (p *problem) addLimit(cause Cause, name string, members []int32, room int) {
	slices.Sort(members)
	p.addCap(members, room)
	p.limits = append(p.limits, Limit{Cause: cause, Name: name, Hosts: p.named(members), AtOnce: room})
}

// addCap allows room of the members, which are sorted, in one wave.
func (p *problem) addCap(members []int32, room int) {
	if len(members) <= max(room, 0) {
		return
	}
	if room == 1 {
		for i, a := range members {
			for _, b := range members[:i] {
				p.separate(a, b)
			}
		}
		return
	}
	for i, h := range members {
		if i == 0 || h != members[i-1] {
			p.capsOf[h] = append(p.capsOf[h], int32(len(p.caps)))
		}
	}
	from := len(p.members)
	p.members = append(p.members, members...)
	p.caps = append(p.caps, hostCap{int32(from), int32(len(p.members)), int32(room)})
}

// free returns the hosts that are not blocked.
func (p *problem) free() (out []int32) {
	for h, barred := range p.barred {
		if !barred {
			out = append(out, int32(h))
		}
	}
	return out
}

func (p *problem) named(hosts []int32) (out []string) {
	for _, h := range hosts {
		out = append(out, p.hosts[h])
	}
	return out
}

// limit returns the highest lower bound on the number of waves that it can find.
func (p *problem) limit() (best Limit) {
	if len(p.free()) == 0 {
		return best
	}
	best.AtLeast = 1
	limits := append(p.limits, Limit{Cause: ByOverlap, Hosts: p.named(p.clique()), AtOnce: 1})
	for _, l := range limits {
		l.Hosts = slices.DeleteFunc(l.Hosts, func(h string) bool { return p.barred[p.number[h]] })
		if l.AtLeast = (len(l.Hosts) + l.AtOnce - 1) / l.AtOnce; l.AtLeast > best.AtLeast {
			best = l
		}
	}
	return best
}
