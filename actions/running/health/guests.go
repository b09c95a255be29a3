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
		part := component{Kind: kindGuest, Name: g.Name, ID: g.ID, Symptom: "is " + string(g.State)}
		part.Rented = g.Cloud.OpenStack != ""
		if g.Foreign { // names are unique only within a project
			part.Name += " (" + g.Project + ")"
		}

		switch g.State {
		case cloud.Running:
			part.State = works
		case cloud.Stopped:
			part.State = stopped
		default:
			part.State = missing
		}
		s.add(part)
		s.markRead(kindGuest)
	}
}

// isOwnersDoing reports whether a guest's end may have nothing to do with its host. It may have been moved
// or deleted, and a cloud's tenants stop theirs at any time.
func isOwnersDoing(guest component, hostRebooted bool) bool {
	isGone := guest.ID == ""
	isStoppedByTenant := guest.Rented && guest.State == stopped && !hostRebooted
	return isGone || isStoppedByTenant
}
