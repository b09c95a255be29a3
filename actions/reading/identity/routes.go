package identity

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// routes is the process-wide cache of where SSH logins lead.
var routes sync.Map // fleet.SSH → knownRoute

type knownRoute struct {
	fleet.Route
	at time.Time
}

func cachedRoute(login *fleet.SSH) (knownRoute, bool) {
	if login == nil {
		return knownRoute{}, false
	}
	cached, _ := routes.Load(*login)
	route, known := cached.(knownRoute)
	return route, known
}

// resolveRoutes asks ssh_config about the logins whose cache entries are missing or expired.
func resolveRoutes(ctx context.Context, env *actions.Env, all []address) {
	if env.SSHRoute == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookupLimit)
	defer cancel()

	safe.Each("read ssh_config", all, lookupMost, func(_ int, a address) {
		cached, _ := cachedRoute(a.login)
		if a.login == nil || time.Since(cached.at) < lookupAgain || ctx.Err() != nil {
			return
		}
		if route := env.SSHRoute(ctx, *a.login); route.Host != "" {
			routes.Store(*a.login, knownRoute{route, time.Now()})
		}
	})
}

// listSpellings returns the address as it is configured, which stored holds have too, and each other
// way to write it. What DNS says of an ssh_config alias counts only where its HostName agrees:
// wildcard DNS gives all aliases one address.
func (a address) listSpellings() []address {
	a.host = canonicalHost(a.host)
	spellings := []address{a}
	add := func(like address, hosts ...string) {
		for _, like.host = range hosts {
			spellings = append(spellings, like)
		}
	}

	ips := dns.addresses(a.host)
	route, known := cachedRoute(a.login)
	if !known {
		add(a, ips...)
		return spellings
	}

	// A jump host has its own DNS. Ours stands in only for a full name that is no alias.
	hostName := canonicalHost(route.Host)
	isAlias := hostName != a.host
	reached := []string{hostName}
	if route.Via == "" || !isAlias && strings.Contains(hostName, ".") {
		reached = append(reached, dns.addresses(hostName)...)
	}

	if a.login.Port == 0 { // otherwise the address has its port already
		a.rest = formatPort(route.Port, 22) + a.rest
	}
	add(a, slices.DeleteFunc(ips, func(ip string) bool { return !slices.Contains(reached, ip) })...)

	if route.Via != "" { // private addresses repeat behind different jump hosts
		a.rest += "\x00via " + route.Via
	}
	if isAlias { // its HostName may be a gateway, which selects a host by user name
		a.part = route.User
	}
	add(a, reached...)
	return spellings
}
