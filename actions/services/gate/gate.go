// Package gate tests a release with requests, before it gets users.
package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// Polling intervals of a gate.
const (
	gatePace  = 200 * time.Millisecond
	endedPace = 500 * time.Millisecond // for checking whether a container has exited
)

// Gate is the test that a colour must pass before it receives traffic. The colour must be
// up in every proxy and once it has warmed up, answer a whole sample of test requests well
// over each route in Ways. Times is the size of that sample, if it is above the minimum.
type Gate struct {
	World   services.World
	Service fleet.Service
	Colour  fleet.Colour
	Digest  string
	Times   int
	Ways    []Way // if empty, responses are not checked, and the plan warns about it
	Partial bool  // an engine is unreachable, and the user agreed to use only the others
	Fresh   bool  // the release has just started, so it gets the configured warm-up

	Brief bool // users are waiting, so the sample ends after briefSample

	// Finally is called once all other tests have passed, and may still fail the gate. It may be nil.
	Finally func(context.Context, actions.Progress) error

	limits *sync.Map // its keys are lines for the verdict
}

// Step returns the gate as a read-only step.
func (g Gate) Step(stage int) actions.Step {
	name := fmt.Sprintf("gate of %s: %s in a row", g.Colour, human.Count(g.sampleSize(), "good test request"))
	if len(g.Ways) == 0 {
		name = fmt.Sprintf("gate of %s: responses not checked", g.Colour)
	}
	// Every part has its own limit: the start, the warm-up, each request and the command.
	c := g.Service.Gate
	limit := 2*c.Within + c.Warmup + time.Duration(g.sampleSize()+1)*(min(c.Interval, time.Hour)+sitecheck.Timeout)
	return services.Check(actions.Step{Target: g.Service.Target(), Stage: stage, Timeout: limit, Key: services.StepGate, Name: name}, g.run)
}

// run waits for good responses, but fails early if a container exits.
func (g Gate) run(ctx context.Context, p actions.Progress) error {
	g.limits = new(sync.Map) // before the watcher starts, which copies g

	outer := ctx
	ctx, fail := context.WithCancelCause(ctx)
	watched := make(chan struct{})
	restarts := map[string]int{}
	safe.Go("watch containers during a gate", func() {
		defer close(watched)
		for retry.Rest(ctx, endedPace, nil) {
			if err := g.checkStillRunning(ctx, restarts); err != nil {
				fail(err)
			}
		}
	})

	err := g.testColour(ctx, p)
	if err == nil && g.Finally != nil {
		err = g.Finally(ctx, p)
	}
	fail(nil)
	<-watched
	if err == nil {
		g.noteLimits(p)
		return nil
	}

	last, cancel := bound.Silence(outer, livestate.AnswerLimit)
	defer cancel()
	var over *exitError // a request can notice the exit before the next poll does
	if errors.As(context.Cause(ctx), &over) || errors.As(g.checkStillRunning(last, restarts), &over) {
		return fmt.Errorf("%s failed the gate: %w", g.Colour, over)
	}
	if !errors.Is(err, errGateCommand) {
		g.keepLog(last)
	}
	return err
}

var errGateCommand = errors.New("gate command")

func isActive(r deployed.Replica) bool { return r.IsActive }

// keepLog is for a release that runs, but answers badly.
func (g Gate) keepLog(ctx context.Context) {
	for _, name := range g.Service.LocationsOf(g.Colour) {
		list, _, _ := services.ReadReplicas(ctx, g.World, g.Service, name, g.Colour) // the gate's error matters more
		if i := slices.IndexFunc(list, isActive); i >= 0 {
			services.KeepLog(ctx, g.World, list[i], fmt.Sprintf("%s on %s", g.Colour, name))
			return
		}
	}
}

func (g Gate) noteLimits(p actions.Progress) {
	var lines []string
	for line := range g.limits.Range {
		lines = append(lines, line.(string))
	}
	slices.Sort(lines)
	if lines != nil {
		p.Note(actions.Notes{actions.NoteVerdict: lines})
	}
}

// describeElsewhere says what was tested of a proxy whose domain leads elsewhere.
func describeElsewhere(x *traffic.Proxy, l traffic.Location) string {
	host := x.Spec().SSH
	text := fmt.Sprintf("%s leads to %s, not to %s. ", x.Domain(), l.Elsewhere, host)
	switch {
	case !l.Direct:
		return text + "Not checked: the proxy on " + host + ", which accepts no direct request."
	case !l.Certified:
		return text + "The proxy on " + host + " was tested directly, and has no valid certificate. If you point DNS at it, restart the proxy to get a certificate."
	}
	return text + "The proxy on " + host + " was tested directly."
}

// exitError reports a container that exited during the gate.
type exitError struct{ text string }

func (e *exitError) Error() string { return e.text }

