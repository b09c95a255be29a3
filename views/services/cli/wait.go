package cli

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
)

func newChooser(action actions.Action) cli.Chooser {
	if action.ID == "service.deploy" {
		return &deployChoice{}
	}
	return &serviceChoice{}
}

// newQueue needs the fleet to be loaded.
func (c *serviceChoice) newQueue(a *cli.App, s fleet.Service) *lock.Queue {
	q := &lock.Queue{
		Env:     a.Env(a.Fleet, func() *watch.State { return nil }, "command"),
		World:   a,
		Service: s,
		Began:   time.Now(),
		Report:  func(obstacle string) { a.Complain("waiting for %s: %s", s.Name, obstacle) },
	}
	if !a.Flags.DryRun {
		q.Limit = c.wait
	}
	return q
}

// deployChoice waits around its plan instead of before it, so that it can wait again.
type deployChoice struct{ serviceChoice }

func (c *deployChoice) Targets(ctx context.Context, a *cli.App, args []string) ([]fleet.Target, *watch.State, error) {
	return new(serviceChoice).Targets(ctx, a, args)
}

func (c *deployChoice) InTurn(ctx context.Context, a *cli.App, target fleet.Target, args actions.Args, act func(context.Context) error) error {
	s, _ := a.Fleet.Service(target.Name)
	queue := c.newQueue(a, s)

	runsHere := !a.Flags.DryRun && !a.Flags.ReadOnly && !a.HandsOver()
	if runsHere && args["swap"] == "true" && a.Flags.Override == "" {
		if err := queue.AwaitLapse(ctx); err != nil {
			return err
		}
	}

	attempt := func(ctx context.Context) (isRefused bool, _ error) {
		err := act(ctx)
		return cli.CodeOf(err) == cli.ExitBlocked, err
	}
	if !runsHere {
		return queue.Deploy(ctx, attempt)
	}

	var document bytes.Buffer // a program gets one, of the last plan
	out := a.Out
	if a.Flags.Output != "table" && !a.Flags.Detach {
		a.Out = &document
	}
	err := queue.Deploy(ctx, attempt)
	a.Out = out
	if err == nil || ctx.Err() != nil || !needsNewPlan(a) {
		_, unwritten := document.WriteTo(out)
		return cmp.Or(err, unwritten)
	}

	a.Complain("planning the deploy of %s again, since the live release has changed", s.Name)
	return queue.Deploy(ctx, attempt)
}

// needsNewPlan reports whether the latest run has only rolled back another run's release.
func needsNewPlan(a *cli.App) bool {
	r := a.Shutdown.Runner.Load()
	if r == nil || len(r.Live()) == 0 {
		return false
	}
	run := r.Live()[0]
	return run.Status == actions.Failed && slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool { return s.Notes[services.NotePlanAgain] != nil })
}
