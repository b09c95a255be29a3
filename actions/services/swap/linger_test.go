package swap_test

import (
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/fleet"
	"ringside/backends/lab/labtest"
)

// problems returns the IDs of the service's problems, as they will be after some time.
func (r *rig) problems(t *testing.T, after time.Duration, ledger bool) string {
	t.Helper()
	var holds []actions.Hold
	var runs []actions.RunRecord
	if ledger {
		var err error
		if holds, err = r.led.Holds(t.Context()); err != nil {
			t.Fatal(err)
		}
		runs = services.Runs(t.Context(), r.env, r.s)
	}
	list := []deployed.Service{r.look(t)}
	services.Mark(list, nil, runs)
	services.Linger(list, holds, runs, time.Now().Add(after))
	var ids []string
	for _, p := range servicerules.Problems(list) {
		if ids = append(ids, string(p.ID)); !strings.Contains(p.Text, "still running: ringside retire web") {
			t.Errorf("%s does not offer retire", p.Text)
		}
	}
	return strings.Join(ids, " ")
}

func (r *rig) startWeb(t *testing.T, c fleet.Colour) {
	t.Helper()
	st := r.look(t)
	for _, at := range st.Colour(c).Engines {
		e, _ := r.world.Engine(at.Engine)
		if err := e.Start(t.Context(), at.Container.ID); err != nil {
			t.Fatal(err)
		}
	}
}

// An idle colour is reported once its hold is over, or as soon as it has failed its gate.
func TestIdleColourStillRunning(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	_, r := newLab(t, shape{keepsOld: true, gate: fleet.Gate{Command: []string{"true"}}}) // the hold lasts an hour
	want := func(when string, after time.Duration, ledger bool, ids string) {
		t.Helper()
		if got := r.problems(t, after, ledger); got != ids {
			t.Errorf("%s: %q, want %q", when, got, ids)
		}
	}
	r.done(t, "service.deploy", actions.Args{"image": "2"})
	want("waiting for the swap", 2*time.Hour, true, "")
	r.done(t, "service.swap", nil)
	want("during the hold", 50*time.Minute, true, "")
	want("after the hold", 61*time.Minute, true, "service/overdue/web")
	want("on another machine", 50*time.Minute, false, "")
	want("days later, without the run", 48*time.Hour, false, "service/overdue/web")
	r.done(t, "service.rollback", nil)
	want("just after a rollback", 0, true, "")
	want("long after a rollback", 61*time.Minute, true, "service/overdue/web")
	r.done(t, "service.deploy", actions.Args{"image": "3"})
	want("waiting for the next swap", 2*time.Hour, true, "")
	r.fleet.Services[0].Gate.Command = []string{"false"}
	r.act(t, "service.deploy", actions.Args{"image": "2"})
	want("after a failed gate", 0, true, "")
	r.startWeb(t, fleet.Green)
	want("once the failed release runs again", 0, true, "service/refused/web")
	r.done(t, "service.retire", nil)
	want("after retire", 48*time.Hour, true, "")
}
