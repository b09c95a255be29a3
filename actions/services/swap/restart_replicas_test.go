package swap_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/planning/summary"
	"ringside/actions/reading/deployed"
	"ringside/actions/services/replicas"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/traffic"
)

// newDrainingLab has an HAProxy on this machine, whose host has "drain: true".
func newDrainingLab(t *testing.T) (*lab.Lab, *rig) {
	l, r := newLab(t, shape{})
	r.fleet.Hosts = append(r.fleet.Hosts, fleet.Host{Name: "lb", SSH: &fleet.SSH{Address: "localhost"}, Drain: true})
	return l, r
}

func (r *rig) planRestart(t *testing.T) *actions.Plan {
	t.Helper()
	st := r.look(t)
	var targets []fleet.Target
	for _, c := range st.LiveContainers("") {
		targets = append(targets, c.Target())
	}
	p, err := r.reg.Build(t.Context(), r.env, "container.restart", append(targets, r.s.Target()), nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func (r *rig) runRestart(t *testing.T, p *actions.Plan) actions.RunRecord {
	t.Helper()
	id, err := r.Start(t.Context(), p, confirmed)
	rec := r.ended(t, id, err)
	if rec.Status != actions.Succeeded {
		t.Fatalf("the restart ended as %s, want success: %s\n%s", rec.Status, rec.Error, steps(rec))
	}
	return rec
}

// leaveOut does what a restart has done when it is killed just after the first container has started again.
func (r *rig) leaveOut(t *testing.T) {
	t.Helper()
	if err := r.world.Proxies("web")[0].Withdraw(t.Context(), fleet.Blue, "s1", traffic.Restart{}); err != nil {
		t.Fatal(err)
	}
}

func TestRestartTakesEachReplicaOutFirst(t *testing.T) {
	t.Parallel()
	l, r := newDrainingLab(t)
	p := r.planRestart(t)
	var outs []int
	for i, step := range p.Steps {
		if strings.HasPrefix(step.Name, "restart ") {
			p.Steps[i].Do = func(ctx context.Context, pr actions.Progress) error {
				outs = append(outs, len(l.Proxies("web")[0].Out()))
				return step.Do(ctx, pr)
			}
		}
	}

	r.runRestart(t, p)
	if left := l.Proxies("web")[0].Out(); !slices.Equal(outs, []int{1, 1}) || left != nil {
		t.Errorf("%v servers were out at the restarts, and %v are out now; want one at each, and none now", outs, left)
	}
}

func TestRestartSaysThatRequestsMayFail(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{})
	p := r.planRestart(t)
	if text := strings.Join(summary.Of(p), " "); !strings.Contains(text, "requests may fail") || !strings.Contains(said(p.Findings), `"drain: true"`) {
		t.Errorf("got %q and\n%s\nwant that requests may fail, and the setting", text, said(p.Findings))
	}
}

func TestRestartKeepsAColleaguesDrainAndTheLastReplica(t *testing.T) {
	t.Parallel()
	l, r := newDrainingLab(t)
	if err := r.world.Proxies("web")[0].Drain(t.Context(), fleet.Blue, "s2"); err != nil {
		t.Fatal(err)
	}
	want := l.Proxies("web")[0].Out()

	p := r.planRestart(t)
	if !strings.Contains(said(p.Findings), "no other replica gets users") {
		t.Errorf("got\n%s\nwant a warning of the outage", said(p.Findings))
	}
	rec := r.runRestart(t, p)
	if got := l.Proxies("web")[0].Out(); !slices.Equal(got, want) || strings.Contains(steps(rec), "out of its proxy") {
		t.Errorf("%v are out after\n%swant %v, and no change to the proxy", got, steps(rec), want)
	}
}

func TestWhatARestartHasLeftOutIsPutBack(t *testing.T) {
	t.Parallel()
	for name, putBack := range map[string]func(*testing.T, *rig){
		"settle":  func(t *testing.T, r *rig) { r.done(t, "service.settle", nil) },
		"deploy":  func(t *testing.T, r *rig) { r.done(t, "service.deploy", actions.Args{"image": "2"}) },
		"restart": func(t *testing.T, r *rig) { r.runRestart(t, r.planRestart(t)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, r := newDrainingLab(t)
			r.leaveOut(t)
			problems := servicerules.Problems([]deployed.Service{r.look(t)})
			if len(problems) != 1 || !strings.Contains(problems[0].Do, "services settle web") {
				t.Errorf("got the problems %+v, want one that names settle", problems)
			}

			putBack(t, r)
			if out := l.Proxies("web")[0].Out(); out != nil || replicas.FindOut(r.look(t).Proxies[0]) != nil {
				t.Errorf("%v are still out, want none", out)
			}
		})
	}
}

func TestRestartWithoutLedger(t *testing.T) {
	t.Parallel()
	_, r := newDrainingLab(t)
	r.env.Ledger = broken{r.led, true}
	p := r.planRestart(t)
	if text := said(p.Findings); p.Blocked() || !strings.Contains(text, "note hold") {
		t.Errorf("got\n%s\nwant only a note about the holds", text)
	}
	if rec := r.runRestart(t, p); !strings.Contains(rec.Error, "this run was not recorded") {
		t.Errorf("the run says %q, want that it was not recorded", rec.Error)
	}
}

func TestOnlyTheHoldForARollbackIsVoidOnTheLiveColour(t *testing.T) {
	t.Parallel()
	for purpose, wantBlocked := range map[string]bool{actions.KeptBy("20260101-000000-7k2p"): false, "": true} {
		_, r := newDrainingLab(t)
		st := r.look(t)
		for _, c := range st.LiveContainers("") {
			h := actions.Hold{Target: c.Target(), By: "bob", Why: "wait", Purpose: purpose, Since: r.env.Now()}
			if err := r.led.Hold(t.Context(), h); err != nil {
				t.Fatal(err)
			}
		}

		p := r.planRestart(t)
		if p.Blocked() != wantBlocked {
			t.Fatalf("with a hold for %q, got\n%s\nwant blocked: %v", purpose, said(p.Findings), wantBlocked)
		}
		if !wantBlocked {
			r.runRestart(t, p)
		}
	}
}

func TestAMoveOfUsersPutsBackWhatARestartHasLeftOut(t *testing.T) {
	t.Parallel()
	for _, action := range []string{"service.swap", "service.rollback"} {
		t.Run(action, func(t *testing.T) {
			t.Parallel()
			l, r := newDrainingLab(t)
			r.done(t, "service.deploy", actions.Args{"image": "2"})
			if action == "service.rollback" {
				r.done(t, "service.swap", nil)
			}
			if err := r.world.Proxies("web")[0].Withdraw(t.Context(), r.look(t).Live.Other(), "s1", traffic.Restart{}); err != nil {
				t.Fatal(err)
			}

			r.done(t, action, nil)
			if out := l.Proxies("web")[0].Out(); out != nil || replicas.FindOut(r.look(t).Proxies[0]) != nil {
				t.Errorf("%v are still out, want none", out)
			}
		})
	}
}
