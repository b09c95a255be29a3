package swift

import (
	"context"
	"net/url"
	"slices"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// SweepHosts reads the rings, and which proxies, servers and disks work on some hosts. Unlike Sweep,
// it does not wait for a node that hangs elsewhere, and leaves the nodes' statistics and history alone.
func (c *Cluster) SweepHosts(ctx context.Context, hosts []string, report func(fleet.Reading)) {
	c = c.forOneReading()
	defer c.close()
	var wg safe.Group
	defer wg.Wait()

	hostAt := c.fleet.Addresses()
	for i, p := range c.proxies {
		if at, err := url.Parse(c.spec.Proxies[i]); err != nil || slices.Contains(hosts, hostAt[at.Hostname()]) {
			wg.Go(c.Name()+" proxy", func() { p.read(ctx, report) })
		}
	}

	rings, err := c.rings.read(ctx, report)
	if err != nil {
		return // it is in the reading
	}
	for _, p := range rings.places(c.spec) {
		if p.isOn(hosts, hostAt) {
			n := c.newNode(p)
			n.skipsStatistics = true
			wg.Go(c.Name()+" node", func() { n.read(ctx, report) })
		}
	}
}
