package containers

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/impact"
	"ringside/actions/schedule"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Jobs returns a daily update for each window. Its engines share a plan, so that production goes last.
func Jobs(engines []*docker.Engine) (jobs []schedule.Job) {
	byWindow := map[string]*nightly{}
	for _, e := range engines {
		window := e.Spec().Updates.Window
		if window == "" {
			continue
		}
		if byWindow[window] == nil {
			byWindow[window] = &nightly{planned: map[*docker.Engine]string{}}
			jobs = append(jobs, schedule.Job{Name: "update/" + window, Reason: "its update window", Duty: schedule.Every(time.Minute), Plan: byWindow[window].plan})
		}
		byWindow[window].engines = append(byWindow[window].engines, e)
	}
	return jobs
}

// nightly updates each of its engines once in each window.
type nightly struct {
	engines []*docker.Engine
	planned map[*docker.Engine]string // the date of the last window in which it had its turn
}

func (n *nightly) plan(ctx context.Context, env *actions.Env, reg *actions.Registry, _ []impact.Service) (*actions.Plan, error) {
	opened := n.engines[0].Spec().Updates.OpenedOn(env.Now().Local())
	var due []*docker.Engine
	var targets []fleet.Target
	var silent error
	for _, e := range n.engines {
		if opened == "" || n.planned[e] == opened {
			continue
		}
		limited, cancel := bound.Silence(ctx, prepareLimit)
		all, err := e.Brief(limited)
		cancel()

		if silent = errors.Join(silent, err); err == nil {
			due = append(due, e)
		}
		for _, c := range all {
			targets = append(targets, impact.ContainerTarget(c))
		}
	}
	if targets == nil {
		return nil, cmp.Or(silent, actions.ErrNothingToDo)
	}

	slices.SortStableFunc(targets, func(a, b fleet.Target) int { return strings.Compare(a.String(), b.String()) })
	rule := &actions.Unattended{Accepted: map[string][]string{}}
	for _, e := range due {
		rule.Accepted[e.Spec().Name] = e.Spec().Updates.Accept
	}

	p, err := schedule.PlanAndRemember(ctx, env, reg, actions.Order{Action: RecreateID, Targets: targets, Args: actions.Args{ArgSweep: "true"}}, rule)
	if err != nil || !p.Blocked() { // a lock may be gone soon, but asking registries all night would use up their limits
		for _, e := range due {
			n.planned[e] = opened
		}
	}
	if errors.Is(err, actions.ErrNothingToDo) {
		err = schedule.Idle{Why: err}
	}
	return p, err
}
