package ring

import "fmt"

// Tiers names the failure domains of a Tolerance, smallest first.
var Tiers = [...]string{"node", "zone", "region"}

// Domain returns the device's node, zone or region, by its index in Tiers: "10.0.0.1", "r1z2", "r1".
func (d *Device) Domain(tier int) string {
	return [...]string{Canonical(d.IP), fmt.Sprintf("r%dz%d", d.Region, d.Zone), fmt.Sprint("r", d.Region)}[tier]
}

// Outage is the effect of losing one failure domain, in parts of all partitions.
type Outage struct {
	Domain      string  `json:"domain"`
	Unreadable  float64 `json:"unreadable"`
	BelowQuorum float64 `json:"below_quorum"`
}

// Exceeds orders outages by their unreadable partitions, and then by those below quorum.
func (o Outage) Exceeds(other Outage) bool {
	if o.Unreadable != other.Unreadable {
		return o.Unreadable > other.Unreadable
	}
	return o.BelowQuorum > other.BelowQuorum
}

// Tolerance has the worst outage of each of the Tiers.
type Tolerance [len(Tiers)]Outage

// Worst returns the worse of the two outages for each tier.
func (t Tolerance) Worst(other Tolerance) Tolerance {
	for tier, o := range other {
		if o.Exceeds(t[tier]) {
			t[tier] = o
		}
	}
	return t
}

// Tolerance asks WhatIf about every node, zone and region, on top of the devices that are down.
func (n Named) Tolerance(down Off) (t Tolerance) {
	total := float64(n.Partitions())
	for tier := range Tiers {
		var domains []string
		members := map[string]Off{}
		for _, d := range n.Devices() {
			domain := d.Domain(tier)
			if members[domain] == nil {
				domains = append(domains, domain)
				members[domain] = n.NewOff()
				members[domain].Merge(down)
			}
			members[domain].Add(d.ID)
		}

		for _, domain := range domains {
			c := n.WhatIf(members[domain], n.Quorum())
			if o := (Outage{domain, float64(c.Unreadable) / total, float64(c.BelowQuorum) / total}); o.Exceeds(t[tier]) {
				t[tier] = o
			}
		}
	}
	return t
}
