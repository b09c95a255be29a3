package identity

import (
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/backends/fleet"
)

// LockApplies reports whether the lock applies to t, even if its holder uses another name.
func LockApplies(env *actions.Env, l actions.Lock, t fleet.Target) bool {
	byOwnName := l.Account == "" && l.Target == t.Key()
	byTeamsName := l.Team && l.Keys.Meet(NamesOf(t))
	return byOwnName || byTeamsName || l.Keys.Meet(KeysOf(env, t))
}

// HoldApplies reports whether the hold applies to t, either directly or through its engine,
// host, rack or site.
func HoldApplies(env *actions.Env, h actions.Hold, t fleet.Target) bool {
	byName := h.Account == "" && coversByName(env.Fleet, h, t) && !namesAnother(env, h)
	return byName || h.Keys.Meet(KeysOf(env, t)) || h.Keys.Meet(CarriersOf(env, t))
}

// HoldMeans is like HoldApplies, but leaves out a host that only shares an address with the held host
// of the same fleet. That is enough to stop a plan, but not to hide a problem.
func HoldMeans(env *actions.Env, h actions.Hold, host fleet.Target) bool {
	if !HoldApplies(env, h, host) {
		return false
	}
	isListed := h.Target.Kind == fleet.KindHost && Identified(env, h.Target) && !namesAnother(env, h)
	return !isListed || h.Target.Name == host.Name
}

// ListHeldServices returns the services that a hold is on, whatever its holder calls them.
func ListHeldServices(env *actions.Env, h actions.Hold) (held []fleet.Service) {
	if h.Target.Kind != fleet.KindService || env.Fleet == nil {
		return nil
	}
	for _, s := range env.Fleet.Services {
		if HoldApplies(env, h, s.Target()) {
			held = append(held, s)
		}
	}
	return held
}

// HoldsServiceOn reports whether a hold is on a service that has an engine on a host.
func HoldsServiceOn(env *actions.Env, h actions.Hold, host string) bool {
	isOnHost := func(name string) bool { engine, _ := env.Fleet.Engine(name); return engine.Host == host }
	return slices.ContainsFunc(ListHeldServices(env, h), func(s fleet.Service) bool { return slices.ContainsFunc(s.Engines, isOnHost) })
}

// ExplainHold says why a hold applies to t, or returns "" if the names show it.
func ExplainHold(env *actions.Env, h actions.Hold, t fleet.Target) string {
	if coversByName(env.Fleet, h, t) {
		return ""
	}

	for _, configured := range append(addressesOf(env, t), carrierAddresses(env, t)...) {
		for _, a := range configured.listSpellings() {
			if a.host != "" && h.Keys.Meet(a.hash()) {
				return fmt.Sprintf("%s shares the address %s with %s", t, a.host, h.Target)
			}
		}
	}
	return fmt.Sprintf("%s shares an ID or a socket with %s", t, h.Target)
}

// namesAnother reports whether this configuration uses the name of the hold's target for
// something else. Targets are identified by address, not name, except for sites and racks.
func namesAnother(env *actions.Env, h actions.Hold) bool {
	place := h.Target.Kind == fleet.KindSite || h.Target.Kind == fleet.KindRack
	return h.Keys != nil && !h.Team && !place && Identified(env, h.Target) && !h.Keys.Meet(KeysOf(env, h.Target))
}

// coversByName reports whether the hold applies to t. It compares names, so both must come from
// the same configuration.
func coversByName(f *fleet.Fleet, h actions.Hold, t fleet.Target) bool {
	if t.Key() == h.Target.Key() {
		return true
	}
	at := placeOf(f, t)
	switch h.Target.Kind {
	case fleet.KindEngine:
		return at.engine == h.Target.Name
	case fleet.KindHost:
		return at.host.Name == h.Target.Name
	case fleet.KindRack:
		return at.host.Rack == h.Target.Name && at.host.Site == h.Target.Scope
	case fleet.KindSite:
		return at.site == h.Target.Name
	}
	return false
}

// place is a target's location according to the fleet. Unknown fields are empty.
type place struct {
	engine, site string
	host         fleet.Host
}

func placeOf(f *fleet.Fleet, t fleet.Target) place {
	at := place{engine: t.Engine(), site: t.Site}
	host := t.Name
	switch t.Kind {
	case fleet.KindUnit:
		host = t.Scope
	case fleet.KindEngine:
		at.engine = t.Name
		fallthrough
	case fleet.KindContainer, fleet.KindImage, fleet.KindVolume:
		host = ""
		if f != nil {
			e, _ := f.Engine(at.engine)
			host = e.Host
		}
	}
	if f != nil && host != "" {
		at.host, _ = f.Host(host)
	}
	return at
}
