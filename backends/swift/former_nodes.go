package swift

import (
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"ringside/backends/base/safe"
)

// FormerNode is a node that has left the rings. If it runs with a ring from before that, its
// replicators bring deleted objects back.
type FormerNode struct {
	Left  time.Time         `json:"Left"`            // when that was noticed
	Sums  map[string]string `json:"Sums,omitempty"`  // of the rings that it serves; nil if it does not answer
	Older []string          `json:"Older,omitempty"` // those of them that are known to be older than the cluster's
}

// formerWatch is how long a former node is asked for its rings, if it is no host of the fleet.
const formerWatch = 30 * 24 * time.Hour

// trackFormerNodes adds the nodes that have left, and drops those that are members again.
func (p *Placement) trackFormerNodes(o *Overview) {
	known := slices.AppendSeq(slices.Collect(maps.Keys(p.Roots)), maps.Keys(p.Former))
	for _, v := range o.Policies {
		for _, disk := range p.Rings[v.Ring.Name].Departed {
			node, _, _ := cutLast(disk, "/")
			known = append(known, node)
		}
	}

	former := map[string]FormerNode{}
	for _, node := range known {
		n, isTracked := p.Former[node]
		if !isTracked {
			n.Left = o.Now
		}
		former[node] = n
	}
	for _, n := range o.Nodes {
		delete(former, n.Name)
	}

	p.Former = nil
	if len(former) > 0 {
		p.Former = former
	}
}

// askFormerNodes updates what each of them serves.
func (c *Cluster) askFormerNodes(ctx context.Context, o *Overview, former map[string]FormerNode) {
	nodes := slices.Sorted(maps.Keys(former))
	answers := make([]map[string]string, len(nodes))
	safe.Each(c.Name()+" former node", nodes, maxProbes, func(i int, node string) {
		was, host := former[node], o.HostOfMember(node)
		isWatched := host != "" || was.Older != nil || o.Now.Sub(was.Left) < formerWatch
		if hasNewAddress := o.NodesOf(host) != nil; !isWatched || hasNewAddress {
			return
		}

		limit := c.limit()
		if was.Sums == nil { // most never answer again
			limit /= 2
		}
		answers[i] = c.readRingSums(ctx, o.listReconAddresses(node), limit)
	})
	if ctx.Err() != nil {
		return
	}

	for i, node := range nodes {
		was := former[node]
		now := FormerNode{Left: was.Left, Sums: answers[i]}
		for _, r := range o.Rings.Rings {
			sum := now.Sums[r.Name]
			_, isKnown := o.Rings.Versions[r.Name][sum]

			isOlder := slices.Contains(was.Older, r.Name)
			if isKnown || sum != was.Sums[r.Name] { // the backups are searched only once
				isOlder = sum != "" && c.IsOlderRing(ctx, o, r, sum)
			}
			if isOlder {
				now.Older = append(now.Older, r.Name)
			}
		}
		former[node] = now
	}
}

// listReconAddresses returns where a former node may answer: on a port that each ring uses.
func (o *Overview) listReconAddresses(node string) (addresses []string) {
	if o.Cluster.NodesBy == "port" {
		return []string{node}
	}
	for _, r := range o.Rings.Rings {
		if devices := r.Devices(); len(devices) > 0 {
			addresses = addNames(addresses, net.JoinHostPort(node, strconv.Itoa(devices[0].Port)))
		}
	}
	return addresses
}

// readRingSums returns the first answer, or nil.
func (c *Cluster) readRingSums(ctx context.Context, addresses []string, limit time.Duration) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	for _, address := range addresses {
		a, err := get(ctx, c.storage, "http://"+address+"/recon/ringmd5", limit)
		if err != nil {
			continue
		}
		if sums, _, _ := parseRingMD5(a.body); len(sums) > 0 && len(sums) <= maxRingFiles {
			return sums
		}
	}
	return nil
}
