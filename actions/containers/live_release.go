package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/services/replicas"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// splitService separates an order's containers from the service whose live release they are, if it names one.
func splitService(targets []fleet.Target) (containers []fleet.Target, service string) {
	for _, t := range targets {
		if t.Kind == fleet.KindService {
			service = t.Name
		} else {
			containers = append(containers, t)
		}
	}
	return containers, service
}

// assignTurns gives each replica of a part its own turn. Turns take the place of the order of dependencies,
// which would stop all replicas of a dependent at once.
func (p *params) assignTurns(ctx context.Context, engines Engines, planned []*docker.Container, rotation replicas.Rotation) {
	turns := map[string]int{}
	for _, c := range slices.SortedStableFunc(slices.Values(planned), rotation.Compare) {
		part := cmp.Or(c.Labels[fleet.LabelRole], c.Service)
		p.Targets[slices.Index(planned, c)].Turn = turns[part]
		turns[part]++
	}

	if !p.takesTurns() {
		return
	}

	safe.Each("read a container's ports", planned, parallel, func(i int, c *docker.Container) {
		p.Targets[i].position = position{}
		if e, ok := engines.Engine(c.Engine); ok && c.Ports != nil {
			p.Targets[i].Listens, _ = readListeners(ctx, e, c.ID)
		}
	})
}

func (p params) takesTurns() bool {
	return slices.ContainsFunc(p.Targets, func(s seen) bool { return s.Turn > 0 || s.leavesProxies() })
}

// stepsInTurn restarts a replica, and waits for it. The runner then compares it with before.
func (a act) stepsInTurn(plan *actions.Plan, e *docker.Engine, s seen, p params) []actions.Step {
	restart := a.step(plan, e, s, p)
	restart.Stage = s.Turn
	restart.Effects[0].Awaited = true

	wait := checkStep("await", "wait until "+s.Name+" works", func(ctx context.Context, pr actions.Progress) error {
		if err := await(ctx, e, condition{s.Name, docker.WhenHealthy}); err != nil {
			return err
		}
		return awaitListeners(ctx, pr, e, s)
	})
	wait.Target = s.Target
	wait.Stage = s.Turn
	wait.Timeout = healthLimit
	return []actions.Step{restart, wait}
}

// awaitListeners waits until a container has its ports open again. Without a health check, nothing else shows
// that it can take over from the next replica.
func awaitListeners(ctx context.Context, pr actions.Progress, e *docker.Engine, s seen) error {
	const interval = 500 * time.Millisecond
	for {
		c, err := e.Get(ctx, s.ID)
		switch {
		case err != nil:
			return err
		case c.Health == docker.Healthy, c.Ports == nil && c.State == docker.Running:
			return nil
		case c.State != docker.Running:
			return errors.New("it no longer runs: " + describe(c))
		case s.Listens == nil:
			pr.Log("not checked whether it is ready: it has no health check, and its open ports cannot be read")
			return nil
		}

		now, _ := readListeners(ctx, e, s.ID)
		port := s.Listens.findLost(now, c, func(int) bool { return false })
		if port == 0 {
			return nil
		}

		closed := fmt.Errorf("it does not listen on port %d", port)
		actions.ReportWait(ctx, closed.Error())
		if retry.Sleep(ctx, interval) != nil {
			return closed
		}
	}
}

// describeLiveRelease says what a service's name stands for.
func (p params) describeLiveRelease() string {
	text := "This is only its live release: no job, database, proxy or idle colour."
	mayFail := slices.ContainsFunc(p.Targets, func(s seen) bool { return s.MayFail })
	switch {
	case mayFail && !p.takesTurns():
		text += " Users' requests may fail meanwhile."
	case !p.takesTurns():
	case mayFail:
		text += " Replicas restart in turn, and users' requests may fail meanwhile."
	case slices.ContainsFunc(p.Targets, seen.leavesProxies):
		text += " Replicas restart in turn: each leaves the proxy first, and returns once it answers."
	default:
		text += " Replicas restart in turn."
	}
	return text
}
