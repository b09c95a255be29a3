package setup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift/ring"
)

// cluster is the hosts whose rings describe one Swift cluster.
type cluster struct {
	source  *Reading // has the rings that Ringside will read
	hosts   []*Reading
	nodes   map[string]bool // the addresses in the rings
	servers map[string]bool // those of the account ring, with their ports
}

func (p *Proposal) proposeClusters(ctx context.Context) {
	clusters := p.findClusters(ctx)
	for _, c := range clusters {
		spec := fleet.Cluster{Name: "swift", Environment: c.source.Host.Environment, Rings: c.source.ringFiles()}
		if len(clusters) > 1 {
			spec.Name = fleet.PlainName("swift-" + cmp.Or(spec.Environment, c.source.Host.Name))
		}
		if _, taken := p.Fleet.Cluster(spec.Name); taken {
			spec.Name += "-" + strconv.Itoa(len(p.Fleet.Clusters)+1)
		}
		if len(c.nodes) == 1 && len(c.servers) > 1 {
			spec.NodesBy = "port"
		}
		for _, r := range c.hosts {
			if url := r.proxyURL(); url != "" {
				spec.Proxies = append(spec.Proxies, url)
			}
			if fleet.IsProduction(r.Host.Environment) {
				spec.Environment = r.Host.Environment
			}
		}
		p.Fleet.Clusters = append(p.Fleet.Clusters, spec)

		subject, missing := "cluster "+spec.Name, "auth:"
		if spec.Proxies == nil {
			missing = "proxy: and auth:"
		}
		p.tasks = append(p.tasks, task{subject, "for account totals and the test object, add " + missing})
		if strangers := p.matchNodes(c); strangers != nil {
			p.tasks = append(p.tasks, task{subject, "its rings also list " + fleet.Fold(strangers) + ". Add each as the ip: of a host"})
		}
	}

	for _, r := range p.readings {
		inCluster := slices.ContainsFunc(clusters, func(c *cluster) bool {
			return slices.ContainsFunc(r.addresses(), func(a string) bool { return c.nodes[a] })
		})
		if r.RingsDenied && !inCluster {
			p.leave(r, "the SSH user cannot read the rings in /etc/swift. Give it access, then add the rings under clusters:")
		}
	}
}

// findClusters fetches each version of the rings once. During a push, the hosts of one cluster have
// different versions, which name the same servers.
func (p *Proposal) findClusters(ctx context.Context) (clusters []*cluster) {
	holders := slices.DeleteFunc(slices.Clone(p.readings), func(r *Reading) bool { return len(r.Rings) == 0 || r.RingsDenied })
	versions := fleet.GroupBy(holders, func(r *Reading) string { return fmt.Sprint(slices.Sorted(maps.Values(r.Rings))) })
	slices.SortStableFunc(versions, func(a, b []*Reading) int { return len(b) - len(a) })

	for _, hosts := range versions {
		c := &cluster{source: slices.MaxFunc(hosts, compareAsSource), hosts: hosts, nodes: map[string]bool{}, servers: map[string]bool{}}
		if err := c.readRings(ctx); err != nil {
			p.leave(c.source, "Swift's rings cannot be used: "+fleet.Reason(err))
		} else if i := slices.IndexFunc(clusters, c.isSameAs); i >= 0 {
			clusters[i].hosts = append(clusters[i].hosts, hosts...)
			maps.Copy(clusters[i].nodes, c.nodes)
		} else {
			clusters = append(clusters, c)
		}
	}
	return clusters
}

// compareAsSource prefers the host where the rings are made, and then a proxy.
func compareAsSource(a, b *Reading) int {
	rank := func(r *Reading) int {
		switch {
		case r.Builders:
			return 2
		case r.proxyURL() != "":
			return 1
		}
		return 0
	}
	return rank(a) - rank(b)
}

func (c *cluster) readRings(ctx context.Context) error {
	const largest = 256 << 20
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()

	for i, file := range slices.Sorted(maps.Keys(c.source.Rings)) {
		data, err := c.source.readFile(ctx, file, largest)
		if err != nil {
			return err
		}
		r, err := ring.Parse(path.Base(file), data)
		if err != nil {
			return err
		}

		for _, d := range r.Devices() {
			c.nodes[ring.Canonical(d.IP)] = true
			if i == 0 {
				c.servers[net.JoinHostPort(d.IP, strconv.Itoa(d.Port))] = true
			}
		}
	}
	return nil
}

// isSameAs allows for two environments that use the same private addresses.
func (c *cluster) isSameAs(other *cluster) bool {
	shared := slices.ContainsFunc(slices.Collect(maps.Keys(c.servers)), func(server string) bool { return other.servers[server] })
	ours, theirs := c.source.Host.Environment, other.source.Host.Environment
	return shared && (ours == "" || theirs == "" || fleet.SameEnvironment(ours, theirs))
}

// matchNodes gives hosts their addresses in the rings, and returns those that belong to no single host.
func (p *Proposal) matchNodes(c *cluster) (strangers []string) {
	owners := map[string][]*Reading{}
	for _, r := range p.readings {
		for _, address := range r.addresses() {
			if address = ring.Canonical(address); !slices.Contains(owners[address], r) {
				owners[address] = append(owners[address], r)
			}
		}
	}

	for _, node := range slices.Sorted(maps.Keys(c.nodes)) {
		if len(owners[node]) != 1 {
			strangers = append(strangers, node)
			continue
		}
		if h := &owners[node][0].Host; node != h.Name && node != h.SSH.Address && !slices.Contains(h.IPs, node) {
			h.IPs = append(h.IPs, node)
		}
	}
	return strangers
}

func (r *Reading) ringFiles() fleet.RingFiles {
	return fleet.RingFiles{SSH: r.Host.Name, Path: path.Dir(slices.Min(slices.Collect(maps.Keys(r.Rings))))}
}

// proxyURL returns the URL of Swift's proxy, or "" if the host runs none that others can reach.
func (r *Reading) proxyURL() string {
	proxy := r.SwiftProxy
	listens := slices.ContainsFunc(r.Facts.Ports.Items, func(p survey.Port) bool { return p.Protocol == "tcp" && p.Number == proxy.Port && !p.Local })
	if !listens {
		return ""
	}

	scheme, address := "http://", cmp.Or(r.Resolved, r.Host.SSH.Address)
	if ip, err := netip.ParseAddr(proxy.IP); err == nil && !ip.IsUnspecified() {
		address = ip.WithZone("").String()
	}
	if proxy.TLS {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(address, strconv.Itoa(proxy.Port))
}
