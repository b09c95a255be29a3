package inplace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/running/health"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/actions/services/swap"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
)

const watchPace = 500 * time.Millisecond

// crashLimit is how often a part may crash before it counts as failed. Under Compose, many do so until their database is up.
const crashLimit = 5

// test judges a release before users get it. A health check may first run after half a minute, so the gate
// stands in for those, and the watch waits for them.
func (l launch) test(ctx context.Context, pr actions.Progress) error {
	if err := l.awaitParts(ctx, func(m record.Member) bool { return m.Job && !m.Late }); err != nil {
		return err
	}
	if l.plan.Ways == nil {
		pr.Detail("it has no port for test requests, so its pages are tested only after users can reach it")
		return l.awaitParts(ctx, func(m record.Member) bool { return !m.Late && !m.Database })
	}
	if err := l.awaitAnswer(ctx, l.askWeb); err != nil {
		return err
	}

	now, err := l.read(ctx)
	if err != nil {
		return services.Inconclusive(err)
	}
	release := describeRecord(now.Release(l.release))
	test := gate.Gate{World: l.world, Service: l.service, Colour: l.colour, Digest: release.Digest, Times: l.service.Gate.Times, Ways: l.plan.Ways, Fresh: true, Brief: true}
	isWayBack := l.plan.isRollback() || l.visitor.needsOnlyPages
	if isWayBack {
		test.World = services.WithoutProxies(l.world)
		test.Service.Gate.Command = nil
	}
	if err := test.Step(0).Do(ctx, pr); err != nil {
		return err
	}
	l.awaitRouters(ctx)

	if l.plan.AsksFront && !l.visitor.isWayBack && !actions.IsOverridden(ctx) {
		return l.awaitAnswer(ctx, l.askFrontPage)
	}
	return nil
}

// awaitRouters waits for a Traefik that takes a middleware from the release's labels. The watch judges what
// stays switched off.
func (l launch) awaitRouters(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, l.service.Gate.Within)
	defer cancel()

	for _, proxy := range l.world.Proxies(l.service.Name) {
		for {
			needsLabels, isOff := proxy.NeedsLabels(ctx)
			mustWait := isOff || (needsLabels && l.isWebStarting(ctx)) // Traefik may still have the old container's
			if !mustWait || !retry.Rest(ctx, watchPace, nil) {
				break
			}
			actions.ReportWait(ctx, proxy.Spec().Name+" reads the labels only once the container has passed its health check")
		}
	}
}

func (l launch) isWebStarting(ctx context.Context) bool {
	parts, _ := l.readParts(ctx) // the watch reports a part that has failed
	return slices.ContainsFunc(parts, func(c part) bool { return c.Service == l.service.Compose.Service && c.Health == docker.Starting })
}

func (l launch) describeWeb(ctx context.Context, parts []part) string {
	for _, c := range parts {
		if c.Service == l.service.Compose.Service {
			return services.LastWords(ctx, l.engine, c.ID)
		}
	}
	return ""
}

// part is a container of a release.
type part struct {
	*docker.Container
	member record.Member
}

// readParts returns the containers that should be up by now. It fails if one has failed for good.
func (l launch) readParts(ctx context.Context) (parts []part, _ error) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	now, err := l.read(ctx)
	if err != nil {
		return nil, services.Inconclusive(err)
	}

	for _, brief := range now.members {
		m := now.layoutOf(l.release).Member(brief.Service)
		isHeldBack := m.Late && now.Change.Phase != record.Opened && !services.IsActive(brief)
		isSkippedJob := m.Job && !l.withJobs
		servesPages := m.Database || m.Name == l.service.Compose.Service || m.Name == l.service.OwnProxy.Part
		isDispensable := l.visitor.needsOnlyPages && !servesPages
		if m.Name == "" || isHeldBack || isSkippedJob || isDispensable {
			continue
		}
		c, err := l.engine.Get(ctx, brief.ID)
		if err != nil {
			return nil, services.Inconclusive(err)
		}

		hasEnded := c.State == docker.Exited && (c.ExitCode != 0 || m.Name == l.service.Compose.Service)
		keepsCrashing := c.State == docker.Restarting && c.ExitCode != 0 && c.Restarts >= crashLimit
		if hasEnded || (keepsCrashing && !hasYoungDatabase(now, l.release)) {
			return nil, fmt.Errorf("%s exited with code %d%s", m.Name, c.ExitCode, services.LastWords(ctx, l.engine, c.ID))
		}
		parts = append(parts, part{c, m})
	}
	return parts, nil
}

