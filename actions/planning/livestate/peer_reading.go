package livestate

import (
	"context"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// SharedPeerReading returns the reading from which Peers makes a new plan's groups around the same hosts.
func SharedPeerReading(ctx context.Context, env *actions.Env, hosts []string) *watch.State {
	if env.ReadPeers == nil {
		return env.State()
	}
	return actions.ReadOnce(ctx, peersKey{fleet.Fold(hosts)}, func() *watch.State { return env.ReadPeers(ctx, hosts, env.State()) })
}
