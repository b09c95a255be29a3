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

// expiryWait allows time for one pass of the container updater, followed by one pass of the
// expirer. By default, each runs every 5 min.
const expiryWait = 15 * time.Minute

// probeCluster runs the checks of "swift probe --daemons" and "swift settled" as the tests of an install.
func (a *app) probeCluster(ctx context.Context, name string) []plans.Probe {
	c, ok := a.clusters.Cluster(name)
	if !ok {
		return []plans.Probe{{Name: "the cluster is configured", Failed: "there is no cluster " + name}}
	}
	outcome := func(name string, err error) plans.Probe {
		if err != nil {
			return plans.Probe{Name: name, Failed: fleet.Reason(err)}
		}
		return plans.Probe{Name: name}
	}
	out := []plans.Probe{outcome("a test object is written, read back and deleted", probes.RoundTrip(ctx, c)),
		outcome("the expirer removes an expired object", c.CheckExpirer(ctx, "", expiryWait)),
		outcome("the auditors run", c.CheckAuditors(ctx))}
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
