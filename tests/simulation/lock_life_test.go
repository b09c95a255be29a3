package simulation

import (
	"context"
	"errors"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// oneEngine is a services.World.
type oneEngine struct{ engine *docker.Engine }

func (w oneEngine) Engine(string) (*docker.Engine, bool) { return w.engine, true }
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
