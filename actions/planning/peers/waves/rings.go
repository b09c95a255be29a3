package waves

import (
	"slices"

	"ringside/backends/swift/ring"
)

// elsewhere stands for a host that is not scheduled, or for a device that is down already.
const elsewhere = -1

func (p *problem) addRing(r Ring, rule Rule) {
	off := r.Ring.NewOff()
	off.Merge(r.Off)
	var hostOf []int32 // by device
	for _, d := range r.Ring.Devices() {
		for len(hostOf) <= d.ID {
			hostOf = append(hostOf, elsewhere)
		}
		name := r.HostOf(d)
		if p.down[name] {
			off.Add(d.ID)
		}
		if h, ok := p.number[name]; ok && !off.Has(d.ID) {
			hostOf[d.ID] = h
		}
	}

	counted := slices.Clone(off)
	for id := range hostOf {
		if r.Excused.Has(id) {
			counted.Remove(id)
		}
	}
	hasExcused := r.Excused.Len() > 0
	healthy := Ring{Layer: ring.Layer{Ring: r.Ring.Whole(), Quorum: r.Quorum}, HostOf: r.HostOf}

	broken, always := make([]int, len(p.hosts)), make([]bool, len(p.hosts))
	var ids []uint16
	var members, fitting []int32
	for part := range r.Ring.Partitions() {
		members, fitting = members[:0], fitting[:0]
		ids = r.Ring.Holders(part, ids)
		for _, id := range ids {
			if id != ring.Nowhere && hostOf[id] != elsewhere {
				members = append(members, hostOf[id])
			}
		}
		if len(members) == 0 {
			continue
		}
		slices.Sort(members)
		room, onHandoffs := r.spare(rule, part, counted), false
		if hasExcused {
			room = min(room, r.spare(Readable, part, off))
		}
		for from, to := 0, 0; from < len(members); from = to {
			h := members[from]
			for to < len(members) && members[to] == h {
				to++
			}
			held := to - from
			if held <= room {
				fitting = append(fitting, members[from:to]...)
			} else if standIns := r.standIns(rule, part, off, p.hosts[h], held); standIns != nil {
				onHandoffs = true
				for _, other := range members {
					p.separate(h, other)
				}
				for _, id := range standIns {
					p.separate(h, hostOf[id])
				}
			} else {
				broken[h]++
				always[h] = always[h] || held > healthy.spare(rule, part, nil) && healthy.standIns(rule, part, nil, p.hosts[h], held) == nil
			}
		}
		if onHandoffs {
			p.handoffs[r.Name]++
		}
		p.addCap(fitting, room)
	}
	for h, n := range broken {
		if n > 0 {
			p.block(int32(h), Blocked{Cause: ByRing, Name: r.Name, Partitions: n, Always: always[h]})
		}
	}
}

func (p *problem) separate(a, b int32) {
	if a != b && b != elsewhere {
		p.apart[a][b], p.apart[b][a] = true, true
	}
}

// spare returns how many more primaries of a partition may go down. It can be negative. Where an
// erasure code stores fragments twice, it assumes that each loss is that of a last copy.
func (r Ring) spare(rule Rule, part int, off ring.Off) int {
	s := r.Ring.Part(part, off, r.Quorum)
	if r.Unsettled {
		s.On--
		s.Fragments--
	}

	readable := s.Fragments - r.Quorum.Read()
	if rule == Readable {
		return readable
	}
	writable := s.On - r.Quorum.Write(s.Primaries)
	if rule == WriteQuorum {
		return writable
	}
	// The strictest rule allows nothing that a weaker one forbids: a single replica stays up.
	return min(1-(s.Primaries-s.On), writable)
}

// standIns returns the handoff devices that complete a partition's write quorum while a host
// with some of its primaries is down, or nil if that is not possible or not allowed. By default
// (request_node_count), a proxy tries as many handoffs as there are replicas.
func (r Ring) standIns(rule Rule, part int, off ring.Off, host string, held int) (ids []int) {
	degraded := r.Unsettled || r.Ring.Part(part, off, r.Quorum).Degraded()
	if rule != WriteQuorum || degraded || held > r.spare(Readable, part, off) {
		return nil
	}
	need, tries := held-r.spare(rule, part, off), r.Ring.ReplicaCount(part)
	for d := range r.Ring.Handoffs(part) {
		if !off.Has(d.ID) && r.HostOf(d) != host {
			ids = append(ids, d.ID)
		}
		if len(ids) == need {
			return ids
		}
		if tries--; tries == 0 {
			break
		}
	}
	return nil
}
