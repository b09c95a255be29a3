package runner_test

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
)

// distant is a world whose guard gets an answer one second after it has asked.
type distant struct {
	*changing
	readings atomic.Int32
}

func newDistant(t *testing.T, steps, lanes int) *distant {
	d := &distant{changing: &changing{world: &world{Dir: t.TempDir(), Steps: steps, Lanes: lanes, Fail: -1}}}
	d.find()

	read := func() []actions.Finding {
		d.readings.Add(1)
		defer time.Sleep(time.Second)
		return *d.findings.Load()
	}
	d.rig = newRig(t, filepath.Join(t.TempDir(), "ledger.db"), d.world, runner.Options{}, actions.Guard{Name: "test", Asked: actions.BeforeStep,
		Check: func(ctx context.Context, _ *actions.Env, _ *actions.Plan) actions.Answer {
			return actions.FoundIfAny(readOnceInBubble(ctx, d, read))
		}})
	return d
}

// readOnceInBubble is actions.ReadOnce with a wait on a channel, during which synctest's clock moves.
func readOnceInBubble(ctx context.Context, key any, read func() []actions.Finding) []actions.Finding {
	return actions.ReadOnce(ctx, key, func() func() []actions.Finding {
		var findings []actions.Finding
		done := make(chan struct{})
		go func() { findings = read(); close(done) }()
		return func() []actions.Finding { <-done; return findings }
	})()
}

func TestLanesThatStartTogetherShareAReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, 8, 8)
		d.want(t, d.run(t, d.plan()), "01234567")
		if n := d.readings.Load(); n != 1 {
			t.Errorf("eight lanes took %d readings, want 1", n)
		}
	})
}

func TestAStepSharesNoReadingFromBeforeTheLastStepEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDistant(t, 4, 2)
		d.at = func(point string, step int) {
			if point == "after" && step == 1 { // meanwhile the other lane begins the reading for step 2
				time.Sleep(time.Second / 2)
				d.find(news)
			}
		}
		d.want(t, d.run(t, d.plan()), "012", "b: new")
	})
}
