package ring

import "math/bits"

// Off is a set of IDs of devices that are down. The zero value is empty and ignores Add; use
// NewOff to create one.
type Off []uint64

// NewOff returns an empty set sized for the ring's devices.
func (r *Ring) NewOff() Off { return make(Off, (len(r.spec.Devices)+63)/64) }

// Add adds a device. IDs outside the set's range are ignored.
func (o Off) Add(id int) {
	if id >= 0 && id>>6 < len(o) {
		o[id>>6] |= 1 << (id & 63)
	}
}

// Remove removes a device.
func (o Off) Remove(id int) {
	if id >= 0 && id>>6 < len(o) {
		o[id>>6] &^= 1 << (id & 63)
	}
}

// Has reports whether a device is in the set.
func (o Off) Has(id int) bool {
	if id == Nowhere {
		return true
	}
	return id >= 0 && id>>6 < len(o) && o[id>>6]&(1<<(id&63)) != 0
}

// Merge adds all devices in other, which must belong to the same ring.
func (o Off) Merge(other Off) {
	for i := range min(len(o), len(other)) {
		o[i] |= other[i]
	}
}

// Len returns the number of devices in the set.
func (o Off) Len() int {
	n := 0
	for _, w := range o {
		n += bits.OnesCount64(w)
	}
	return n
}
