package simulation

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// oneEngine is a services.World.
type oneEngine struct{ engine *docker.Engine }

func (w oneEngine) Engine(string) (*docker.Engine, bool) { return w.engine, true }
func (oneEngine) Cloud(string) (*cloud.Client, bool)     { return nil, false }
func (oneEngine) Proxies(string) []*traffic.Proxy        { return nil }

func TestALockOfAnotherMachineLastsAsLongAsItsRun(t *testing.T) {
	inCell(t, "", row{}, func(c *cell) {
		ctx := context.Background()
		w := oneEngine{docker.New(fleet.Engine{Name: "e1", Address: c.lab.Engine("e1").Address()})}
		defer w.engine.Close()
		mutex := lock.Lock{World: w, Service: fleet.Service{Name: "web", Engines: []string{"e1"}}}
		expect := func(want actions.Level, when string) (takeover []string) {
			var told services.Findings
			takeover = lock.Check(ctx, &told, &actions.Env{}, w, mutex.Service)
			if len(told) != 1 || told[0].Level != want {
				c.fail("lock", "%s: got %v, want a %v", when, told, want)
			}
			return takeover
		}

		sleeper := actions.RunRecord{ID: actions.NewID(time.Now()), Actor: actions.Actor{Host: "runner", Machine: "another"}}
		steps := []actions.Step{{Do: func(context.Context, actions.Progress) error { return nil }}}
		mutex.Yield(sleeper.ID, steps)
		must(mutex.Lock(ctx, sleeper))

		awake, sleep := context.WithCancel(ctx)
		go mutex.KeepAlive(awake, sleeper)
		time.Sleep(5 * time.Minute)
		expect(actions.Block, "while it runs")

		sleep()
		time.Sleep(2 * time.Minute)
		next, taker := mutex, actions.RunRecord{ID: actions.NewID(time.Now())}
		next.Takeover = expect(actions.Note, "once it is silent")
		must(errors.Join(next.Lock(ctx, taker), next.Unlock(ctx, taker)))

		if err := steps[0].Do(ctx, noProgress{}); !errors.As(err, new(actions.TakenOver)) {
			c.fail("lock", "its next step got %v, want it taken over", err)
		}
	})
}

type noProgress struct{ actions.Progress }

func (noProgress) Note(actions.Notes) {}

func TestADeployWaitsUnaskedOnlyWhileADeadRunKeepsTheSiteClosed(t *testing.T) {
	for name, test := range map[string]struct {
		phase             record.Phase
		isAlive, getsLock bool
	}{
		"closed by a dead run": {phase: record.Closed, getsLock: true},
		"closed by a live run": {phase: record.Closed, isAlive: true},
		"open":                 {phase: record.Opened},
	} {
		t.Run(name, func(t *testing.T) {
			inCell(t, "", row{}, func(c *cell) {
				ctx := context.Background()
				w := oneEngine{docker.New(fleet.Engine{Name: "e1", Address: c.lab.Engine("e1").Address()})}
				defer w.engine.Close()
				mutex := lock.Lock{World: w, Service: fleet.Service{Name: "blog", InPlace: true, Engines: []string{"e1"}}}
				holder := actions.RunRecord{ID: actions.NewID(time.Now()), Actor: actions.Actor{Host: "runner", Machine: "another"}}
				must(mutex.Lock(ctx, holder))
				must(services.Amend(ctx, w.engine, "blog", func(h *record.History) { h.Change = record.Change{Serial: 1, Run: holder.ID, Phase: test.phase} }))

				var renewing sync.WaitGroup
				defer renewing.Wait()
				alive, end := context.WithCancel(ctx)
				defer end()
				if test.isAlive {
					renewing.Go(func() { _ = mutex.KeepAlive(alive, holder) })
				}

				queue := lock.Queue{Env: &actions.Env{}, World: w, Service: mutex.Service, Began: time.Now(), Report: func(string) {}}
				must(queue.AwaitLapse(ctx))
				hasWaited := time.Since(queue.Began) > record.ClaimLife // in simulated time
				if isHeld := lock.IsHeld(ctx, queue.Env, w, mutex.Service); isHeld == test.getsLock || hasWaited != test.getsLock {
					c.fail("lock", "got held %v after %v, want it free: %v", isHeld, time.Since(queue.Began), test.getsLock)
				}
			})
		})
	}
}
