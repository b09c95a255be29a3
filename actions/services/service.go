// Package services provides the code shared by all service plans: reading both colours, the
// record, common steps, and checks of engines and proxies.
package services

import (
	"context"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// World provides access to the engines, clouds and proxies of services.
type World interface {
	Engine(name string) (*docker.Engine, bool)
	Cloud(name string) (*cloud.Client, bool)
	Proxies(service string) []*traffic.Proxy
}

// ReadLimit is the timeout for the first read of an engine or proxy, which may go over SSH.
// An engine or proxy that takes longer would not complete an action either.
const ReadLimit = 5 * time.Second

// Find returns the service that a target names.
func Find(env *actions.Env, t fleet.Target) (fleet.Service, error) {
	if env.Fleet != nil {
		if s, ok := env.Fleet.Service(t.Name); ok {
			return s, nil
		}
	}
	return fleet.Service{}, fmt.Errorf("service %q is no longer in the configuration", t.Name)
}

// Look reads a service's containers and proxies concurrently, bypassing cached state.
func Look(ctx context.Context, w World, s fleet.Service) deployed.Service {
	return LookWithin(ctx, w, s, ReadLimit)
}

func LookWithin(ctx context.Context, w World, s fleet.Service, engineLimit time.Duration) deployed.Service {
	limits := livestate.ServiceLimits{Engine: engineLimit, Proxy: ReadLimit}
	return livestate.ReadService(ctx, s, w.Proxies(s.Name), limits, func(ctx context.Context, engine string) (record.Holdings, error) {
		if s.Machines != nil {
			return ReadMachines(ctx, w, s)
		}
		return Holdings(ctx, w, engine, s.Name)
	})
}
