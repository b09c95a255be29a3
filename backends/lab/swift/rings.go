// Package swift simulates a Swift cluster for the lab.
package swift

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
)

// Device is a disk in a generated ring, in the ring file's JSON format.
type Device struct {
	ID              int     `json:"id"`
	Region          int     `json:"region"`
	Zone            int     `json:"zone"`
	IP              string  `json:"ip"`
	Port            int     `json:"port"`
	ReplicationIP   string  `json:"replication_ip"`
	ReplicationPort int     `json:"replication_port"`
	Name            string  `json:"device"`
	Weight          float64 `json:"weight"`
	Meta            string  `json:"meta"`
}

// Ring is a generated ring. It is plausible, but not what Swift's builder would produce.
type Ring struct {
	PartPower     int
	NextPartPower int // 0 unless a change is in progress
	Version       int
	Devices       []*Device  // indexed by ID; nil for removed devices
	Rows          [][]uint16 // device IDs by replica and partition

	overload bool
}

// RingSpec describes a ring to generate.
type RingSpec struct {
	Devices   []*Device // indexed by ID; nil for unused IDs
	Replicas  float64   // a fractional value makes the last row shorter
	PartPower int
	Version   int
	Seed      uint64 // the same seed gives the same ring
	Overload  bool   // a device takes more than its share if that keeps replicas apart
}

// Servers returns the devices for a number of identical servers, assigned to zones
// round-robin. address is called with each server's zero-based index.
func Servers(servers, disks, zones int, address func(server int) (ip string, port int)) []*Device {
	var out []*Device
	for s := range servers {
		ip, port := address(s)
		for d := range disks {
			out = append(out, &Device{
				ID: len(out), Region: 1, Zone: s%zones + 1, IP: ip, Port: port, ReplicationIP: ip, ReplicationPort: port,
				Name: fmt.Sprintf("d%d", d+1), Weight: 100,
			})
		}
	}
	return out
}

// MakeRing assigns all replicas in exact proportion to weight, and as far apart as the
// weights allow. It takes a fraction of a second for 2^18 partitions with 3 replicas on 600
// devices.
func MakeRing(s RingSpec) (*Ring, error) {
	parts := 1 << s.PartPower
	if s.PartPower < 0 || s.PartPower > 24 || s.Replicas < 1 || s.Replicas > 255 {
		return nil, fmt.Errorf("lab: cannot build a ring with 2^%d partitions and %g replicas", s.PartPower, s.Replicas)
	}
	r := &Ring{PartPower: s.PartPower, Version: s.Version, Devices: s.Devices, overload: s.Overload}
	for left := s.Replicas; left > 0; left-- {
		if n := int(float64(parts) * min(left, 1)); n > 0 {
			r.Rows = append(r.Rows, slices.Repeat([]uint16{nobody}, n))
		}
	}
	return r, r.assign(s.Seed)
}

// Change returns the next version of the ring, after the change function has edited its
// devices: a weight of 0 drains a device, and nil removes it. Change moves as few replicas
// as it can, and only one per partition where possible.
func (r *Ring) Change(seed uint64, change func(devices []*Device) []*Device) (*Ring, error) {
	next := &Ring{PartPower: r.PartPower, NextPartPower: r.NextPartPower, Version: r.Version + 2, overload: r.overload}
	for _, d := range r.Devices {
		if d != nil {
			d = new(*d)
		}
		next.Devices = append(next.Devices, d)
	}
	next.Devices = change(next.Devices)
	for _, row := range r.Rows {
		next.Rows = append(next.Rows, slices.Clone(row))
	}
	return next, next.assign(seed)
}

// nobody marks an unassigned replica, as in Swift's builder.
const nobody = math.MaxUint16

// node is a failure domain: the cluster, a region, a zone, a server or a device.
type node struct {
	children []*node
	device   int // for leaves only
	want     int // replicas it still needs
	has      int // its replica count for the current partition
}

// assign gives every device its share of replicas.
func (r *Ring) assign(seed uint64) error {
	a, err := r.newAssigner(seed)
	if err != nil {
		return err
	}
	order := a.rand.Perm(1 << r.PartPower)
	for pass := range 2 { // the second pass lifts the limit of one move per partition
		for _, part := range order {
			a.release(part, pass == 0)
		}
	}
	for _, part := range order {
		a.place(part)
	}
	return nil
}

type assigner struct {
	*Ring
	rand  *rand.Rand
	root  *node
	paths [][]*node // path from the root to each device, by ID
}

