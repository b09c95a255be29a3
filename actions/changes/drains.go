package changes

import (
	"context"
	"maps"
	"slices"
	"sync"

	"ringside/actions"
	"ringside/actions/running/drains"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
	"ringside/backends/webserver"
)

// drainRule says which work needs its host drained. That is all that can restart or reload something,
// except on a unit without a listening socket, and except the reload of a web server beyond the canary.
type drainRule struct {
	servers drains.Servers

	withoutListener map[string][]string // units, by host
}

// readDrainRule asks the hosts that have servers about the units that the work restarts, reloads or stops.
func (s *Set) readDrainRule(ctx context.Context, env *actions.Env, hosts []string, workOn func(host string) []change.Effect) (rule drainRule, warnings []actions.Finding) {
	rule.servers, warnings = drains.Find(ctx, env, hosts)
	rule.withoutListener = map[string][]string{}
	listed := env.Fleet.UnitsByHost()

	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	var mu sync.Mutex
	safe.Each("read a host's listeners", slices.Collect(maps.Keys(rule.servers)), actions.DefaultParallel, func(_ int, host string) {
		h := s.hosts[host]
		if h == nil {
			return
		}

		var units []fleet.Unit
		for _, e := range workOn(host) {
			if takesDown(e) && e.Host == "" {
				units = append(units, fleet.Unit{Name: e.Name, Systemd: fleet.UnitNamed(listed[host], e.Name).Systemd})
			}
		}
		found := h.FindUnitsWithoutListener(ctx, units, s.usesSudo(h.Spec()))

		mu.Lock()
		defer mu.Unlock()
		rule.withoutListener[host] = found
	})

	mayHarmVisitors := func(host string) bool { return rule.needsDrain(host, workOn(host), laterHost) }
	if !slices.ContainsFunc(hosts, mayHarmVisitors) {
		warnings = nil
	}
	return rule, warnings
}

// turn is a host's place in the order of a run.
type turn int

const (
	laterHost turn = iota
	canaryHost
)

func turnOf(isCanary bool) turn {
	if isCanary {
		return canaryHost
	}
	return laterHost
}

func (r drainRule) needsDrain(host string, work []change.Effect, when turn) bool {
	return slices.ContainsFunc(work, func(e change.Effect) bool {
		switch {
		case e.Host != "": // a task that is delegated elsewhere
			return false
		case mayReboot(e):
			return true
		case e.Kind == change.File:
			return e.Blind // then its handlers are not previewed either
		case e.Kind == change.Start:
			return false
		case takesDown(e) && slices.Contains(r.withoutListener[host], e.Name):
			return false
		case e.Reload && isWebServer(e.Name):
			// The reload itself ends no request, but a drain would cost sticky visitors their sessions.
			return when == canaryHost && !r.servers.AreSticky(host)
		}
		return true
	})
}

// takesOutOfPool reports whether a host leaves a pool in any wave, so that its peers should wait.
func (r drainRule) takesOutOfPool(host string, work []change.Effect) bool {
	return r.servers[host] != nil && r.needsDrain(host, work, laterHost)
}

func isWebServer(unit string) bool {
	return webserver.ProgramIn(fleet.UnitNamed(nil, unit).Name, "") != ""
}

// stepNeedsDrain applies the rule to a step of a change.
func (p *params) stepNeedsDrain(step actions.Step) bool {
	host := step.Target.Name
	work, isCanary := p.effects(host), step.Stage < max(1, p.Canaries)
	if p.Batches != nil {
		batch := p.Batches[step.Stage]
		work, isCanary = inPlays(work, batch.Play, batch.Play), isCanary || batch.Canary
	}

	return p.drainRule.needsDrain(host, work, turnOf(isCanary))
}

// asWork returns a command on some units as a preview would show it.
func (v unitVerb) asWork(units []string) (work []change.Effect) {
	for _, name := range units {
		work = append(work, change.Effect{Kind: change.Restart, Name: name, Reload: v == reload})
	}
	return work
}
