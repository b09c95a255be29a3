package runner_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/running/runner"
)

// daemons is a Comparer for hosts that have one daemon each.
type daemons struct {
	broken  sync.Map // by host
	silent  sync.Map // the hosts whose next reading fails
	reads   atomic.Int64
	waiting chan struct{} // if set, Compare sends on it, and then waits until it is stopped
}

func (d *daemons) stateOn(p actions.Place) string {
	d.reads.Add(1)
	if _, broken := d.broken.Load(p.Target.Name); broken {
		return "broken"
	}
	return "works"
}

func (d *daemons) Note(_ context.Context, _ *actions.Env, _ *actions.Plan, places []actions.Place) {
	for i, p := range places {
		places[i].Before, places[i].Unread = d.stateOn(p), ""
		if _, silent := d.silent.LoadAndDelete(p.Target.Name); silent {
			places[i].Before, places[i].Unread = "unknown", "SSH fails"
		}
	}
}

func (d *daemons) Glance(ctx context.Context, env *actions.Env, p *actions.Plan, places []actions.Place) []actions.Comparison {
	return d.Compare(ctx, env, p, places, actions.Consent{})
}

func (d *daemons) Compare(ctx context.Context, _ *actions.Env, _ *actions.Plan, places []actions.Place, consent actions.Consent) []actions.Comparison {
	if d.waiting != nil {
		d.waiting <- struct{}{}
		<-ctx.Done()
	}

	results := make([]actions.Comparison, len(places))
	for i, p := range places {
		f := actions.NewFinding("compare/lost", actions.Warn, p.Target.Name, "app has failed").Affecting("app")
		if now := d.stateOn(p); p.Before == "works" && now == "broken" && !consent.Covers(f) {
			results[i] = actions.Comparison{Lost: []actions.Finding{f}, Report: []string{f.Line()}}
		} else {
			results[i].Good = now
		}
	}
	return results
}

// newBreaking returns three waves, of which the first two break their daemons.
func newBreaking(t *testing.T) (*changing, *daemons) {
	c := &changing{world: &world{Dir: t.TempDir(), Steps: 3, Lanes: 3, Fail: -1, Staged: true, Hosts: true}}
	guard := slices.DeleteFunc(guards.Common(), func(g actions.Guard) bool { return g.Name != "compare" })
	c.rig = newRig(t, filepath.Join(t.TempDir(), "ledger.db"), c.world, runner.Options{}, guard...)

	d := &daemons{}
	c.env.Comparer = d
	c.at = func(point string, i int) {
		if point == "after" && i < 2 {
			d.broken.Store(fmt.Sprint("lane", i), true)
		}
	}
	return c, d
}

// continueRun resumes or rolls back a run as the ledger has it.
func (c *changing) continueRun(t *testing.T, id string, undo bool) actions.RunRecord {
	t.Helper()
	rec, err := c.led.Run(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	p, err := runner.Rebuild(t.Context(), c.env, c.reg, rec, undo)
	if err != nil {
		t.Fatal(err)
	}
	return c.run(t, p)
}

// Promise (consent): A wave that breaks something pauses its run. Accepting that covers no later wave, and a rollback is not held up.
func TestALossPausesTheRun(t *testing.T) {
	c, _ := newBreaking(t)
	rec := c.run(t, c.plan())
	c.want(t, rec, "0", "lane0: app has failed")
	c.want(t, c.continueRun(t, rec.ID, false), "01", "lane1: app has failed")
	c.want(t, c.continueRun(t, rec.ID, true), "")
}

func TestBeforeOutlivesItsProcess(t *testing.T) {
	c, d := newBreaking(t)
	d.waiting = make(chan struct{})
	first := runner.New(c.env, c.reg, runner.Options{})
	id, err := first.Start(t.Context(), c.plan(), actions.Approval{Confirmed: true})
	if err != nil {
		t.Fatal(err)
	}

	<-d.waiting
	if err := first.Interrupt(t.Context()); err != nil {
		t.Fatal(err)
	}
	d.waiting = nil
	c.want(t, c.continueRun(t, id, false), "0", "lane0: app has failed")
}

func TestOneLostLoginDoesNotBlindTheCanary(t *testing.T) {
	c, d := newBreaking(t)
	d.silent.Store("lane0", true)
	c.want(t, c.run(t, c.plan()), "0", "lane0: app has failed")
}

func TestEarlierWavesAreLookedAtAgain(t *testing.T) {
	for diesDuring, done := range map[int]string{1: "01", 2: "012"} {
		c, d := newBreaking(t)
		c.at = func(point string, i int) {
			if point == "after" && i == diesDuring {
				d.broken.Store("lane0", true)
			}
		}
		c.want(t, c.run(t, c.plan()), done, "lane0: app has failed")
	}
}

func TestLookingAgainIsLinear(t *testing.T) {
	countReads := func(hosts int) int64 {
		c, d := newBreaking(t)
		c.Steps, c.Lanes, c.at = hosts, hosts, func(string, int) {}
		if rec := c.run(t, c.plan()); rec.Status != actions.Succeeded {
			t.Fatalf("the run is %s: %s", rec.Status, rec.Error)
		}
		return d.reads.Load()
	}

	few, many := countReads(10), countReads(100)
	t.Logf("%d reads for 10 hosts, and %d for 100", few, many)
	if many > 12*few {
		t.Error("ten times the hosts cost over twelve times the reads")
	}
}

func TestARollbackFailsWhileItsLossStands(t *testing.T) {
	c, d := newBreaking(t)
	id := c.run(t, c.plan()).ID
	c.at = func(string, int) {}

	for _, want := range []actions.Status{actions.Failed, actions.RolledBack} {
		rec := c.continueRun(t, id, true)
		losses := actions.StandingLosses([]actions.RunRecord{rec})
		if rec.Status != want || (len(losses) > 0) != (want == actions.Failed) {
			t.Errorf("the rollback is %s with the losses %v, want %s", rec.Status, losses, want)
		}
		d.broken.Clear()
	}
}
