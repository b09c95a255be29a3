package swap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// isAsleep reports whether Ringside has stopped a colour, or has begun to, and has not seen it serve since.
// A plan then starts it, and waits for it.
func isAsleep(s fleet.Service, c *deployed.ColourState) bool {
	isMeantToStop := s.StopOld || c.Failed != ""
	for _, place := range c.Engines {
		for _, web := range place.Web() {
			looksStopped := web.State == docker.Exited || isStillDisarmed(place, web)
			if wasAskedToStop(place, web) || (isMeantToStop && looksStopped) {
				return true
			}
		}
	}
	return false
}

// isStillDisarmed is true of a stopped container that a person or a killed run has started: see restorePolicies.
func isStillDisarmed(place deployed.EngineColour, c *docker.Container) bool {
	_, wasStopped := place.History.Stopping[c.ID]
	hadPolicy := place.Record != nil && findPolicy(place.Record, c) != docker.NoRestart
	runsWithoutPolicy := services.IsActive(c) && c.Policy == docker.NoRestart
	return runsWithoutPolicy && (wasStopped || hadPolicy)
}

// wasAskedToStop is also true of a container that still runs, in its grace period.
func wasAskedToStop(place deployed.EngineColour, c *docker.Container) bool {
	started, isNoted := place.History.Stopping[c.ID]
	return isNoted && started.Equal(c.Started)
}

// wakeLimit is the time for a colour's containers to start and become healthy.
func wakeLimit(s fleet.Service) time.Duration { return s.Gate.Within + time.Minute }

// wakeStep starts the new colour. That also proves that it accepts the data as it is now.
func (p Params) wakeStep(w services.World, s fleet.Service) actions.Step {
	if p.Rival != "" {
		return services.Repeatable(s, services.StepWake, "start "+string(p.To)+", if it has stopped", func(ctx context.Context, pr actions.Progress) error {
			return p.wakeIfAsleep(ctx, pr, w, s)
		})
	}
	return services.Repeatable(s, services.StepWake, "start "+string(p.To), func(ctx context.Context, pr actions.Progress) error {
		return p.wake(ctx, pr, w, s, p.readNewColour(ctx, w, s))
	})
}

func (p Params) readNewColour(ctx context.Context, w services.World, s fleet.Service) *deployed.ColourState {
	st := services.Look(ctx, services.Without{World: services.WithoutProxies(w), Deaf: p.Deaf}, s)
	return st.Colour(p.To)
}

func (p Params) wakeIfAsleep(ctx context.Context, pr actions.Progress, w services.World, s fleet.Service) error {
	colour := p.readNewColour(ctx, w, s)
	isStarting := func(place deployed.EngineColour) bool {
		return slices.ContainsFunc(place.Web(), func(c *docker.Container) bool { return c.Health == docker.Starting })
	}
	if !isAsleep(s, colour) && !slices.ContainsFunc(colour.Engines, isStarting) {
		return nil
	}
	return p.wake(ctx, pr, w, s, colour)
}

// wake starts a colour, and waits until it serves. As in any rollback, one working server is enough for the way back.
func (p Params) wake(ctx context.Context, pr actions.Progress, w services.World, s fleet.Service, colour *deployed.ColourState) error {
	reachable := services.Without{World: w, Silent: p.Silent}
	isForced := p.Back && actions.IsOverridden(ctx)

	working, err := p.startContainers(ctx, reachable, s, colour)
	if err != nil {
		mayGoOn := isForced || (p.Back && len(working) > 0)
		if !mayGoOn || ctx.Err() != nil {
			return actions.NothingDone(fmt.Errorf("users stay on %s: %w", p.From, err))
		}
		pr.Log("warning: %v", err)
		if len(working) == 0 {
			return nil // it has had its time, and the next step asks the proxies
		}
	}

	p.Partial = p.Partial || err != nil || p.LostWeb != ""
	if err := p.awaitAnswers(ctx, pr, w, s); err != nil {
		return err
	}
	return p.restorePolicies(ctx, pr, working)
}

