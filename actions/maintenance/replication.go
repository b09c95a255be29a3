package maintenance

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/unreverted"
	"ringside/backends/base/human"
	"ringside/backends/swift"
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
	lastWell := time.Now()
	wait := &passWait{began: h.env.Now(), patience: h.patience}
	return await(ctx, notingOverdue{pr, wait.findOverdue}, 0, func(after time.Time) (string, error) {
		now, err := h.read(ctx, after)
		if err != nil {
			return "", err
		}
		if why := h.missingSwift(now, was); why != "" { // passes do not reach it, so they prove nothing
			clear(clean)
			used = time.Now().Add(h.Suppression)
			if time.Since(lastWell) >= h.Timeout {
				return "", fmt.Errorf("failed after its check: %w after %s for %s", errLate, human.Span(h.Timeout), why)
			}
			return why, nil
		}
		lastWell = time.Now()

		var behind, failing []string
		for _, c := range now.Clusters {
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
					case c.JudgeTransfers(n, p.Ring, h.isAway) == swift.TransfersFailed:
						failing = append(failing, n.Label())
					default:
						clean[key] = true
					}
				}
			}
		}

		wait.noteFailures(failing != nil, h.env.Now())
		switch {
		case failing != nil:
			return "a clean replication pass; transfers failed on " + few(failing), nil
		case behind != nil:
			return fmt.Sprintf("a replication pass on %s", few(behind)), nil
		}
		return "", nil
	})
}

// passWait says when the wait for a clean pass becomes a problem. Passes take a known time, but failing
// ones may never end it.
type passWait struct {
	began        time.Time
	patience     func() time.Duration
	failingSince time.Time
}

func (w *passWait) noteFailures(failing bool, now time.Time) {
	if !failing {
		w.failingSince = time.Time{}
	} else if w.failingSince.IsZero() {
		w.failingSince = now
	}
}

func (w *passWait) findOverdue() time.Time {
	overdue := w.began.Add(w.patience())
	if stalled := w.failingSince.Add(unreverted.StallLimit); !w.failingSince.IsZero() && stalled.Before(overdue) {
		return stalled
	}
	return overdue
}

func few(nodes []string) string {
	return human.Few(slices.Compact(slices.Sorted(slices.Values(nodes))), 3)
}

// isAway reports whether failed transfers to a node are to be expected.
func (r *round) isAway(n *swift.NodeView) bool {
	return n.IsAway() || slices.Contains(r.aside, n.Host)
}

// followData keeps a waiting run informed of a rebalance in a large cluster.
func (r *round) followData(ctx context.Context) {
	for _, c := range r.Swift.All() {
		c.FollowData(ctx)
	}
}

// findRecentBoot returns what to wait for if a storage node has booted outside this run, and may
// still lack the writes that it missed.
func (r *round) findRecentBoot(ctx context.Context, now *picture, todo []string) string {
	for _, c := range now.Clusters {
		if r.NoPass || !slices.ContainsFunc(todo, func(h string) bool { return len(c.NodesOf(h)) > 0 }) {
			continue
		}
		if r.booted == nil {
			r.readBootTimes(ctx, now)
		}

		for _, n := range c.Nodes {
			booted, known := r.booted[n.Host]
			if !known || slices.Equal(todo, []string{n.Host}) {
				continue
			}
			if behind := r.listWithoutPass(c, n, booted.Add(r.Suppression)); behind != nil {
				return fmt.Sprintf("a replication pass on %s, since %s has booted", few(behind), n.Label())
			}
		}
	}
	return ""
}

// recentBoot is how long after a boot a node may still be catching up.
const recentBoot = 24 * time.Hour

func (r *round) readBootTimes(ctx context.Context, now *picture) {
	var hosts []string
	for _, c := range now.Clusters {
		for _, n := range c.Nodes {
			if r.shells[n.Host] != nil && !r.isAway(n) && !r.records[n.Host].begun() {
				hosts = append(hosts, n.Host)
			}
		}
	}

	r.booted = map[string]time.Time{}
	facts, errs := r.factsOf(ctx, hosts)
	for i, h := range hosts {
		if errs[i] == nil && facts[i].Uptime > 0 && facts[i].Uptime < recentBoot {
			r.booted[h] = time.Now().Add(-facts[i].Uptime)
		}
	}
}

// listWithoutPass names the nodes that share a ring with one, and whose last pass began too early.
func (r *round) listWithoutPass(c *swift.Overview, with *swift.NodeView, since time.Time) (behind []string) {
	for _, p := range c.Policies {
		for _, n := range c.Nodes {
			sends := n != with && n.InRing(p.Ring.Name) && with.InRing(p.Ring.Name)
			if began, known := n.PassBegan(p.Ring); sends && known && !r.isAway(n) && !began.After(since) {
				behind = append(behind, n.Label())
			}
		}
	}
	return behind
}
