package health

import (
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/ssh/survey"
)

// A site is judged by two answers, a pause apart. So that nobody waits for that pause alone, an answer that
// was requested for another purpose may be the first.
const (
	mostRecentAnswers = 4
	recentFor         = 2 * time.Minute
)

// datedAnswer is what a site has said to this process.
type datedAnswer struct {
	sitecheck.Response
	at    time.Time // when it was complete
	lives string    // of the place's containers then, if it was asked after a wave
}

// way is a site of a place, and the side from which it is asked.
type way struct {
	place    string
	site     sitecheck.Site
	isInside bool
}

// remember notes an answer. One that proves nothing good ends the series.
func (b *requestBudget) remember(site sitecheck.Site, isInside bool, answer datedAnswer) {
	answer.at = time.Now()
	m, key := b.memory, way{b.place, site, isInside}
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.recent == nil {
		m.recent = map[way][]datedAnswer{}
	}
	if answer.IsBroken() || answer.IsDenial() || answer.IsRateLimited() {
		delete(m.recent, key)
		return
	}

	earlier := m.recent[key]
	m.recent[key] = append(slices.Clone(earlier[max(0, len(earlier)+1-mostRecentAnswers):]), answer)
}

// recall returns a site's recent answers, oldest first.
func (b *requestBudget) recall(site sitecheck.Site, isInside bool) []datedAnswer {
	b.memory.mu.Lock()
	defer b.memory.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(b.memory.recent[way{b.place, site, isInside}]), func(a datedAnswer) bool { return time.Since(a.at) > recentFor })
}

// findSteadyPair returns what the latest answer, if it is fresh, and one from a pause before it agree on.
func findSteadyPair(recent []datedAnswer, pause time.Duration, now time.Time) (_ sitecheck.Response, isFound bool) {
	if len(recent) == 0 {
		return sitecheck.Response{}, false
	}

	latest := recent[len(recent)-1]
	for _, earlier := range slices.Backward(recent) {
		if latest.at.Sub(earlier.at) >= pause && now.Sub(latest.at) < pause {
			return sitecheck.Baseline(earlier.Response, latest.Response)
		}
	}
	return sitecheck.Response{}, false
}

// describeLives returns a text that changes when a container starts or stops.
func (s *snapshot) describeLives() (lives string) {
	for _, part := range s.filter(component.isRunningContainer) {
		lives += part.Name + " " + part.Life + "\n"
	}
	return lives
}

func (part component) isRunningContainer() bool {
	return part.Kind == kindContainer && part.Lifetime != oneShot && part.State == works
}

// ageContainers counts the time in which an update's own check has seen them run towards their time to settle.
func (p *prober) ageContainers(s *snapshot) {
	if p.livesSince.IsZero() {
		return
	}
	for _, part := range s.filter(component.isRunningContainer) {
		part.Age = s.At.Sub(p.livesSince)
		s.add(part)
	}
	p.livesSince = time.Time{} // a later reading may show other lives
}

// takeGateAnswers counts the answers that an update's own check has got a moment ago, if no container has
// started or stopped since. It reports whether the site needs no request.
func (p *prober) takeGateAnswers(part component, earlier []component) bool {
	if !p.want.followsGates || p.lives == "" || p.results[part.key()] != nil {
		return false
	}

	const freshFor = 10 * time.Second
	recent := slices.DeleteFunc(p.budget.recall(part.Site, part.AskedInside), func(a datedAnswer) bool {
		return a.lives != p.lives || p.at.Sub(a.at) > freshFor
	})
	if len(recent) < 2 {
		return false
	}
	for _, answer := range recent[len(recent)-2:] {
		if part.judgeAnswer(answer.Response, earlier); part.State != works {
			return false
		}
	}

	p.recordAnswer(part).answersNeeded = 0
	p.livesSince = recent[len(recent)-2].at
	return true
}

// askNextWave makes the first request to the sites of the hosts that follow a wave, while that settles.
func (c Comparer) askNextWave(ctx context.Context, env *actions.Env, p *actions.Plan, wave actions.Place) {
	hasFixedWaves := p.Waves && !p.TakesTurns() && !p.Undo
	canAsk := c.Shells != nil && c.Memory != nil && !env.Fleet.NoProbes
	if !hasFixedWaves || !canAsk || wave.Passed {
		return
	}

	next := p.Steps[wave.Steps[0]].Stage + 1
	if _, isTaken := c.Memory.ofRun(p).askedWaves.LoadOrStore(next, true); isTaken {
		return
	}

	var hosts []fleet.Target
	for _, s := range p.Steps {
		isAsked := s.Target.Kind == fleet.KindHost && !s.Expects.Unjudged && !s.Expects.WasDown
		if s.Stage == next && isAsked && !slices.Contains(hosts, s.Target) {
			hosts = append(hosts, s.Target)
		}
	}

	safe.Each("ask the next wave", hosts, actions.DefaultParallel, func(_ int, host fleet.Target) {
		budget := c.Memory.budgetFor(host, p)
		if budget.hasRecentAnswers() {
			return
		}

		s := newSnapshot()
		c.readHost(ctx, env.Fleet, host.Name, survey.Detail{Containers: true}, &s)
		if m := c.findMachine(ctx, host, &s); m != nil && m.sites != nil {
			s.addConnections(ctx, m)
			(&firstVisit{machine: m, budget: budget, pause: sitecheck.MinInterval}).askFirst(ctx, &s)
		}
	})
}

// hasRecentAnswers reports whether the place has answers that will still count after a usual wave.
func (b *requestBudget) hasRecentAnswers() bool {
	b.memory.mu.Lock()
	defer b.memory.mu.Unlock()
	for key, recent := range b.memory.recent {
		if key.place == b.place && time.Since(recent[len(recent)-1].at) < recentFor/2 {
			return true
		}
	}
	return false
}
