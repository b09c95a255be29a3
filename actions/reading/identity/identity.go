// Package identity decides whether two targets are the same thing, whatever each configuration calls
// it, and so which targets a hold or a lock applies to.
package identity

import (
	"context"
	"slices"

	"ringside/actions"
	"ringside/backends/fleet"
)

// Identified reports whether the fleet identifies t by more than its name.
func Identified(env *actions.Env, t fleet.Target) bool { return len(configuredAddresses(env, t)) > 0 }

// KeysOf returns the keys that identify the targets. It does no I/O: host names are resolved
// using the results of the last Resolve.
func KeysOf(env *actions.Env, targets ...fleet.Target) actions.Keys {
	var all []address
	for _, t := range targets {
		all = append(all, addressesOf(env, t)...)
	}
	return hashEach(all)
}

// NamesOf returns keys for the targets' names. The bastions of a team agree on those, but may reach
// a target at different addresses.
func NamesOf(targets ...fleet.Target) actions.Keys {
	var all []address
	for _, t := range targets {
		all = append(all, address{kind: "name", rest: t.Key()})
	}
	return hashEach(all)
}

// CarriersOf returns the keys of the engines and hosts that the targets run on.
func CarriersOf(env *actions.Env, targets ...fleet.Target) actions.Keys {
	var all []address
	for _, t := range targets {
		all = append(all, carrierAddresses(env, t)...)
	}
	return hashEach(all)
}

// Resolve looks up the host names in the targets' addresses, so that a name matches its IP
// address. It takes at most a second for ssh_config, and another for DNS.
func Resolve(ctx context.Context, env *actions.Env, targets ...fleet.Target) {
	var all []address
	for _, t := range targets {
		all = append(all, addressesOf(env, t)...)
		all = append(all, carrierAddresses(env, t)...)
	}
	resolveRoutes(ctx, env, all)

	var hosts []string
	for _, a := range all {
		hosts = append(hosts, a.host)
		if route, known := cachedRoute(a.login); known && route.Via == "" {
			hosts = append(hosts, route.Host)
		}
	}
	dns.resolve(ctx, hosts)
}

func hashEach(all []address) actions.Keys {
	var out actions.Keys
	for _, configured := range all {
		for _, a := range configured.listSpellings() {
			out = append(out, a.hash()...)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// hash returns the keys of one spelling of an address.
func (a address) hash() actions.Keys {
	whole := actions.Hash(a.kind, a.host, a.rest)
	if a.part == "" {
		return actions.Keys{whole}
	}
	return actions.Keys{actions.Hash(a.kind, a.host, a.rest, a.part), "~" + whole}
}

// HashAddresses hashes the targets' addresses as configured, so that another configuration cannot point
// an approved name elsewhere.
func HashAddresses(env *actions.Env, targets []fleet.Target) string {
	configured := &actions.Env{Fleet: env.Fleet, EngineAddress: env.EngineAddress} // what has been read differs between processes
	var all []string
	for _, t := range targets {
		for _, a := range append(addressesOf(configured, t), carrierAddresses(configured, t)...) {
			all = append(all, a.kind, a.host, a.rest, a.part)
		}
	}
	return actions.Hash(all...)
}
