//go:build unix

package swap_test

import (
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/backends/fleet"
)

func TestANewDatabaseGetsTheJobs(t *testing.T) {
	t.Parallel()
	x := startLiveTwo(t)
	x.lab.Engine("tokyo-2").Remove("web-db-1")
	e, _ := x.world.Engine("tokyo-2")
	volumes, err := e.Volumes(t.Context())
	x.must(err)
	for _, v := range volumes.List {
		if v.Labels["com.docker.compose.project"] != "" {
			x.must(e.RemoveVolume(t.Context(), v.Name))
		}
	}

	x.done(t, "service.deploy", x.args)
	x.expectNothingToDo()
	work(t, x.lab, "good 2 2", all("2"))
}

func TestAnOutageDuringAJobIsReportedAndTheJobGoesOn(t *testing.T) {
	t.Parallel()
	l, _, r := roleLab(t, roleOptions(shape{proxies: 1}), nil)
	x := &liveTwo{rig: r, t: t, lab: l, args: release("slow")}
	plan, err := x.plan()
	x.must(err)
	st := r.look(t)
	id, err := r.Start(t.Context(), plan, confirmed)
	x.must(err)

	current := func() *actions.RunRecord { return &r.Live()[0] }
	until(t, "the job runs", func() bool { return verdict.DescribeJobsLeft(current()) != nil })
	for _, c := range st.LiveContainers("web") {
		l.Engine(c.Engine).SetRunning(c.Name, false)
	}
	until(t, "an alarm", func() bool { return verdict.Alarms(current()) != nil })

	r.Cancel(id)
	rec := r.ended(t, id, nil)
	job := "web-migrate-" + string(st.Live.Other()) + "-" + id
	for _, want := range []string{"Outage: web failed", "during the job migrate", "ringside containers stop tokyo-1/" + job} {
		if got := strings.Join(verdict.Brief(&rec), "\n"); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
	for _, start := range l.RoleStarts() {
		if start.Kind == fleet.Job && !start.To.IsZero() {
			t.Errorf("got %+v, want a job that still runs", start)
		}
	}
}
