package alerts

import (
	"time"

	"ringside/actions"
	"ringside/actions/planning/identity"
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
