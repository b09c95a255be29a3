package swap_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/planning/impact"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/swap"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/backends/traffic"
)

// canaryLab returns a lab with two proxies, whose service has release 2 in green and a default canary.
func canaryLab(t *testing.T, c fleet.Canary) (*lab.Lab, *rig) {
	t.Helper()
	l, r := newLabOf(t, shape{proxies: 2}, func(f *fleet.Fleet) { f.Services[0].Canary = c })
	r.done(t, "service.deploy", actions.Args{"image": "2"})
	return l, r
}

// begin starts a swap, and waits until its first stage is running.
func (r *rig) begin(t *testing.T, args actions.Args) string {
	t.Helper()
	id, err := r.Start(t.Context(), r.build(t, "service.swap", args), confirmed)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Cancel(id); _, _ = r.Wait(soon(t), id) })
	until(t, "the first stage", func() bool {
		run := r.Live()[0]
		if run.Status.Final() {
			t.Fatalf("%s\n%s", run.Status, steps(run))
		}
		return slices.ContainsFunc(run.Steps, func(s actions.StepRecord) bool {
			return strings.HasPrefix(s.Key, services.StepStage) && s.Status == actions.Running
		})
	})
	return id
}

// only checks that every proxy sends all users to one colour.
func (r *rig) only(t *testing.T, c fleet.Colour) {
	t.Helper()
	for _, x := range r.look(t).Proxies {
		if x.View == nil || !x.View.Only(c) {
			t.Errorf("%s: want only %s: %+v, %v", x.Name, c, x.View, x.Err)
		}
	}
}

// leave gives green a share without a run, as a killed one does.
func (r *rig) leave(t *testing.T, percent int) {
	t.Helper()
	for _, x := range r.world.Proxies("web") {
		if err := x.Raise(soon(t), traffic.Share{To: fleet.Green, Percent: percent}, true); err != nil {
			t.Fatal(err)
		}
	}
}

func failsWith(t *testing.T, rec actions.RunRecord, text string) {
	t.Helper()
	if rec.Status != actions.Failed || !strings.Contains(steps(rec), text) {
		t.Errorf("want a failure with %q: %s\n%s", text, rec.Status, steps(rec))
	}
}

func TestCanaryGoesOn(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	_, r := canaryLab(t, fleet.Canary{Shares: []int{25, 50}, Responses: 20})
	r.fleet.Services[0].StopOld = false // so that no stream is cut
	stop := r.load(t)
	rec := r.done(t, "service.swap", nil)
	if res := stop(); res.Failed+res.Cut > 0 {
		t.Error(res)
	}
	for _, key := range []string{"stage/25", "stage/50"} {
		if !slices.ContainsFunc(rec.Steps, func(s actions.StepRecord) bool { return s.Key == key && s.Done == 20 }) {
			t.Errorf("%s did not get its responses:\n%s", key, steps(rec))
		}
	}
	r.only(t, fleet.Green)
	if p := r.build(t, "service.swap", actions.Args{"canary": "off"}); strings.Contains(string(p.Params), `"shares"`) {
		t.Errorf("off has stages: %s", p.Params)
	}
}

// Promise (gate): A canary that gets too little traffic is rolled back, never promoted.
func TestCanaryTimesOut(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	_, r := canaryLab(t, fleet.Canary{Shares: []int{5}, Timeout: time.Second})
	failsWith(t, r.act(t, "service.swap", nil), "too little traffic to judge green: 0 of 100 responses")
	r.only(t, fleet.Blue)
}

// Promise (way back): A rollback ends a running canary without waiting for its lock.
func TestCanaryIsSteered(t *testing.T) {
	t.Parallel()
	_, r := canaryLab(t, fleet.Canary{Shares: []int{5, 25}})
	for _, action := range []string{swap.Abort, "service.rollback"} {
		id := r.begin(t, nil)
		for _, blocked := range []string{"service.retire", "service.swap"} {
			if p := r.build(t, blocked, nil); !slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.ID() == "canary/running" && f.Level == actions.Block }) {
				t.Errorf("%s:\n%s", blocked, said(p.Findings))
			}
		}
		r.done(t, action, nil)
		failsWith(t, r.ended(t, id, nil), traffic.ErrEnded.Error())
		r.only(t, fleet.Blue)
	}
	id := r.begin(t, nil)
	r.done(t, swap.Promote, nil)
	if rec := r.ended(t, id, nil); rec.Status != actions.Succeeded {
		t.Errorf("%s\n%s", rec.Status, steps(rec))
	}
	r.only(t, fleet.Green)
}

func TestCanaryLeftBehind(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	l, r := canaryLab(t, fleet.Canary{})
	r.leave(t, 5)
	list := []deployed.Service{r.look(t)}
	services.Mark(list, nil, []actions.RunRecord{{ID: "killed", Status: actions.Interrupted, Targets: []fleet.Target{r.s.Target()}}})
	if all := servicerules.Problems(list); len(all) != 1 || all[0].Severity != problem.Critical || !strings.HasPrefix(all[0].Text, "5 % of users are on the canary green 2") {
		t.Errorf("%+v", all)
	}
	if loss := impact.LiveLoss(list, map[string]bool{list[0].Green.Engines[0].Container.ID: true}, nil, "stops"); len(loss) != 1 || loss[0].ID != "services/canary" {
		t.Errorf("%+v", loss)
	}
	if _, err := r.reg.Build(t.Context(), r.env, swap.Promote, []fleet.Target{r.s.Target()}, nil); !errors.Is(err, actions.ErrNoWay) {
		t.Errorf("promoted without a run: %v", err)
	}

	// A proxy that misses the rollback is settled later.
	l.Proxies("web")[1].Refuse("Out of memory error.")
	r.act(t, "service.rollback", nil)
	if _, percent := l.Proxies("web")[0].Canary("web.example"); percent != 0 {
		t.Errorf("the other proxy still sends %d %%", percent)
	}
	l.Proxies("web")[1].Refuse("")
	r.done(t, "service.settle", nil)
	r.only(t, fleet.Blue)
}

func TestCanaryIsRefused(t *testing.T) {
	t.Parallel()
	_, r := newLabOf(t, shape{proxies: 2}, func(f *fleet.Fleet) {
		f.Services[0].Canary.Shares, f.Services[0].Traffic[1].HAProxy.Canary = []int{5}, "other.map"
	})
	for want, args := range map[string]actions.Args{
		"haproxy-2 cannot split users: HAProxy has no map other.map": {"swap": "true"},
		"cannot run after a contract migration":                      {"swap": "true", "contract-migration": "true", "canary": "5"},
		"add --swap":                                                 {"canary": "5"},
		"must be rising":                                             {"swap": "true", "canary": "25,5"},
	} {
		args["image"] = "2"
		if _, err := r.reg.Build(t.Context(), r.env, "service.deploy", []fleet.Target{r.s.Target()}, args); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", args, err, want)
		}
	}
	if p := r.build(t, "service.deploy", actions.Args{"image": "2", "swap": "true", "contract-migration": "true"}); !strings.Contains(said(p.Findings), "without the usual canary") {
		t.Error(said(p.Findings))
	}
}
