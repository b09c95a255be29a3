package swap_test

import (
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/fleet"
	"ringside/backends/lab/labtest"
)

const (
	atFirst      = "live blue, settled true; blue on tokyo-1: 1 running; blue on tokyo-2: 1 running; green on tokyo-1:; green on tokyo-2:; 0 holds"
	afterDeploy  = "live blue, settled true; blue on tokyo-1: 1 running; blue on tokyo-2: 1 running; green on tokyo-1: 2 running; green on tokyo-2: 2 running; 0 holds"
	swapped      = "live green, settled true; blue on tokyo-1: 1 running; blue on tokyo-2: 1 running; green on tokyo-1: 2 running; green on tokyo-2: 2 running; 2 holds"
	blueStopped  = "live green, settled true; blue on tokyo-1: 1 exited; blue on tokyo-2: 1 exited; green on tokyo-1: 2 running; green on tokyo-2: 2 running; 2 holds"
	greenStopped = "live blue, settled true; blue on tokyo-1: 1 running; blue on tokyo-2: 1 running; green on tokyo-1: 2 exited; green on tokyo-2: 2 exited; 0 holds"
	retired      = "live green, settled true; blue on tokyo-1:; blue on tokyo-2:; green on tokyo-1: 2 running; green on tokyo-2: 2 running; 0 holds"
)

func (r *rig) expect(t *testing.T, want string) {
	t.Helper()
	if r.s.Engines[0] == "eng-a" {
		want = renamed(want)
	}
	var got string
	until(t, "every engine answers", func() bool { got = r.picture(t); return !strings.Contains(got, "not read") })
	if got != want {
		t.Errorf("there is\n%s\nwant\n%s", got, want)
	}
}

// A release is deployed, swapped in, rolled back and swapped in again, and the old one is
// retired, all without affecting users.
func TestWholeLife(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{proxies: 2, keepsOld: true})
	stop := r.load(t)
	r.expect(t, atFirst)

	rec := r.done(t, "service.deploy", actions.Args{"image": "team/web:2"})
	r.expect(t, afterDeploy)
	if !strings.Contains(rec.Title, "deploy web 2 in green") {
		t.Errorf("title %q", rec.Title)
	}
	st := r.look(t)
	c := st.Green.Engines[0].Container
	if c.Name != "web-green-"+rec.ID || c.Labels[fleet.LabelRun] != rec.ID || c.Labels[fleet.LabelBy] == "" || c.Digest == "" || c.Tag != "2" {
		t.Errorf("%+v", c)
	}

	rec = r.done(t, "service.swap", nil)
	r.expect(t, swapped)
	if want := "swap web from blue 1 to green 2"; rec.Title != want {
		t.Errorf("title %q, want %q", rec.Title, want)
	}

	r.done(t, "service.rollback", nil)
	r.expect(t, afterDeploy)

	r.done(t, "service.swap", nil)
	p := r.build(t, "service.retire", nil)
	if !strings.Contains(said(p.Findings), "web-blue-1 kept for rollback of web") || p.Confirm.Kind != actions.TypeOut {
		t.Errorf("retire says\n%s\nand asks for %+v", said(p.Findings), p.Confirm)
	}
	// The stream still open on blue ends when blue is removed; all requests go to green.
	res := stop()
	if res.Failed+res.Cut+res.IdleClosed > 0 || len(res.By) != 2 {
		t.Errorf("%v, first %s", res, res.First)
	}
	id, err := r.Start(t.Context(), p, confirmed)
	if rec := r.ended(t, id, err); rec.Status != actions.Succeeded {
		t.Fatalf("%s\n%s", rec.Error, steps(rec))
	}
	r.expect(t, retired)
	runs, err := r.led.Runs(t.Context(), actions.RunQuery{Target: r.s.Target().Key()})
	if err != nil || len(runs) != 5 {
		t.Errorf("%d runs in the history, %v", len(runs), err)
	}
}

// Deploy and swap form one plan, which rolls back as a whole.
func TestDeployAndSwap(t *testing.T) {
	t.Parallel()
	_, r := newLab(t, shape{})
	stop := r.load(t)
	rec := r.done(t, "service.deploy", actions.Args{"image": ":2", "swap": "true"})
	r.expect(t, blueStopped)
	id, err := r.Rollback(t.Context(), rec.ID, confirmed)
	if rec := r.ended(t, id, err); rec.Status != actions.RolledBack {
		t.Errorf("%s %s\n%s", rec.Status, rec.Error, steps(rec))
	}
	r.expect(t, atFirst)
	if res := stop(); res.Failed+res.IdleClosed > 0 {
		t.Errorf("%v, first %s", res, res.First)
	}
}

// saved fails the test unless a run saved the log of a container that it removed.
func (r *rig) saved(t *testing.T, run, want string) {
	t.Helper()
	rec, err := r.led.Run(t.Context(), run)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range rec.Steps {
		if strings.Contains(strings.Join(s.Log, "\n"), want) {
			return
		}
	}
	t.Errorf("no step saved %q:\n%s", want, steps(rec))
}

// A deploy replaces the colour's container, and a rollback restores it.
func TestDeployReplaces(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	l, r := newLab(t, shape{})
	r.done(t, "service.deploy", actions.Args{"image": "2"})
	rec := r.done(t, "service.deploy", actions.Args{"image": "3"})
	l.Engine("tokyo-1").Log("web-green-"+rec.ID, "stderr", "no route to the database")
	l.Engine("tokyo-1").Write("web-green-"+rec.ID, "/shop/orders", 5_000_000)
	if back, err := runner.Rebuild(t.Context(), r.env, r.reg, rec, true); err != nil || !strings.Contains(said(back.Findings), "loses 5.0 MB stored outside volumes: /shop") {
		t.Errorf("the way back does not name the data that it removes: %v %+v", err, back)
	}
	const replaced = "live blue, settled true; blue on tokyo-1: 1 running; blue on tokyo-2: 1 running; green on tokyo-1: 3 running 2 exited; green on tokyo-2: 3 running 2 exited; 0 holds"
	r.expect(t, replaced)
	id, err := r.Rollback(t.Context(), rec.ID, confirmed)
	if rec := r.ended(t, id, err); rec.Status != actions.RolledBack {
		t.Errorf("%s %s\n%s", rec.Status, rec.Error, steps(rec))
	}
	r.expect(t, afterDeploy)
	r.saved(t, id, "no route to the database")
	r.done(t, "service.deploy", actions.Args{"image": "3"})
	r.done(t, "service.deploy", actions.Args{"image": "3"})
	r.expect(t, strings.ReplaceAll(replaced, "2 exited", "3 exited")) // only the previous container is kept
	for _, c := range r.look(t).Green.Engines[0].Others {
		l.Engine("tokyo-1").Log(c.Name, "stderr", "the last word of "+c.Name)
	}
	r.saved(t, r.done(t, "service.retire", nil).ID, "the last word of web-green-")
	r.expect(t, atFirst)
}