// checkStillRunning returns an error if the colour has stopped running on any engine. The error
// includes the last log lines of its newest container. restarts holds each container's
// restart count from earlier polls, so that a crash loop also counts as an exit.
func (g Gate) checkStillRunning(ctx context.Context, restarts map[string]int) error {
	for _, name := range g.Service.LocationsOf(g.Colour) {
		list, _, err := services.ReadReplicas(ctx, g.World, g.Service, name, g.Colour)
		if err == nil && len(list) == 0 && !g.Partial {
			return &exitError{fmt.Sprintf("no %s %s on %s", g.Colour, services.NameReplicas(g.Service), name)}
		}

		for _, r := range list {
			if before, seen := restarts[r.Target.ID]; seen && r.Restarts > before {
				return &exitError{fmt.Sprintf("%s exited and was restarted%s", r, services.LastWordsOf(ctx, g.World, r))}
			}
			restarts[r.Target.ID] = r.Restarts
		}

		if g.Service.Machines != nil { // each of them counts, while an engine may have stopped containers of older releases
			list = slices.DeleteFunc(list, isActive)
		}
		if err != nil || len(list) == 0 || slices.ContainsFunc(list, isActive) {
			continue
		}
		newest := slices.MaxFunc(list, func(a, b deployed.Replica) int { return strings.Compare(a.Release.Run, b.Release.Run) })
		if newest.Ending != "" {
			return &exitError{fmt.Sprintf("%s %s%s", newest, newest.Ending, services.LastWordsOf(ctx, g.World, newest))}
		}
	}
	return nil
}

func (g Gate) testColour(ctx context.Context, p actions.Progress) error {
	proxies := g.World.Proxies(g.Service.Name)
	if len(proxies) == 0 && !g.Service.InPlace {
		return errors.New("the service no longer has a proxy configured")
	}

	starting, cancel := context.WithTimeout(ctx, g.Service.Gate.Within)
	defer cancel()
	for _, x := range proxies {
		if err := g.awaitProxy(starting, p, x); err != nil {
			return err
		}
		if l := x.Locate(ctx); l.Elsewhere != "" {
			g.limits.Store(describeElsewhere(x, l), true)
		}
	}

	if len(g.Ways) == 0 {
		p.Log("responses from %s not checked", g.Colour)
	} else if err := g.sample(ctx, starting, p); err != nil {
		return err
	}
	if c := g.Service.Gate.Command; len(c) > 0 {
		if err := g.runCommand(ctx, p, c); err != nil {
			return err
		}
	}
	if g.Service.Machines != nil {
		return g.admitGroup(ctx)
	}
	return nil
}

// awaitProxy waits until a proxy reports the colour as up.
func (g Gate) awaitProxy(ctx context.Context, p actions.Progress, x *traffic.Proxy) error {
	why := "not checked"
	var side traffic.Side
	for {
		v, err := x.LookAtRoute(ctx)
		if err == nil {
			side = v.Side(g.Colour)
			ok, reason := side.Ready()
			switch {
			case ok && side.Checked():
				p.Detail("%s: its health checks report %s up", x.Spec().Name, g.Colour)
				return nil
			case ok:
				p.Detail("%s: it has no health check for %s", x.Spec().Name, g.Colour)
				return nil
			case g.Partial && side.Serves():
				p.Log("%s: it reports %s partly up: %s", x.Spec().Name, g.Colour, reason)
				return nil
			}
			why = reason
		} else if ctx.Err() == nil {
			why = err.Error()
		}
		actions.ReportWait(ctx, x.Spec().Name+": "+why)
		if !retry.Rest(ctx, gatePace, nil) {
			return fmt.Errorf("%s failed the gate: %s after %s: %s", g.Colour, x.Spec().Name, human.Span(g.Service.Gate.Within), why+cmp.Or(g.adviseOnAddress(ctx, side), g.slowStartHint()))
		}
	}
}

// adviseOnAddress returns a hint if the colour's containers are published at an address that the
// proxy does not use, and "" otherwise.
func (g Gate) adviseOnAddress(ctx context.Context, side traffic.Side) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), services.ReadLimit)
	defer cancel()

	for _, name := range g.Service.EnginesOf(g.Colour) {
		list, err := services.WebContainers(ctx, g.World, name, g.Service.Name, g.Colour)
		if err != nil {
			continue
		}
		for _, c := range list {
			for _, p := range c.Ports {
				if p.Public == 0 {
					continue
				}
				if why := services.DescribeUnreachable(side, p.IP.String(), fmt.Sprint(p.Public)); why != "" {
					return "; " + why
				}
			}
		}
	}
	return ""
}

// listAddresses returns that of each replica.
func (g Gate) listAddresses(ctx context.Context) (addresses []string, _ error) {
	if g.Service.Machines != nil {
		group, err := g.readGroup(ctx)
		if err != nil {
			return nil, err
		}
		return group.Addresses(), nil
	}

	for _, e := range g.Service.EnginesOf(g.Colour) {
		for n := range g.Service.Ports.Replicas() {
			addresses = append(addresses, g.Service.Ports.On(e).Nth(n+1).Address(g.Colour))
		}
	}
	return addresses, nil
}

// runCommand runs the operator's custom check.
func (g Gate) runCommand(ctx context.Context, p actions.Progress, argv []string) error {
	ctx, cancel := context.WithTimeout(ctx, g.Service.Gate.Within)
	defer cancel()

	addresses, err := g.listAddresses(ctx)
	if err != nil {
		return services.Inconclusive(err)
	}
	err = services.RunLocally(ctx, p, argv, nil, "RINGSIDE_SERVICE="+g.Service.Name, "RINGSIDE_COLOUR="+string(g.Colour), "RINGSIDE_DIGEST="+g.Digest,
		"RINGSIDE_ADDRESSES="+strings.Join(addresses, " "))
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("timed out after %s", human.Span(g.Service.Gate.Within))
	}
	if err != nil {
		return fmt.Errorf("%w %s: %w", errGateCommand, argv[0], err)
	}
	return nil
}