// restorePolicies comes once the colour serves, so that a release which cannot start does not loop, and the next
// run sees that this one was cut short. A failure holds no rollback up, and is in its verdict.
func (p Params) restorePolicies(ctx context.Context, pr actions.Progress, working []*sleeper) error {
	var lines []string
	for _, x := range working {
		policy := findPolicy(x.place.Record, x.container)
		err := services.SetPolicy(ctx, x.engine, fleet.Target{ID: x.container.ID}, policy)
		if err == nil {
			continue
		}
		if !p.Back {
			return err
		}
		lines = append(lines, fmt.Sprintf("%s will not start after a crash or a reboot (%s). Run on %s: docker update --restart %s %[1]s",
			x.container.Name, fleet.Reason(err), x.place.Engine, policy))
	}

	if lines != nil {
		pr.Note(actions.Notes{actions.NoteVerdict: lines})
	}
	return nil
}

// awaitAnswers keeps users from the new colour until it serves, unless a rollback is overridden.
func (p Params) awaitAnswers(ctx context.Context, pr actions.Progress, w services.World, s fleet.Service) error {
	wait := answerWait{world: services.Without{World: w, Silent: p.Silent}, service: s, colour: p.To, isPartial: p.Partial}
	switch err := wait.run(ctx, pr); {
	case err == nil, !p.Back, ctx.Err() != nil:
		return err
	case actions.IsOverridden(ctx):
		pr.Log("warning: %v", err)
		return nil
	default:
		return advice.Errorf("users stay on %s: %w. To go back anyway, run: %s --override REASON", p.From, err, advice.Action("service.rollback", s.Target()))
	}
}

// startContainers starts all containers before it waits for any, since a rollback asks the colour as a whole.
// It returns those that work, and why the others do not.
func (p Params) startContainers(ctx context.Context, w services.World, s fleet.Service, colour *deployed.ColourState) (working []*sleeper, failures error) {
	var startPeriod time.Duration
	for _, place := range colour.Engines {
		startPeriod = max(startPeriod, services.StartPeriodOf(place.Web()...))
	}
	ctx, cancel := context.WithTimeout(ctx, wakeLimit(s)+startPeriod)
	defer cancel()

	var all []*sleeper
	for _, place := range colour.Engines {
		if e, ok := w.Engine(place.Engine); ok && !place.Behind {
			for _, c := range place.Web() {
				all = append(all, &sleeper{engine: e, place: place, container: c})
			}
		}
	}
	safe.Each("start "+string(p.To), all, safe.AllAtOnce, func(_ int, x *sleeper) { x.err = x.start(ctx, w, s, p.To) })

	var serves func(context.Context) bool
	if p.Back {
		serves = func(ctx context.Context) bool { return services.AnswersEverywhere(ctx, w, s, p.To) }
	}
	safe.Each("wait for "+string(p.To), all, safe.AllAtOnce, func(_ int, x *sleeper) {
		if x.err == nil {
			x.err = services.AwaitServing(ctx, x.engine, x.container.Name, s.Gate.Within+startPeriod, serves)
		}
	})

	for _, x := range all {
		if x.err == nil {
			working = append(working, x)
		}
		failures = errors.Join(failures, x.err)
	}
	return working, failures
}

// sleeper is a web container that has to start.
type sleeper struct {
	engine    *docker.Engine
	place     deployed.EngineColour
	container *docker.Container
	err       error
}

func (x *sleeper) start(ctx context.Context, w services.World, s fleet.Service, colour fleet.Colour) error {
	// A start does nothing to a container in its grace period, which would then be killed under its users.
	isStopping := services.IsActive(x.container) && wasAskedToStop(x.place, x.container)
	if isStopping && services.CheckUnused(ctx, w, s, colour) == nil {
		if err := x.engine.Stop(ctx, x.container.ID, nil); err != nil {
			return err
		}
	}
	return x.engine.Start(ctx, x.container.ID)
}

// findPolicy returns the restart policy that a container was deployed with.
func findPolicy(release *record.Release, c *docker.Container) string {
	for _, part := range cmp.Or(release, &record.Release{}).Parts {
		if spec, recorded := part.Sealed(); recorded && part.Name == c.Name {
			return spec.Policy()
		}
	}
	return "unless-stopped"
}
