package holds_test

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/views/holds"
	"ringside/views/screen"
	"ringside/views/screen/screentest"
)

type robot struct{ screentest.Robot[*robot] }

func start(t *testing.T, w, h int) *robot {
	now := time.Date(2026, 11, 23, 3, 0, 0, 0, time.UTC)
	host := func(name string) fleet.Target { return fleet.Target{Kind: fleet.KindHost, Name: name} }
	snap := screen.Snapshot{Now: now,
		Holds: []actions.Hold{
			{Target: host("sw017"), By: "aoi", Why: "waiting for a new mainboard", Since: now.Add(-72 * time.Hour)},
			{Target: host("sw042"), By: "ken", Account: "ken", Why: "ディスク交換", Since: now.Add(-time.Hour), Until: now.Add(5 * time.Hour)},
		},
		Acks:     []actions.Ack{{Problem: "silent", Subject: host("sw089"), Text: "BMC silent", By: "mika", Note: "ticket 4711", Since: now.Add(-time.Hour), Until: now.Add(30 * time.Minute)}},
		Problems: []problem.Problem{{ID: "silent", Text: "BMC silent", Acked: "acknowledged by mika"}},
	}
	r := &robot{}
	r.Start(t, r, holds.New(screen.Systems{{Name: "power", Kinds: []string{fleet.KindHost}}}), func() screen.Snapshot { return snap }, w, h)
	return r
}

func TestFrames(t *testing.T) {
	for _, size := range [][2]int{{80, 20}, {140, 36}} {
		start(t, size[0], size[1]).Looks("holds")
	}
}

func TestKeys(t *testing.T) {
	r := start(t, 80, 20)
	if got := r.Press("enter").Last(); got != (screen.Go{Screen: "power", Subject: "host//sw089"}) {
		t.Errorf("enter: %+v", got)
	}
	if got := r.Press("down", "x").Last(); got != (screen.Toast{Bad: true, Text: "only ken can remove the hold on sw042; ask them, or override in the plan"}) {
		t.Errorf("releasing another account's hold: %+v", got)
	}
	ask := r.Press("down", "x").Last().(screen.Overlay)
	if got := ask.Answer(true).(screen.Releases); len(got) != 1 || got[0].Hold.Target.Name != "sw017" || got[0].Ack != nil {
		t.Errorf("released %+v", got)
	}
}
