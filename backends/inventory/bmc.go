package inventory

import (
	"cmp"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"ringside/backends/fleet"
)

// BMC is what a host's variables say of its management controller. Ansible has no standard for
// those, so it is only a proposal.
type BMC struct {
	fleet.BMC
	User       string
	Unreadable string // why there is no address, although a variable is set
}

// bmcVariables returns the names that inventories use for a setting of a BMC.
func bmcVariables(endings ...string) (names []string) {
	for _, kind := range []string{"bmc", "ipmi", "redfish", "idrac", "ilo", "oob"} {
		for _, ending := range endings {
			names = append(names, kind+"_"+ending)
		}
	}
	return names
}

var (
	bmcAddresses = bmcVariables("address", "addr", "ip", "host", "hostname")
	bmcUsers     = bmcVariables("username", "user")
	bmcPorts     = bmcVariables("port")
)

func describeBMCs(members map[string]member) map[string]BMC {
	bmcs := map[string]BMC{}
	for name, m := range members {
		if b := describeBMC(m.vars); b != (BMC{}) {
			bmcs[name] = b
		}
	}
	return bmcs
}

func describeBMC(v vars) (b BMC) {
	b.User, _ = v.need(bmcUsers...)
	text, err := v.need(bmcAddresses...)
	port, portErr := v.need(bmcPorts...)
	if err = cmp.Or(err, portErr); err != nil {
		b.Unreadable = err.Error()
	}
	if text == "" || err != nil {
		return b
	}

	withoutMask, _, _ := strings.Cut(text, "/")
	if ip, err := netip.ParseAddr(withoutMask); err == nil && ip.Is6() {
		text = "[" + withoutMask + "]"
	}
	if !strings.Contains(text, "://") {
		text = "//" + text
	}
	u, err := url.Parse(text)
	if err != nil || !fleet.ValidHost(fleet.Host{Name: "bmc", SSH: &fleet.SSH{Address: u.Hostname()}}) {
		b.Unreadable = "its variable is not a host name or an IP address"
		return b
	}
	number, err := strconv.ParseUint(cmp.Or(u.Port(), port, "0"), 10, 16)
	if err != nil {
		b.Unreadable = "its port is not a number from 1 to 65535"
		return b
	}

	b.Address, b.Port = u.Hostname(), int(number)
	if u.Scheme == "https" || strings.HasPrefix(u.Scheme, "redfish") {
		b.Driver = "redfish"
	}
	return b
}
