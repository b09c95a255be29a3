package alerts

import (
	"cmp"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/reading/identity"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
)

// SilencedByHolds maps the name of each host on hold to the reason for the hold, which may be on the
// host, its rack or its site. Another account's hold blocks plans but does not silence
// alerts; otherwise anyone on the machine could hide an outage.
func SilencedByHolds(f *fleet.Fleet, holds []actions.Hold, now time.Time) map[string]string {
	out := map[string]string{}
	env := &actions.Env{Fleet: f}
	for _, h := range holds {
		if !h.Silences(now) {
			continue
		}
		if h.Target.Kind == fleet.KindUnit { // listed as HOST/UNIT
			out[h.Target.String()] = h.Why
			continue
		}
		for _, host := range f.Hosts {
			t := fleet.Target{Kind: fleet.KindHost, Name: host.Name, Site: host.Site, Environment: host.Environment}
			if identity.HoldMeans(env, h, t) {
				out[host.Name] = h.Why
			}
		}
	}
	return out
}

// UnitsHeldSince maps each unit on hold, as HOST/UNIT, to the time at which its hold began.
// Like SilencedByHolds, it ignores the holds of other accounts.
func UnitsHeldSince(holds []actions.Hold, now time.Time) map[string]time.Time {
	out := map[string]time.Time{}
	for _, h := range holds {
		if h.Target.Kind == fleet.KindUnit && h.Account == "" && (h.Until.IsZero() || h.Until.After(now)) {
			out[h.Target.String()] = h.Since
		}
	}
	return out
}

// ListSitesLeftPaging names the sites that may depend on some held targets, and that no hold silences.
// Without a service, nothing says what is behind a site, so all of the same environment count.
func ListSitesLeftPaging(m Moment, held []fleet.Target) (names []string) {
	for _, site := range endpoint.Of(m.Fleet) {
		service, _ := endpointrules.ServiceBehind(m.Fleet, site)
		coversIt := func(t fleet.Target) bool { return t.Key() == site.Subject().Key() || t.Key() == service.Target().Key() }
		silencesIt := func(h actions.Hold) bool { return coversIt(h.Target) && h.Silences(m.Now) }
		hasHold := slices.ContainsFunc(held, coversIt) || slices.ContainsFunc(m.Holds, silencesIt)

		if !hasHold && slices.ContainsFunc(held, func(t fleet.Target) bool { return mayCarry(m.Fleet, t, site) }) {
			names = append(names, site.Name)
		}
	}
	return names
}

func mayCarry(f *fleet.Fleet, t fleet.Target, site endpoint.Target) bool {
	service, hasService := endpointrules.ServiceBehind(f, site)
	if !slices.Contains([]string{fleet.KindEngine, fleet.KindHost, fleet.KindRack, fleet.KindSite, fleet.KindUnit}, t.Kind) {
		return false
	}
	if !hasService {
		return cmp.Or(t.Environment, site.Environment) == site.Environment
	}

	carriers := endpointrules.HostsOf(f, service)
	isCarrier := func(host string) bool { return slices.Contains(carriers, host) }
	isItsEngine := t.Kind == fleet.KindEngine && slices.Contains(service.Engines, t.Name)
	return isItsEngine || slices.ContainsFunc(hostsOf(f, t), isCarrier)
}
