package swift

import (
	"context"
	"slices"
	"sync"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/swift/ring"
)

// UnreachableNode is what else is known of a node that does not answer. A firewall may keep only Ringside
// from it. It is stored.
type UnreachableNode struct {
	First  time.Time `json:"First"`            // when it was first found so
	Since  time.Time `json:"Since"`            // or else since a login last found it at work
	Asked  time.Time `json:"Asked,omitzero"`   // over SSH
	IsIdle bool      `json:"IsIdle,omitempty"` // that login has found no server listening

	AtWork   time.Time `json:"AtWork,omitzero"`    // when it was last shown to work
	Evidence string    `json:"Evidence,omitempty"` // of that
}

const (
	evidenceOfSSH   = "its servers answer on the node itself"
	evidenceOfPeers = "the other nodes replicate to it without an error"

	// peersWait lets a restart pass, which a short pass may miss.
	peersWait = 2 * time.Minute
)

// findEvidenceOfWork returns "" unless a node that does not answer was shown to work a moment ago.
func (p *Placement) findEvidenceOfWork(node string, now time.Time) string {
	if p == nil || now.Sub(p.Unreachable[node].AtWork) > StaleAfter {
		return ""
	}
	return p.Unreachable[node].Evidence
}

// askAboutUnreachable finds out which of the nodes that do not answer are at work all the same.
func (c *Cluster) askAboutUnreachable(ctx context.Context, o *Overview, p *Placement) {
	silent := slices.DeleteFunc(slices.Clone(o.Nodes), func(n *NodeView) bool { return !gone(n.Err) || o.NobodyAnswers })
	var mu sync.Mutex
	found := map[string]UnreachableNode{}
	for _, n := range o.Nodes {
		if was, isKnown := p.Unreachable[n.Name]; isKnown && n.State == Unknown && !slices.Contains(silent, n) { // it was not asked
			found[n.Name] = was
		}
	}

	safe.Each(c.Name()+" unreachable node", silent, maxInspected, func(_ int, n *NodeView) {
		u := c.askAboutNode(ctx, o, n, p.Unreachable[n.Name])
		mu.Lock()
		defer mu.Unlock()
		found[n.Name] = u
	})
	p.Unreachable = nilIfEmpty(found)
}

func (c *Cluster) askAboutNode(ctx context.Context, o *Overview, n *NodeView, was UnreachableNode) UnreachableNode {
	now := o.Now.UTC()
	u := UnreachableNode{First: was.First, Since: was.Since, Asked: was.Asked, IsIdle: was.IsIdle}
	if u.Since.IsZero() {
		u.First = now
		u.Since = now
	}

	// A login to a host that is off takes its whole timeout, so it is not repeated soon.
	if was.Evidence == evidenceOfSSH || now.Sub(was.Asked).Abs() >= retryAfter {
		limit := c.limit()
		if was.Evidence == evidenceOfSSH {
			limit = max(limit, glanceLimit)
		}
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		found, err := c.readHoldings(ctx, n.Host, holdingsRequest{Address: n.place.address, Ports: n.place.listPorts()})
		u.Asked = now
		u.IsIdle = err == nil && !found.isServing
		if err == nil && found.isServing {
			u.Since = now // if it fails later, only the passes after this count
			u.AtWork = now
			u.Evidence = evidenceOfSSH
			return u
		}
	}

	if !u.IsIdle && now.Sub(u.Since) >= peersWait && o.peersReach(n, u.Since) {
		u.AtWork = now
		u.Evidence = evidenceOfPeers
	}
	return u
}

// peersReach reports whether every node that is up has lately made a whole pass since a time, and none has
// failed to reach a node that shares partitions with them.
func (o *Overview) peersReach(n *NodeView, since time.Time) bool {
	sharesData := func(d *DeviceView) bool {
		isShared := func(m Member) bool { return m.Kind == Object && m.Parts > 0 && o.isCopied(m.Ring) }
		return slices.ContainsFunc(d.In, isShared) && !o.WasSeenEmpty(d)
	}
	if !slices.ContainsFunc(n.Devices, sharesData) {
		return false
	}

	witnesses := 0
	for _, peer := range o.Nodes {
		if peer.State != Up || !peer.place.has(Object) {
			continue
		}
		pass := peer.Facts.Replication.Object.Value
		if !pass.Last.Add(-pass.Took).After(since) || o.Now.Sub(pass.Last) > stuckAfter {
			return false
		}
		for address := range pass.Failing {
			if o.NodeAt(ring.Canonical(address)) == n {
				return false
			}
		}
		if hasUnnamedFailures := pass.Failure > 0 && len(pass.Failing) == 0; hasUnnamedFailures {
			return false
		}
		if pass.Success > 0 {
			witnesses++
		}
	}
	return witnesses >= 2
}

// isCopied is false for an erasure code, whose reconstructor reports no failures.
func (o *Overview) isCopied(name string) bool {
	r, _ := o.Rings.Ring(name)
	return r.Replicas() > 1 && !r.Quorum().Erasure()
}

func (p *place) listPorts() (numbers []int) {
	for _, o := range p.ports {
		numbers = append(numbers, o.number)
	}
	return numbers
}
