package health

import (
	"ringside/actions/planning/impact"
	"ringside/actions/reading/vms"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
)

// addGuests adds the virtual machines of a hypervisor.
func (d *dependents) addGuests(s, before *snapshot, host string) {
	if d.clouds == nil {
		return
	}

	unseen := impact.UnseenGuests(d.fleet, d.clouds, host) != nil
	for _, c := range fleet.Clouds.Of(d.fleet) {
		if c.Host == host {
			s.addAnswer(kindAccess, "hypervisor "+c.Name, !unseen, "fails")
		}
	}
	if unseen {
		s.Unknown = append(s.Unknown, "guests, since their cloud did not list them")
		return
	}

	if before.hasRead(kindGuest) { // all may have gone
		s.markRead(kindGuest)
	}
	for _, g := range vms.GuestsOf(d.fleet, d.clouds, host) {
		t := thing{Kind: kindGuest, Name: g.Name, ID: g.ID, Says: "is " + string(g.State)}
		t.Rented = g.Cloud.OpenStack != ""
		if g.Foreign { // names are unique only within a project
			t.Name += " (" + g.Project + ")"
		}

		switch g.State {
		case cloud.Running:
		case cloud.Stopped:
			t.State = stopped
		default:
			t.State = missing
		}
		s.add(t)
		s.markRead(kindGuest)
	}
}

// isOwnersDoing reports whether a guest's end may have nothing to do with its host. It may have been moved
// or deleted, and a cloud's tenants stop theirs at any time.
func isOwnersDoing(guest thing, hostRebooted bool) bool {
	isGone := guest.ID == ""
	return isGone || (guest.Rented && guest.State == stopped && !hostRebooted)
}
