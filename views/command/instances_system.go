package command

import (
	"cmp"
	"context"
	"net"

	"ringside/backends/cloud"
	"ringside/backends/fleet"
)

func (a *app) newClouds(f *fleet.Fleet) *cloud.Set {
	pool := a.ssh
	return cloud.NewSet(f, cloud.Options{Dir: cmp.Or(a.demoDir, a.stateDir()), Getenv: a.Getenv, Dial: func(ctx context.Context, host, socket string) (net.Conn, error) {
		h, ok := pool.Host(host)
		if !ok {
			return nil, &fleet.Error{Where: "host " + host, Op: "connect", Why: "it is not in the fleet, or has no SSH address"}
		}
		return h.Dial(ctx, "unix", socket)
	}})
}