// hasYoungDatabase reports whether one may still be setting itself up.
func hasYoungDatabase(now state, release string) bool {
	return slices.ContainsFunc(now.members, func(c *docker.Container) bool {
		isNew := !c.Created.Before(now.Change.Since.Truncate(time.Second)) && time.Since(c.Created) < time.Minute
		return isNew && c.Health != docker.Healthy && now.layoutOf(release).Member(c.Service).Database
	})
}

// awaitParts waits until jobs have ended, and the others are healthy. Any but the web part may end with 0 too.
func (l launch) awaitParts(ctx context.Context, chosen func(record.Member) bool) error {
	parts, err := l.readParts(ctx)
	if err != nil {
		return err
	}

	errs := make([]error, len(parts))
	safe.Each("await a part of "+l.service.Name, parts, safe.AllAtOnce, func(i int, c part) {
		if chosen(c.member) {
			errs[i] = l.awaitPart(ctx, c)
		}
	})
	return cmp.Or(errs...)
}

func (l launch) awaitPart(ctx context.Context, c part) error {
	role, _ := l.service.Role(c.Service)
	limit := cmp.Or(role.Timeout, time.Hour)
	if !c.member.Job {
		limit = health.StartLimit(c.StartPeriod)
	}
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	start := health.Start{Container: c.ID, IsJob: c.member.Job, Patient: true, MayMigrate: true, Steady: time.Second, SteadyAgain: 10 * time.Second}
	if l.plan.isRollback() && l.plan.Ways != nil && !c.member.Job {
		start.Serves = func(context.Context) bool { return true } // the release has passed the gate
	}
	err := health.AwaitStarts(waiting, l.engine, start)
	failure, isJudged := errors.AsType[*health.StartError](err)
	switch {
	case err == nil:
		return nil
	case !isJudged:
		return services.Inconclusive(err)
	case failure.Container.State != docker.Running && failure.Container.ExitCode == 0 && c.Service != l.service.Compose.Service:
		return nil
	}
	return fmt.Errorf("%w%s", err, services.LastWords(ctx, l.engine, c.ID))
}

// watch judges the release under its users, and then every part. It returns what those users have got.
func (l launch) watch(ctx context.Context, pr actions.Progress) (users gate.Users, err error) {
	if l.plan.Ways != nil && !l.plan.isRollback() { // the whole sample, for which there was no time before
		test := gate.Gate{World: l.world, Service: l.service, Colour: l.plan.To, Times: l.service.Gate.Times, Ways: l.plan.Ways}
		test.Service.Gate.Command = nil
		if err := test.Step(0).Do(ctx, pr); err != nil {
			return users, err
		}
	}

	if err := l.watchRoutes(ctx); err != nil {
		return users, err
	}

	if l.service.Traffic != nil {
		watched := swap.Params{From: l.plan.From, To: l.plan.To, Was: l.plan.Was, Will: l.plan.Will, Verify: l.service.Verify, Back: l.plan.isRollback(), Open: l.plan.Open}
		if !actions.IsOverridden(ctx) { // failing now would leave the old release on migrated data
			watched.FrontPageAt = l.plan.FrontAt
		}
		users, err = swap.Watch(ctx, pr, l.world, l.service, watched, l.plan.baselines)
	} else {
		err = l.watchOwnProxy(ctx, pr)
	}
	if err == nil {
		err = l.watchRoutes(ctx)
	}
	if err != nil {
		return users, err
	}

	// A database that was paused counts as unhealthy until its next check.
	return users, l.awaitParts(ctx, func(record.Member) bool { return true })
}

func (l launch) watchOwnProxy(ctx context.Context, pr actions.Progress) error {
	const tolerated = 2 // failures in a row

	failures := 0
	for began := time.Now(); time.Since(began) < l.service.Verify || failures > 0; {
		err := l.visitor.askOwnProxy(ctx)
		if err == nil {
			failures = 0
		} else {
			failures++
		}
		if failures > tolerated {
			return err
		}

		pr.Amount(int64(min(time.Since(began), l.service.Verify).Seconds()), int64(l.service.Verify.Seconds()), "seconds")
		if err := retry.Sleep(ctx, watchPace); err != nil {
			return err
		}
	}

	if err := l.checkHomeStillWorks(ctx); err != nil {
		return err
	}

	text := fmt.Sprintf("Watch: the site answered for %s. Not checked: users' errors and the certificate, which %s handles.", human.Span(l.service.Verify), l.service.OwnProxy.Part)
	pr.Note(actions.Notes{actions.NoteVerdict: {text}})
	return nil
}
