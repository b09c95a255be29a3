package ring

// tier is one level of failure domains: regions, zones, servers or devices. As in Swift, a
// server is identified by region, zone and IP.
type tier struct {
	of    []uint16 // domain, by device ID
	count int
}

// domain identifies a failure domain. Fields below its level are zero.
type domain struct {
	region, zone int
	ip           string
	device       int
}

// path returns the device's domain at a level: 0 for region, 1 for zone, 2 for server or 3
// for device.
func (d *Device) path(level int) domain {
	out := domain{region: d.Region}
	if level >= 1 {
		out.zone = d.Zone
	}
	if level >= 2 {
		out.ip = d.IP
	}
	if level >= 3 {
		out.device = d.ID + 1 // nonzero, so that it differs from a server's path
	}
	return out
}

// findTiers numbers the failure domains.
func (r *Ring) findTiers() {
	for level := range r.tiers {
		t := &r.tiers[level]
		t.of = make([]uint16, len(r.spec.Devices))
		seen := map[domain]uint16{}
		for id, d := range r.spec.Devices {
			if d == nil {
				continue
			}
			at, known := seen[d.path(level)]
			if !known {
				at = uint16(len(seen))
				seen[d.path(level)] = at
			}
			t.of[id] = at
		}
		t.count = len(seen)
	}
}
