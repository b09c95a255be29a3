package setup

import (
	"cmp"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"ringside/backends/fleet"
	"ringside/backends/inventory"
)

// proposeBMCs takes each address from the inventory, or else from the host. It contacts no BMC.
func (p *Proposal) proposeBMCs(listed map[string]inventory.BMC) {
	var addressed []*Reading
	for _, r := range p.readings {
		b := listed[r.Host.Name]
		_, notAnIP := netip.ParseAddr(b.Address)
		if notAnIP == nil && r.BMCAddress != "" && b.Address != r.BMCAddress {
			p.leave(r, "the inventory has the BMC at "+b.Address+", but the host reports "+r.BMCAddress+". Add bmc: with the right address")
			continue
		}

		switch b.Address = cmp.Or(b.Address, r.BMCAddress); {
		case b.Address != "":
			r.Host.BMC, addressed = &b.BMC, append(addressed, r)
		case b.Unreadable != "":
			p.leave(r, "the BMC's address is unknown, because "+b.Unreadable+". Add bmc:")
		case r.HasBMC:
			p.leave(r, "there is a BMC, but sudo -n ipmitool lan print gives no address. Add bmc:")
		}
	}

	// A wrong address would switch another machine off.
	endpoint := func(r *Reading) string { return fmt.Sprint(strings.ToLower(r.Host.BMC.Address), " ", r.Host.BMC.Port) }
	for _, sharing := range fleet.GroupBy(addressed, endpoint) {
		if r := sharing[0]; len(sharing) == 1 {
			r.Host.BMC.Credential = p.credentialFor(listed[r.Host.Name].User)
			continue
		}
		for _, r := range sharing {
			p.leave(r, "all have the BMC address "+r.Host.BMC.Address+". Add bmc: with the right addresses")
			r.Host.BMC = nil
		}
	}
}

// credentialFor returns the name of the credential for a user of BMCs, who may be unknown.
func (p *Proposal) credentialFor(user string) string {
	for name, c := range p.Fleet.Credentials {
		if c.Username == user {
			return name
		}
	}

	name := "bmc"
	if p.Fleet.Credentials == nil {
		p.Fleet.Credentials = map[string]fleet.Credential{}
	} else {
		name += strconv.Itoa(len(p.Fleet.Credentials) + 1)
	}
	variable := strings.ToUpper(name) + "_PASSWORD"
	p.Fleet.Credentials[name] = fleet.Credential{Name: name, Username: user, Password: fleet.Secret{Env: variable}}

	text := "put the password in the environment variable " + variable
	if user == "" {
		text = "add its username:, and " + text
	}
	p.tasks = append(p.tasks, task{"credential " + name, text})
	return name
}
