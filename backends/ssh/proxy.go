package ssh

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
)

// proxy is a hop that only ssh can use, so that each login through it is also one to it.
type proxy struct {
	refusals backoff
	trial    atomic.Pointer[trial] // nil at first, and after a refusal
}

// trial is the login that goes first, so that a hop refuses one and not one for each host.
type trial struct {
	context.Context
	end func()
}

// trialLimit keeps a silent host from holding up the others for long.
const trialLimit = loginLimit / 2

func (p *Pool) proxyOf(s *settings) *proxy {
	known, _ := p.proxies.LoadOrStore(s.proxyName(), &proxy{})
	return known.(*proxy)
}

// awaitProxyTurn is awaitProgramTurn for a login through a proxy.
func (l *link) awaitProxyTurn(ctx context.Context) (done func(error), err error) {
	hop := l.pool.proxyOf(l.settings)
	if err := hop.refusals.check(l.describeCredentials, routine); err != nil {
		return nil, err
	}

	own := &trial{}
	own.Context, own.end = context.WithTimeout(l.pool.ctx, trialLimit)
	if !hop.trial.CompareAndSwap(nil, own) {
		l.awaitTrial(ctx, hop.trial.Load())
	}
	free, err := bound.Turn(ctx, l.pool.proxied, loginLimit/2)
	if err != nil {
		return nil, err
	}
	if err := hop.refusals.check(l.describeCredentials, routine); err != nil {
		free()
		return nil, err
	}

	var once sync.Once
	return func(outcome error) {
		once.Do(func() {
			defer free()
			defer own.end()
			isRefused := errors.Is(outcome, errProxyDenied)
			if outcome == nil || isRefused {
				hop.refusals.note(outcome, l.describeCredentials)
			}
			if isRefused {
				hop.trial.Store(nil)
			}
		})
	}, nil
}

// awaitTrial reports progress meanwhile, because the wait is no silence of this host.
func (l *link) awaitTrial(ctx context.Context, t *trial) {
	for t != nil && t.Err() == nil && retry.Rest(ctx, time.Second/4, t.Done()) {
		l.waits.Add(1)
		bound.Progress(ctx)
	}
}
