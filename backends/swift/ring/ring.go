// Package ring parses and analyzes OpenStack Swift ring and builder files. It computes where
// data is placed, how balanced and dispersed it is, which partitions are affected when
// devices go down, and what a new ring would move.
//
// The package uses no network, clock or goroutines. A Ring is immutable and safe for
// concurrent use.
package ring

import (
	"fmt"
	"slices"
)

// Ring limits. No real cluster exceeds them, so a file that does is corrupt or malicious.
const (
	maxPartPower = 26      // 67 million partitions
	maxRows      = 255     // replicas
	maxSlots     = 1 << 28 // partitions times replicas: 512 MiB
	maxDevices   = 1 << 16 // device IDs
)

// Device is a disk in a ring.
type Device struct {
	ID              int     `json:"ID"`
	Region          int     `json:"Region"`
	Zone            int     `json:"Zone"`
	IP              string  `json:"IP"` // IP address or host name, as written in the ring
	Port            int     `json:"Port"`
	ReplicationIP   string  `json:"ReplicationIP"`
	ReplicationPort int     `json:"ReplicationPort"`
	Name            string  `json:"Name"` // name in the server's devices directory, such as sdb1
	Weight          float64 `json:"Weight"`
	Meta            string  `json:"Meta"`
}

// String formats the device as Swift's tools do: r1z2-10.0.0.1:6200/sdb1.
func (d *Device) String() string {
	return fmt.Sprintf("r%dz%d-%s:%d/%s", d.Region, d.Zone, d.IP, d.Port, d.Name)
}

// Spec is the raw contents of a ring.
type Spec struct {
	PartPower     int
	NextPartPower int // 0 unless a partition power change is in progress
	Version       int // 0 if the file has none
	Devices       []*Device
	// Rows holds device IDs, indexed by replica and then partition. With a fractional
	// replica count, the last row is shorter than the others.
	Rows [][]uint16
}

// Ring is an assignment of partitions to devices.
type Ring struct {
	spec             Spec
	file             File
	parts            []int // replicas assigned, by device ID
	slots            int   // total replicas across all devices
	hosts            []Host
	tiers            [4]tier // region, zone, server, device
	twiceOnOneDevice []int   // partitions assigned to the same device twice

	absent   Bits  // see Without
	whole    *Ring // nil if no replica is absent
	weakened []int // partitions with fewer devices than replicas: those above, and those with an absent replica
}

// File describes the file a ring was read from.
type File struct {
	Name   string
	MD5    string // of the raw file, as reported by recon
	Size   int    // bytes
	Format int    // 1 or 2; 0 if not read from a ring file
}

// New validates s and returns a Ring. It retains the slices in s, so the caller must not
// modify them afterwards.
func New(s Spec) (*Ring, error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	r := &Ring{spec: s}
	if err := r.count(); err != nil {
		return nil, err
	}
	r.findDoubled()
	r.weakened = r.twiceOnOneDevice
	r.hosts = r.HostsBy(ByIP)
	r.findTiers()
	return r, nil
}

func (s *Spec) check() error {
	switch {
	case s.PartPower < 0 || s.PartPower > maxPartPower:
		return fmt.Errorf("partition power %d is not between 0 and %d", s.PartPower, maxPartPower)
	case s.NextPartPower < 0 || s.NextPartPower > maxPartPower+1:
		return fmt.Errorf("next partition power %d is not between 0 and %d", s.NextPartPower, maxPartPower+1)
	case len(s.Rows) == 0:
		return fmt.Errorf("no partitions are assigned: the builder was never rebalanced")
	case len(s.Rows) > maxRows:
		return fmt.Errorf("%d replicas exceed the limit of %d", len(s.Rows), maxRows)
	case len(s.Devices) > maxDevices:
		return fmt.Errorf("%d device IDs exceed the limit of %d", len(s.Devices), maxDevices)
	}
	parts := 1 << s.PartPower
	for i, row := range s.Rows {
		last := i > 0 && i == len(s.Rows)-1
		if len(row) > parts || len(row) < parts && !last || len(row) == 0 {
			return fmt.Errorf("replica %d has %d partitions, want %d", i, len(row), parts)
		}
	}
	for id, d := range s.Devices {
		if d == nil {
			continue
		}
		if err := d.check(id); err != nil {
			return fmt.Errorf("device %d: %w", id, err)
		}
	}
	return nil
}

func (d *Device) check(id int) error {
	switch {
	case d.ID != id:
		return fmt.Errorf("mismatched ID %d", d.ID)
	case d.IP == "":
		return fmt.Errorf("missing ip")
	case d.Name == "":
		return fmt.Errorf("missing device name")
	case !(d.Weight >= 0 && d.Weight <= 1e15):
		return fmt.Errorf("invalid weight %g", d.Weight)
	case d.Port < 0 || d.Port > 65535 || d.ReplicationPort < 0 || d.ReplicationPort > 65535:
		return fmt.Errorf("invalid ports %d and %d", d.Port, d.ReplicationPort)
	}
	return nil
}

