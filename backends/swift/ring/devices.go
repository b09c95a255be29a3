package ring

import "slices"

// FindDisk returns the device with a name at an address, or nil. IDs cannot identify a disk, since they are reused.
func (r *Ring) FindDisk(address, name string) *Device {
	for _, d := range r.spec.Devices {
		if d != nil && d.Name == name && Canonical(d.IP) == Canonical(address) {
			return d
		}
	}
	return nil
}

// WithDevices returns a ring that also has these devices, without partitions.
func (r *Ring) WithDevices(devices []Device) (*Ring, error) {
	spec := r.spec
	for _, d := range devices {
		if r.FindDisk(d.IP, d.Name) == nil {
			d.ID = len(spec.Devices)
			spec.Devices = append(slices.Clip(spec.Devices), &d)
		}
	}

	if len(spec.Devices) == len(r.spec.Devices) {
		return r, nil
	}
	return New(spec)
}
