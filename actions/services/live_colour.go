package services

import (
	"context"
	"slices"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/sanitize"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// Present is the state of a service according to its reachable proxies. Unreachable proxies
// are listed in Silent, so that later steps do not wait for them.
type Present struct {
	deployed.Service              // Live is based on reachable proxies that have not missed a switch
	Meant            fleet.Colour // the colour that all users should be on
	Silent           []string     // unreachable proxies
	Deaf             []string     // unreachable engines
	Behind           []string     // proxies that are reachable again but still on the previous colour
}

// Now reads a service's current state and determines which proxies are reliable.
func Now(ctx context.Context, env *actions.Env, w World, s fleet.Service) Present {
	return NowWithin(ctx, env, w, s, ReadLimit)
}

// NowWithin is like Now, for plans that should wait for an engine rather than proceed
// without it.
func NowWithin(ctx context.Context, env *actions.Env, w World, s fleet.Service, engineLimit time.Duration) Present {
	missed := readMissedSwitches(ctx, env, s.Name)
	p := Present{Service: LookWithin(ctx, w, s, engineLimit)}
	p.NotePrices(env.Fleet)
	for _, e := range s.Locations() {
		if p.EngineErr(e) != nil {
			p.Deaf = append(p.Deaf, e)
		}
	}

	var sure, late []deployed.ProxyState
	for _, x := range p.Proxies {
		m, listed := missed[x.Name]
		if listed {
			m.Want = findWantedColour(&p.Service, x, m)
			missed[x.Name] = m
		}

		switch {
		case x.View == nil:
			p.Silent = append(p.Silent, x.Name)
		case listed:
			late = append(late, x)
		default:
			sure = append(sure, x)
		}
	}

	switch {
	case len(s.Traffic) == 0:
		p.Meant = p.Live
	case len(sure) > 0:
		p.Live, p.Why = deployed.Live(sure)
		p.Meant = p.Live
	case len(late) > 0: // these proxies determine where users go, regardless of what was intended
		p.Live, p.Why = deployed.Live(late)
		p.Meant = missed[late[0].Name].Want
	default: // no proxy is reachable; Look reports that
		for _, m := range missed {
			p.Meant = m.Want
		}
	}

	for _, x := range late {
		if !x.View.Only(p.Meant) {
			p.Behind = append(p.Behind, x.Name)
		} else if i := slices.IndexFunc(w.Proxies(s.Name), func(y *traffic.Proxy) bool { return y.Spec().Name == x.Name }); i >= 0 {
			_ = RecordSwitch(env, s, w.Proxies(s.Name)[i], p.Meant, nil) // it has caught up; remove it from the list
		}
	}
	return p
}

// findWantedColour returns where a proxy that missed a switch should lead now. Only this machine's ledger has
// that switch, so it is void once the colour that the proxy leads to has passed a later watch, on any machine.
func findWantedColour(s *deployed.Service, proxy deployed.ProxyState, missed actions.MissedSwitch) fleet.Colour {
	if proxy.View == nil || proxy.View.Live == "" {
		return missed.Want
	}

	served := proxy.View.Live
	release, _ := s.Colour(served).Release()
	if proxy.View.Only(served) && s.History.HasPassedSince(release.Run, missed.Since) {
		return served
	}
	return missed.Want
}

// readMissedSwitches returns those of a service, by proxy.
func readMissedSwitches(ctx context.Context, env *actions.Env, service string) map[string]actions.MissedSwitch {
	out := map[string]actions.MissedSwitch{}
	if env.Ledger == nil {
		return out
	}

	ctx, cancel := context.WithTimeout(ctx, livestate.AnswerLimit)
	defer cancel()
	all, _ := env.Ledger.MissedSwitches(ctx) // an unreadable ledger must not block a rollback
	for _, x := range all {
		if x.Proxy.Scope == service {
			out[x.Proxy.Name] = x
		}
	}
	return out
}

// CheckNotStranded returns an error if a proxy that missed a switch may still send users to c. The
// error is a LeftOut, so a step that would remove the colour is skipped.
func CheckNotStranded(ctx context.Context, env *actions.Env, s fleet.Service, c fleet.Colour) error {
	for _, x := range s.Traffic {
		if readMissedSwitches(ctx, env, s.Name)[x.Name].Want == c.Other() {
			return actions.LeftOut(advice.Errorf("keeping %s: %s may still send users to it; once that proxy is back, run: %s", c, x.Name, advice.Action("service.retire", s.Target())))
		}
	}
	return nil
}

// CheckUnused returns an error if any reachable proxy sends users to c, or may do so. Such a colour must not be
// stopped or removed.
func CheckUnused(ctx context.Context, w World, s fleet.Service, c fleet.Colour) error {
	_, err := FindUsers(ctx, w, s, c)
	return err
}

// FindUsers is like Used, and also names the proxies that do not answer.
func FindUsers(ctx context.Context, w World, s fleet.Service, c fleet.Colour) (silent []string, err error) {
	proxies := w.Proxies(s.Name)
	for i, v := range livestate.ReadRoutes(ctx, proxies) {
		switch {
		case v == nil:
			silent = append(silent, proxies[i].Spec().Name)
		case v.Live == c:
			return nil, advice.Errorf("users are on %s through %s; move them away first: %s", c, proxies[i].Spec().Name, advice.Action("service.swap", s.Target()))
		case v.Canary.To == c:
			return nil, advice.Errorf("%d %% of users are on %s through %s; first end the canary: %s", v.Canary.Percent, c, proxies[i].Spec().Name, advice.Action("service.abort", s.Target()))
		case v.Unknown():
			return nil, advice.Errorf("users may be on %s through %s: %s; first run: %s", c, proxies[i].Spec().Name, v.Why, advice.Action("service.settle", s.Target()))
		}
	}
	return silent, nil
}

// missedSwitchesMu guards the list of late proxies, since unreachable proxies are handled
// concurrently. The service lock excludes other processes.
var missedSwitchesMu sync.Mutex

// RecordSwitch records that a proxy's users should now be on the colour want. If why is
// non-nil, the proxy is added to the list of late proxies; otherwise it is removed. The
// other late proxies are updated to follow the same colour.
func RecordSwitch(env *actions.Env, s fleet.Service, x *traffic.Proxy, want fleet.Colour, why error) error {
	if env.Ledger == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), livestate.AnswerLimit) // must work even if the run was cancelled
	defer cancel()
	missedSwitchesMu.Lock()
	defer missedSwitchesMu.Unlock()
	all, err := env.Ledger.MissedSwitches(ctx)
	if err != nil {
		return err
	}

	all = slices.DeleteFunc(all, func(l actions.MissedSwitch) bool { return l.Proxy.Scope != s.Name })
	next := []actions.MissedSwitch(nil)
	since := env.Now()
	for _, l := range all {
		if l.Proxy.Name == x.Spec().Name {
			since = l.Since
			continue
		}
		l.Want = want
		next = append(next, l)
	}

	if why != nil {
		next = append(next, actions.MissedSwitch{Proxy: x.Target(s.Environment), Want: want, Why: sanitize.Line(why.Error()), Since: since})
	}
	if slices.EqualFunc(all, next, func(a, b actions.MissedSwitch) bool { return a.Proxy == b.Proxy && a.Want == b.Want && a.Why == b.Why }) {
		return nil
	}
	return env.Ledger.SetMissedSwitches(ctx, s.Name, next)
}

// Without is a World that omits unreachable proxies and engines, so that callers do not wait
// for them.
type Without struct {
	World
	Silent []string // proxies
	Deaf   []string // engines, or a cloud
}

// Engine implements World.
func (w Without) Engine(name string) (*docker.Engine, bool) {
	if slices.Contains(w.Deaf, name) {
		return nil, false
	}
	return w.World.Engine(name)
}

// Cloud implements World.
func (w Without) Cloud(name string) (*cloud.Client, bool) {
	if slices.Contains(w.Deaf, name) {
		return nil, false
	}
	return w.World.Cloud(name)
}

// Proxies implements World.
func (w Without) Proxies(service string) (out []*traffic.Proxy) {
	for _, x := range w.World.Proxies(service) {
		if !slices.Contains(w.Silent, x.Spec().Name) {
			out = append(out, x)
		}
	}
	return out
}

// proxyless is a World in which no proxy is asked.
type proxyless struct{ World }

// Proxies implements World.
func (proxyless) Proxies(string) []*traffic.Proxy { return nil }

// WithoutProxies returns such a World.
func WithoutProxies(w World) World { return proxyless{w} }
