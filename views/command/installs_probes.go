package command

import (
	"context"
	"strings"
	"time"

	plans "ringside/actions/install"
	probes "ringside/actions/swift"
	"ringside/backends/fleet"
	"ringside/backends/impact"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// probeCluster runs the checks of "swift probe" and "swift settled" as the tests of an install.
func (a *app) probeCluster(ctx context.Context, name string) []plans.Probe {
	out := []plans.Probe{{Name: "a test object is written, read back and deleted"}}
	c, ok := a.clusters.Cluster(name)
	if !ok {
		out[0].Failed = "there is no cluster " + name
		return out
	}
	if err := probes.RoundTrip(ctx, c); err != nil {
		out[0].Failed = fleet.Reason(err)
	}
	store := watch.NewStore()
	a.readClusters(ctx, []*swift.Cluster{c}, store)
	rows := settledRows(impact.Cluster(a.fleet, c.Spec(), store.State(), time.Now(), nil))
	if rows == nil {
		return append(out, plans.Probe{Name: "the rings have settled", Failed: "cannot read the ring files"})
	}
	for _, r := range rows {
		p := plans.Probe{Name: "the ring " + r.Ring + " has settled"}
		if r.Safe != string(impact.Yes) {
			p.Failed = strings.Join(r.Because, "; ")
		}
		out = append(out, p)
	}
	return out
}
