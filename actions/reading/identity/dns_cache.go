package identity

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"ringside/backends/base/safe"
)

// dnsCache keeps the IP addresses of host names.
type dnsCache struct {
	mu sync.Mutex
	of map[string]answer
}

type answer struct {
	ips []string
	at  time.Time
}

// dns is the process-wide cache, so that all plans resolve names the same way.
var dns = dnsCache{of: map[string]answer{}}

// DNS lookup limits. A name that does not resolve in time is compared as text. Locks need
// the result only when two configurations write the same address differently.
const (
	lookupAgain = 5 * time.Minute
	lookupMost  = 32 // concurrent lookups
)

// lookupLimit bounds one round of lookups. Tests increase it.
var lookupLimit = time.Second

// addresses returns the cached IP addresses of host.
func (n *dnsCache) addresses(host string) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.of[canonicalHost(host)].ips)
}

// resolve looks up the hosts whose cache entries are missing or expired.
func (n *dnsCache) resolve(ctx context.Context, hosts []string) {
	ctx, cancel := context.WithTimeout(ctx, lookupLimit)
	defer cancel()
	safe.Each("look up a host", n.expired(hosts), lookupMost, func(_ int, host string) {
		if ctx.Err() != nil {
			return // the next plan will retry
		}
		ips, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		a := answer{at: time.Now()}
		for _, ip := range ips {
			a.ips = append(a.ips, ip.Unmap().String())
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		if len(a.ips) == 0 {
			a.ips = n.of[host].ips // a stale answer is better than none
		}
		n.of[host] = a
	})
}

func (n *dnsCache) expired(hosts []string) (out []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, h := range hosts {
		h = canonicalHost(h)
		if _, err := netip.ParseAddr(h); h != "" && err != nil && time.Since(n.of[h].at) > lookupAgain {
			out = append(out, h)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
