package fleet

import (
	"strconv"
	"strings"
	"time"
)

// bmc decodes the BMC settings shared by all hosts in an entry. It returns nil if there are
// none.
func (d *decoder) bmc(v *value) *BMC {
	if v == nil {
		return nil
	}
	b := &BMC{Port: v.number("port"), Credential: d.credentialOf(v, "credential"), Driver: v.str("driver"),
		Timeout: d.duration(v.get("timeout"), time.Second, time.Minute), CipherSuite: v.number("cipher_suite"), Privilege: v.str("privilege"), KG: d.credentialOf(v, "kg"),
		TLS: d.tls(v), Plain: v.true("plain"), System: v.str("system")}
	for i, k := range v.keys {
		at := k.at
		if v.items[i] != nil {
			at = v.items[i].at
		}
		if want := ownProtocol[k.name]; want != "" && (b.Driver == "ipmi" || b.Driver == "redfish") && b.Driver != want {
			d.add(at, "", "%q is only for %s, but the driver is %s", k.name, want, b.Driver)
		}
	}
	switch {
	case b.Plain && b.TLS != nil:
		d.add(v.get("plain").at, "", "set either tls or plain, not both")
	case b.Plain && b.Driver != "redfish":
		d.add(v.get("plain").at, "add driver: redfish", "plain requires the redfish driver")
	}
	return b
}

// ownProtocol maps keys to the only protocol they apply to.
var ownProtocol = map[string]string{"cipher_suite": "ipmi", "privilege": "ipmi", "kg": "ipmi", "tls": "redfish", "plain": "redfish", "system": "redfish"}

// bmcs expands the shared settings b into one BMC per host. It returns nil if the hosts
// have no BMC.
func (d *decoder) bmcs(b *BMC, v *value, hosts []numbered) []*BMC {
	addresses := d.pattern(v.get("address"), hosts)
	if b == nil || addresses == nil {
		return nil
	}
	var names []string // TLS server names
	if n := v.get("tls").get("server_name"); n != nil {
		if names = d.pattern(n, hosts); names == nil {
			return nil
		}
	}
	out := make([]*BMC, len(hosts))
	for i := range hosts {
		one := *b
		one.Address = addresses[i]
		if names != nil {
			t := *b.TLS
			t.ServerName = names[i]
			one.TLS = &t
		}
		out[i] = &one
	}
	return out
}

// sameBMC rejects two hosts with the same BMC, because powering off one would also affect
// the other. Hosts may share a BMC if each specifies its own system ID.
func (d *decoder) sameBMC(address *value, first int) {
	for i, h := range d.fleet.Hosts[first:] {
		k := strings.ToLower(h.BMC.Address) + " " + strconv.Itoa(h.BMC.Port)
		systems := d.seenBMCs[k]
		if systems == nil {
			systems = map[string]int{}
			d.seenBMCs[k] = systems
		}
		for system, old := range systems {
			if system == h.BMC.System || system == "" || h.BMC.System == "" {
				o := d.fleet.Hosts[old]
				d.add(address.at, "", "%s and %s (%s) have the same BMC address %s", h.Name, o.Name, d.line(o.Where), h.BMC.Address)
				return
			}
		}
		systems[h.BMC.System] = first + i
	}
}
