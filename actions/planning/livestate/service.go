package livestate

import (
	"context"
	"sync"
	"time"

	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// ServiceLimits are the timeouts for one engine and one proxy.
type ServiceLimits struct{ Engine, Proxy time.Duration }

// ReadService reads a service's proxies and engines at once. holdingsOn reads what one engine, or its cloud, has of it.
func ReadService(ctx context.Context, s fleet.Service, all []*traffic.Proxy, limits ServiceLimits, holdingsOn func(ctx context.Context, engine string) (record.Holdings, error)) deployed.Service {
	var mu sync.Mutex
	var wg safe.Group
	engines := map[string]deployed.Reading[record.Holdings]{}
	proxies := map[string]deployed.Reading[*traffic.Facts]{}
	start := func(what string, limit time.Duration, f func(context.Context)) {
		wg.Go("read "+what, func() {
			ctx, cancel := bound.Silence(ctx, limit)
			defer cancel()
			f(ctx)
		})
	}

	for _, name := range s.Locations() {
		start(name, limits.Engine, func(ctx context.Context) {
			list, err := holdingsOn(ctx, name)
			mu.Lock()
			defer mu.Unlock()
			engines[name] = deployed.Reading[record.Holdings]{Facts: list, Err: err, At: time.Now()}
		})
	}

	for _, p := range all {
		start(p.Name(), p.Allow(limits.Proxy), func(ctx context.Context) {
			r := p.Read(ctx)
			facts, _ := r.Facts.(*traffic.Facts)
			mu.Lock()
			defer mu.Unlock()
			proxies[p.Spec().Name] = deployed.Reading[*traffic.Facts]{Facts: facts, Err: r.Err, At: r.At}
		})
	}

	wg.Wait()
	return deployed.ServiceOf(s, engines, proxies)
}

// AnswerLimit is the timeout for one proxy or engine request while users are waiting.
const AnswerLimit = 3 * time.Second

// ReadProxies reads proxies concurrently. The result is nil for any that does not respond within
// AnswerLimit.
func ReadProxies(ctx context.Context, proxies []*traffic.Proxy) []*traffic.View {
	return readViews(ctx, proxies, (*traffic.Proxy).Look)
}

// ReadRoutes is like ReadProxies, for a caller that needs no counts.
func ReadRoutes(ctx context.Context, proxies []*traffic.Proxy) []*traffic.View {
	return readViews(ctx, proxies, (*traffic.Proxy).LookAtRoute)
}

func readViews(ctx context.Context, proxies []*traffic.Proxy, look func(*traffic.Proxy, context.Context) (*traffic.View, error)) []*traffic.View {
	out := make([]*traffic.View, len(proxies))
	var wg safe.Group
	for i, x := range proxies {
		wg.Go("look at "+x.Name(), func() {
			ctx, cancel := bound.Silence(ctx, x.Allow(AnswerLimit))
			defer cancel()
			out[i], _ = look(x, ctx)
		})
	}
	wg.Wait()
	return out
}
