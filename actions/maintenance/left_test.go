package maintenance

import (
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/bmc"
)

const pooling = " depool=uname repool=hostname"

// pauseWithOneDepooled returns a run that has left the second of two peers out of its pool.
func pauseWithOneDepooled(t *testing.T) (*rig, actions.RunRecord) {
	r := newRig(t, lab.Options{Hosts: bmc.Many(3), Engines: []lab.EngineOptions{}}, func(f *fleet.Fleet) {
		for i, role := range []string{"web", "web", "mail"} {
			f.Hosts[i].Role = role
		}
	})
	run, err := r.env.Ledger.Run(t.Context(), r.ends(r.start("sw002 command=false"+pooling), actions.Failed).Run)
	r.must(err)
	return r, run
}

// judge returns the level at which the guards object to taking something down, for what runs have left.
func (r *rig) judge(t fleet.Target) actions.Level {
	p := &actions.Plan{Steps: []actions.Step{{Effects: actions.TakesDown.InManner(actions.ByRestart, t)}}}
	findings, _ := r.reg.Ask(r.Context(), r.env, p, actions.AtPlanning)
	for _, f := range findings {
		if f.ID() == "left/last" {
			return f.Level
		}
	}
	return 0
}

// Promise (consent): A host that a run has left drained counts as down in later plans, however many runs come between.
func TestADepooledHostCountsUntilItIsDismissed(t *testing.T) {
	r, paused := pauseWithOneDepooled(t)
	for range 120 {
		later := actions.RunRecord{ID: actions.NewID(time.Now()), Kind: "hosts.run", Status: actions.Succeeded, Created: time.Now()}
		r.must(r.env.Ledger.Begin(t.Context(), later))
	}

	for target, want := range map[fleet.Target]actions.Level{
		r.target("sw001"): actions.Block,
		r.target("sw002"): 0,
		r.target("sw003"): 0,
		{Kind: fleet.KindUnit, Scope: "sw001", Name: "nginx"}: actions.Warn,
		{Kind: fleet.KindUnit, Scope: "sw001", Name: "cron"}:  0,
	} {
		if got := r.judge(target); got != want {
			t.Errorf("a restart of %s gets %q, want %q", target, got, want)
		}
	}

	p, err := r.build("sw001" + pooling)
	r.must(err)
	if got := finding(p, "left/last"); !p.Blocked() || !strings.Contains(got, "runs resume "+paused.ID) {
		t.Errorf("a maintenance of the other host gets %+v, want a block that recommends the resume", p.Findings)
	}

	r.must(runner.Dismiss(t.Context(), r.env, paused, "put back by hand"))
	if got := r.judge(r.target("sw001")); got != 0 {
		t.Errorf("after the dismissal: got %q, want no finding", got)
	}
}

func TestARepeatedMaintenanceBeginsWithTheDepooledHost(t *testing.T) {
	r, paused := pauseWithOneDepooled(t)
	p, err := r.build("sw001 sw002" + pooling)
	r.must(err)
	if got := finding(p, "maintenance/waits"); got != "" {
		t.Errorf("got %q, want no warning of a pause", got)
	}
	if got := finding(p, "left/paused"); !strings.Contains(got, "runs resume "+paused.ID) {
		t.Errorf("got %+v, want a note that recommends the resume", p.Findings)
	}

	r.ends(r.start("sw001 sw002"+pooling), actions.Succeeded)
	if got := strings.Join(r.reboots, " "); got != "sw002 sw001" {
		t.Errorf("rebooted %s, want sw002 first", got)
	}
	if got := r.judge(r.target("sw001")); got != 0 {
		t.Errorf("once it is back in its pool: got %q, want no finding", got)
	}
}

func TestANewMaintenanceNamesTheHostThatADeadRunHasLeft(t *testing.T) {
	r, dead := pauseWithOneDepooled(t)
	r.must(r.env.Ledger.Hold(t.Context(), actions.Hold{Target: r.target("sw003"), By: "ops", Why: "maintenance", Purpose: actions.InWave(dead.ID), Since: time.Now()}))

	for hosts, warns := range map[string]bool{"sw002": true, "sw001": false} {
		p, err := r.build(hosts + pooling)
		r.must(err)
		if got := finding(p, "maintenance/cut-short"); strings.Contains(got, "runs resume "+dead.ID) != warns {
			t.Errorf("a maintenance of %s: got %q, want a warning: %v", hosts, got, warns)
		}
	}
}