func (r *Ring) newAssigner(seed uint64) (*assigner, error) {
	a := &assigner{Ring: r, rand: rand.New(rand.NewPCG(seed, 0x72696e67)), root: &node{}, paths: make([][]*node, len(r.Devices))}
	if len(r.Devices) >= nobody {
		return nil, fmt.Errorf("lab: too many devices (%d)", len(r.Devices))
	}
	type key [4]any
	known := map[key]*node{}
	live := 0
	for id, d := range r.Devices {
		if d == nil {
			continue
		}
		if d.Weight > 0 {
			live++
		}
		at := a.root
		path := []*node{at}
		for i := range 4 {
			k := key{d.Region, d.Zone, d.IP, id}
			for j := i + 1; j < 4; j++ {
				k[j] = nil
			}
			if known[k] == nil {
				known[k] = &node{device: id}
				at.children = append(at.children, known[k])
			}
			at = known[k]
			path = append(path, at)
		}
		a.paths[id] = path
	}
	if live < len(r.Rows) {
		return nil, errors.New("lab: a ring needs at least as many weighted devices as replicas")
	}
	a.share()
	return a, nil
}

// share sets how many more replicas each device needs: its share by weight, rounded by
// largest remainder, minus what it already has.
func (a *assigner) share() {
	slots, weight := 0, 0.0
	for _, row := range a.Rows {
		slots += len(row)
	}
	for _, d := range a.Devices {
		if d != nil {
			weight += d.Weight
		}
	}
	type rest struct {
		id   int
		part float64
	}
	var rests []rest
	left := slots
	for id, d := range a.Devices {
		if d == nil {
			continue
		}
		exact := float64(slots) * d.Weight / weight
		a.add(id, int(exact))
		left -= int(exact)
		if d.Weight > 0 {
			rests = append(rests, rest{id, exact - math.Floor(exact)})
		}
	}
	slices.SortStableFunc(rests, func(x, y rest) int { return cmp.Compare(y.part, x.part) })
	for i := range left {
		a.add(rests[i%len(rests)].id, 1)
	}
	for _, row := range a.Rows {
		for _, id := range row {
			if id != nobody && a.paths[id] != nil {
				a.add(int(id), -1)
			}
		}
	}
}

func (a *assigner) add(id, want int) {
	for _, n := range a.paths[id] {
		n.want += want
	}
}

// release unassigns a partition's replicas from removed or overfull devices. If the "one"
// argument is true, it stops after the first overfull device.
func (a *assigner) release(part int, one bool) {
	for _, row := range a.Rows {
		if part >= len(row) || row[part] == nobody {
			continue
		}
		path := a.paths[row[part]]
		switch {
		case path == nil:
			row[part] = nobody
		case path[4].want < 0:
			a.add(int(row[part]), 1)
			row[part] = nobody
			if one {
				return
			}
		}
	}
}

// place assigns a partition's unassigned replicas.
func (a *assigner) place(part int) {
	for _, row := range a.Rows {
		if part < len(row) && row[part] != nobody {
			a.hold(row[part], 1)
		}
	}
	for _, row := range a.Rows {
		if part < len(row) && row[part] == nobody {
			row[part] = a.pick()
			a.add(int(row[part]), -1)
			a.hold(row[part], 1)
		}
	}
	for _, row := range a.Rows {
		if part < len(row) {
			a.hold(row[part], -1)
		}
	}
}

func (a *assigner) hold(id uint16, n int) {
	for _, at := range a.paths[id] {
		at.has += n
	}
}

// pick descends from the root to a device. At each level it chooses the domain with the
// fewest replicas of the partition, breaking ties by greatest need.
func (a *assigner) pick() uint16 {
	at := a.root
	for len(at.children) > 0 {
		var best *node
		const few = 8 // with more children than this, sample two at random
		list := at.children
		if len(list) > few {
			x, y := list[a.rand.IntN(len(list))], list[a.rand.IntN(len(list))]
			if best = a.better(x, y); best.has > 0 || best.want <= 0 {
				best = nil
			}
		}
		if best == nil {
			from := a.rand.IntN(len(list))
			for i := range list {
				best = a.better(best, list[(from+i)%len(list)])
			}
		}
		at = best
	}
	return uint16(at.device)
}

// better returns the better of two sibling domains.
func (a *assigner) better(x, y *node) *node {
	switch {
	case x == nil:
		return y
	case (x.want > 0) != (y.want > 0) && !x.taken() && !y.taken() && (!a.overload || x.has == y.has):
		if x.want > 0 {
			return x
		}
		return y
	case x.has != y.has:
		if x.has < y.has {
			return x
		}
		return y
	case y.want > x.want:
		return y
	}
	return x
}

// taken reports whether n is a device that already has the partition.
func (n *node) taken() bool { return len(n.children) == 0 && n.has > 0 }
