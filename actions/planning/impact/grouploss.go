package impact

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions/reading/deployed"
	"ringside/actions/reading/vms"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

// ServicesOfMachines returns those that may lose a machine by the outage. It needs only the readings of clouds.
func (o Outage) ServicesOfMachines(f *fleet.Fleet, s *watch.State) []fleet.Service {
	services, _ := o.findMachines(f, s)
	return services
}

// findMachines also returns the IDs of the instances that go down: by themselves, with their hypervisor, or as
// a host of the fleet.
func (o Outage) findMachines(f *fleet.Fleet, s *watch.State) (services []fleet.Service, down map[string]bool) {
	isOfMachines := func(svc fleet.Service) bool { return svc.Machines != nil }
	if len(o.Hosts)+len(o.Instances) == 0 || !slices.ContainsFunc(f.Services, isOfMachines) {
		return nil, nil
	}

	hosts := setOf(o.Hosts)
	down = map[string]bool{}
	for _, t := range o.Instances {
		down[t.ID] = true
	}
	for _, g := range vms.FindRunningGuests(f, s, hosts) {
		down[g.ID] = true
	}

	places := vms.IndexAddresses(f)
	isDownHost := func(t fleet.Target) bool { return t.Kind == fleet.KindHost && hosts[t.Name] }
	for _, svc := range f.Services {
		if !isOfMachines(svc) {
			continue
		}

		c, _ := f.Cloud(svc.Machines.Cloud)
		isAffected := runsOnHypervisor(f, svc, o.Hosts...)
		list, _ := vms.Instances(s, c.Name)
		for _, in := range list.Items {
			if in.Tags[fleet.LabelService] == svc.Name && (down[in.ID] || slices.ContainsFunc(places.Of(&in, c.Site), isDownHost)) {
				down[in.ID] = true
				isAffected = true
			}
		}
		if isAffected {
			services = append(services, svc)
		}
	}
	return services, down
}

// groupLosses returns the effect of the outage on services of machines.
func (o Outage) groupLosses(f *fleet.Fleet, s *watch.State) (out []Loss) {
	affected := *f
	var down map[string]bool
	affected.Services, down = o.findMachines(f, s)
	for _, svc := range deployed.Services(&affected, s) {
		l, isLoss := groupLoss(&svc, down)
		if l.ID == "services/idle" && o.Hosts == nil { // as for a container: the plan names the idle machine itself
			l.Level = "note"
		}
		if isLoss {
			out = append(out, l)
		}
	}
	return out
}

// groupLoss is serviceLoss for machines.
func groupLoss(svc *deployed.Service, down map[string]bool) (_ Loss, isLoss bool) {
	findLost := func(c fleet.Colour) (names []string) {
		for _, r := range svc.Colour(c).Replicas() {
			if down[r.Target.ID] && r.IsActive {
				names = append(names, r.Target.Name)
			}
		}
		return names
	}
	describe := func(c fleet.Colour) string {
		release, _ := svc.Colour(c).Release()
		return strings.TrimSpace(fmt.Sprintf("%s %s", c, release.Name())) + " loses " + human.Some(findLost(c))
	}

	l := Loss{ID: "services/unknown", Level: "warn", Subject: svc.Name}
	idle := svc.Live.Other()
	switch cloud := svc.Blue.Engines[0]; {
	case !cloud.Known || cloud.Err != nil:
		l.Text = "it may be running there: cannot list the machines of " + cloud.Engine
	case findLost(fleet.Blue) == nil && findLost(fleet.Green) == nil:
		return l, false
	case svc.Live == "":
		l.Text = "it runs there, and its live colour is unknown: " + svc.Why
	case findLost(svc.Live) != nil:
		l.liveGroupLoss(svc, describe(svc.Live), down)
	case svc.Share().Percent > 0:
		l.canaryLoss(svc, describe(idle))
	case svc.SavedBy(idle) != "":
		l.savedLoss(svc, idle, describe(idle))
	default:
		l.ID = "services/idle"
		l.Text = "no swap or rollback meanwhile: idle " + describe(idle)
		l = l.advise(". To remove it cleanly: ", advice.Action("service.retire", svc.Target()))
	}
	return l, true
}

func (l *Loss) liveGroupLoss(svc *deployed.Service, what string, down map[string]bool) {
	var left []string
	losesUsers := false
	for _, r := range svc.Colour(svc.Live).Replicas() {
		switch {
		case !isServing(svc, r):
		case down[r.Target.ID]:
			losesUsers = true
		default:
			left = append(left, r.Target.Name)
		}
	}

	l.ID = "services/reduced"
	switch {
	case !losesUsers: // restarting a broken machine is how it gets fixed
		l.Level = "note"
		l.Text = fmt.Sprintf("live %s, which the proxy gives no users now", what)
	case left != nil:
		l.Text = fmt.Sprintf("live %s; requests may fail until all users move to %s", what, human.Some(left))
	default:
		if fleet.IsProduction(svc.Environment) {
			l.Level = "block"
		}
		l.ID = "services/outage"
		l.Text = fmt.Sprintf("goes down: live %s, and has no other healthy machine", what)
		l.predicate = true
	}
}

// isServing reports whether a live machine runs, and may get users from a proxy. Only proxies check its health.
func isServing(svc *deployed.Service, r deployed.Replica) bool {
	mayGetUsers := func(p deployed.ProxyState) bool {
		isOut := func(s traffic.Server) bool {
			return s.Address == r.Address && (s.State == traffic.Down || s.State == traffic.Off)
		}
		return p.View == nil || !slices.ContainsFunc(p.View.Side(svc.Live).Servers, isOut)
	}
	return r.Runs && slices.ContainsFunc(svc.Proxies, mayGetUsers)
}
