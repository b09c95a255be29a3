package power

import (
	"context"
	"slices"
	"time"

	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/liveness"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// picture is a reading, with what a power action concludes from it.
type picture struct{ deployed.Picture }

// readSystem logs in to the job's host.
func (j *job) readSystem(ctx context.Context, limit time.Duration) *watch.State {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return livestate.ReadWithNewLogins(ctx, j.clients.Shell, &watch.State{}, j.seen.Name)
}

// systemOf returns a host's last known facts, and why they are not current.
func systemOf(state *watch.State, host string) (*survey.Facts, error) {
	facts, e := survey.Latest(state, host)
	return facts, e.Err
}

func (p picture) lifeOf(host string) liveness.Life {
	return liveness.LifeOf(p.Fleet, p.State, p.Clusters, host)
}

// splitEngines sorts engines into those on a host and the others.
func (p picture) splitEngines(engines []string, host string) (here, elsewhere []string) {
	for _, name := range engines {
		if e, _ := p.Fleet.Engine(name); e.Host == host {
			here = append(here, name)
		} else {
			elsewhere = append(elsewhere, name)
		}
	}
	return here, elsewhere
}

// canSee reports whether anything would show that a host is back.
func (p picture) canSee(host string) bool {
	hasSSH := livestate.Host(p.Fleet, p.State, host).Status != livestate.Absent
	hasEngine := slices.ContainsFunc(p.Fleet.Engines, func(e fleet.Engine) bool { return e.Host == host })
	isNode := slices.ContainsFunc(p.Clusters, func(c *swift.Overview) bool { return len(c.NodesOf(host)) > 0 })
	return hasSSH || hasEngine || isNode
}