// count counts each device's replicas and rejects invalid device IDs.
func (r *Ring) count() error {
	n := make([]int32, len(r.spec.Devices))
	for _, row := range r.spec.Rows {
		for _, id := range row {
			if int(id) >= len(n) {
				return r.stray(int(id), "the ring has only %d device IDs", len(n))
			}
			n[id]++
		}
		r.slots += len(row)
	}
	r.parts = make([]int, len(n))
	for id, count := range n {
		if count > 0 && r.spec.Devices[id] == nil {
			return r.stray(id, "that device was removed")
		}
		r.parts[id] = int(count)
	}
	return nil
}

// stray returns an error that gives the location of the first assignment to an invalid
// device ID.
func (r *Ring) stray(id int, why string, args ...any) error {
	for replica, row := range r.spec.Rows {
		if part := slices.Index(row, uint16(id)); part >= 0 {
			return fmt.Errorf("replica %d of partition %d is on device %d: %s", replica, part, id, fmt.Sprintf(why, args...))
		}
	}
	return nil
}

// findDoubled finds the partitions assigned to the same device twice, which old versions of
// Swift could produce. Such a device counts as one primary, not two.
func (r *Ring) findDoubled() {
	rows := r.spec.Rows
	if len(rows) == 3 && len(rows[2]) == len(rows[0]) { // fast path for the common case
		a, b, c := rows[0], rows[1][:len(rows[0])], rows[2][:len(rows[0])]
		for p, id := range a {
			if id == b[p] || id == c[p] || b[p] == c[p] {
				r.twiceOnOneDevice = append(r.twiceOnOneDevice, p)
			}
		}
		return
	}
	last := make([]int32, len(r.spec.Devices)) // 1 + the last partition each device was seen in
	for p := range rows[0] {
		for _, row := range rows[:r.ReplicaCount(p)] {
			if last[row[p]] == int32(p+1) {
				r.twiceOnOneDevice = append(r.twiceOnOneDevice, p)
				break
			}
			last[row[p]] = int32(p + 1)
		}
	}
}

// File describes the file the ring was read from.
func (r *Ring) File() File { return r.file }

// Version returns the version of the builder that wrote the ring, which increases by one
// with each change. It is 0 if the file has none.
func (r *Ring) Version() int { return r.spec.Version }

// PartPower returns the base-2 logarithm of the number of partitions.
func (r *Ring) PartPower() int { return r.spec.PartPower }

// NextPartPower returns the target of a partition power change in progress, or 0.
func (r *Ring) NextPartPower() int { return r.spec.NextPartPower }

// Partitions returns the number of partitions.
func (r *Ring) Partitions() int { return len(r.spec.Rows[0]) }

// Rows returns the replica count, rounded up.
func (r *Ring) Rows() int { return len(r.spec.Rows) }

// Replicas returns the replica count, which may be fractional.
func (r *Ring) Replicas() float64 { return float64(r.slots) / float64(r.Partitions()) }

// Slots returns the total number of replicas across all partitions.
func (r *Ring) Slots() int { return r.slots }

// Device returns the device with the given ID, or nil if there is none.
func (r *Ring) Device(id int) *Device {
	if id < 0 || id >= len(r.spec.Devices) {
		return nil
	}
	return r.spec.Devices[id]
}

// Devices returns all devices in ID order.
func (r *Ring) Devices() []*Device {
	out := make([]*Device, 0, len(r.spec.Devices))
	for _, d := range r.spec.Devices {
		if d != nil {
			out = append(out, d)
		}
	}
	return out
}

// Parts returns the number of replicas on a device, or 0 for an unknown ID.
func (r *Ring) Parts(id int) int {
	if id < 0 || id >= len(r.parts) {
		return 0
	}
	return r.parts[id]
}

// ReplicaCount returns a partition's number of replicas. This is Rows, or possibly one less
// if the replica count is fractional.
func (r *Ring) ReplicaCount(part int) int {
	if last := len(r.spec.Rows) - 1; part >= len(r.spec.Rows[last]) {
		return last
	}
	return len(r.spec.Rows)
}

// Primaries returns a partition's distinct devices in replica order. A device's position is
// its index as a primary node.
func (r *Ring) Primaries(part int) []*Device {
	var ids [maxRows]uint16
	var out []*Device
	for _, id := range r.primaries(part, ids[:0]) {
		out = append(out, r.spec.Devices[id])
	}
	return out
}

// primaries appends the IDs of a partition's distinct devices.
func (r *Ring) primaries(part int, to []uint16) []uint16 {
	for _, row := range r.spec.Rows {
		if part < len(row) && !slices.Contains(to, row[part]) {
			to = append(to, row[part])
		}
	}
	return to
}
