//go:build unix

package swap_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/lab/labtest"
)

// A deploy's requests to stop the previous release are under way when a rollback to it takes over.
func TestAdviceAfterARollbackThatCameTooLate(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	_, r := newLab(t, shape{keepsOld: true, verify: 50 * time.Millisecond, checkEvery: 2 * time.Second})
	r.done(t, "service.deploy", release("2"))

	deploy, sent, locked := r.build(t, "service.deploy", release("3")), make(chan struct{}, 2), make(chan struct{})
	var stopping sync.WaitGroup
	for i, step := range deploy.Steps {
		if step.Key != services.StepStop {
			continue
		}
		stopping.Add(1)
		deploy.Steps[i].Do = func(context.Context, actions.Progress) error {
			defer stopping.Done()
			sent <- struct{}{}
			<-locked
			e, _ := r.world.Engine(step.Target.Engine())
			return errors.Join(services.SetPolicy(t.Context(), e, step.Effects[0].Target, docker.NoRestart), e.Stop(t.Context(), "web-blue-1", nil))
		}
	}
	first, err := r.Start(t.Context(), deploy, confirmed)
	if err != nil {
		t.Fatal(err)
	}
	until(t, "the requests to both engines", func() bool { return len(sent) == 2 })

	other := r.elsewhere(t)
	back := other.build(t, "service.rollback", nil)
	await := &back.Steps[slices.IndexFunc(back.Steps, func(s actions.Step) bool { return s.Key == services.StepAwaitRival })]
	do := await.Do
	await.Do = func(ctx context.Context, pr actions.Progress) error {
		close(locked)
		stopping.Wait()
		return do(ctx, pr)
	}
	id, err := other.Start(t.Context(), back, confirmed)
	fails(t, other.ended(t, id, err), "; deploy 1 again") // its ledger lacks the first run
	r.ended(t, first, nil)
	r.wantLive(t, "2")

	id, err = r.Rollback(t.Context(), first, confirmed)
	if rec := r.ended(t, id, err); rec.Status != actions.RolledBack {
		t.Fatalf("on the first machine: %s %s\n%s", rec.Status, rec.Error, steps(rec))
	}
	r.done(t, "service.rollback", nil)
	r.wantLive(t, "1")
}
