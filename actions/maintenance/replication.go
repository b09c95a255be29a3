package maintenance

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// replicate waits until the proxies use the host's disks again, and then for a clean pass. Until then
// they write to handoffs, so a pass that began earlier leaves stale objects.
func (h *host) replicate(ctx context.Context, pr actions.Progress) error {
	if h.backAt.IsZero() { // it may have gone down again since an earlier execution checked it
		if err := h.prove(ctx, pr); err != nil {
			return err
		}
	}
	used := h.backAt.Add(h.Suppression)
	err := await(ctx, pr, 0, func(time.Time) (string, error) {
		if !time.Now().Before(used) {
			return "", nil
		}
		return "the Swift proxies to use its disks again, at " + used.Local().Format(time.TimeOnly), nil
	})
	if err != nil || h.NoPass {
		return err
	}
	was, err := h.before()
	if err != nil {
		return err
	}
	clean := map[[3]string]bool{} // by cluster, node and ring
	return await(ctx, pr, 0, func(after time.Time) (string, error) {
		now, err := h.read(ctx, after)
		if err != nil {
			return "", err
		}
		if why := h.missingSwift(now, was); why != "" { // passes do not reach it, so they prove nothing
			clear(clean)
			used = time.Now().Add(h.Suppression)
			return why, nil
		}
		var behind, failing []string
		for _, c := range now.clusters {
			for _, p := range c.Policies {
				if !slices.ContainsFunc(c.NodesOf(h.name()), func(n *swift.NodeView) bool { return n.InRing(p.Ring.Name) }) {
					continue
				}
				for _, n := range c.Nodes {
					key := [3]string{c.Cluster.Name, n.Name, p.Ring.Name}
					switch began, known := n.PassBegan(p.Ring); {
					case clean[key], !n.InRing(p.Ring.Name), n.State == swift.Down, slices.Contains(h.aside, n.Host):
					case !known || !began.After(used):
						behind = append(behind, n.Label())
					case h.spoilt(c, n, p.Ring):
						failing = append(failing, n.Label())
					default:
						clean[key] = true
					}
				}
			}
		}
		switch {
		case failing != nil:
			return "a clean replication pass; transfers failed on " + few(failing), nil
		case behind != nil:
			return fmt.Sprintf("a replication pass on %s", few(behind)), nil
		}
		return "", nil
	})
}

func few(nodes []string) string {
	return human.Few(slices.Compact(slices.Sorted(slices.Values(nodes))), 3)
}

// spoilt reports whether a node's last pass had failures, other than towards what is down or set aside.
func (h *host) spoilt(c *swift.Overview, n *swift.NodeView, r ring.Named) bool {
	if r.Quorum().Erasure() { // the reconstructor reports only times
		return false
	}
	broken := func(d *swift.DeviceView) bool { return d.State != swift.DeviceOK }
	if slices.ContainsFunc(n.Devices, broken) { // it reports its own bad disk as failures towards all others
		return false
	}
	pass := n.Facts.Replication.Of(r.Kind).Value
	unexplained := pass.Failure
	for address, devices := range pass.Failing {
		to := c.NodeAt(address)
		if to == nil {
			continue
		}
		away := to.State != swift.Up || len(to.Dead()) > 0 || slices.Contains(h.aside, to.Host)
		for name, count := range devices {
			if away || slices.ContainsFunc(to.Devices, func(d *swift.DeviceView) bool { return d.Name == name && broken(d) }) {
				unexplained -= count
			}
		}
	}
	return unexplained > 0
}
