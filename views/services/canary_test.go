package services

import (
	"fmt"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/views/screen"
)

// splitting adds a swap of web that is in the second stage of its canary.
func splitting(w *world) {
	began := noon.Add(-20 * time.Second)
	w.runs = append([]actions.RunRecord{record("r9", "service.swap", "web", "swap web from blue 1.9.1 to green 1.9.2", time.Minute, actions.Running, map[string]any{"from": "blue", "to": "green"},
		actions.StepRecord{Key: "stage/5", Name: "compare green with blue at 5 %", Status: actions.Succeeded, Started: noon.Add(-time.Minute), Ended: began},
		actions.StepRecord{Key: "stage/25", Name: "compare green with blue at 25 %", Status: actions.Running, Started: began, Done: 62, Total: 100, Unit: "responses"},
		actions.StepRecord{Key: "switch", Name: "switch edge-1 to green", Status: actions.Pending},
		actions.StepRecord{Key: "watch", Name: "watch green for 30 s", Status: actions.Pending})}, w.runs...)
	for _, name := range []string{"edge-1", "edge-2"} {
		w.proxy("web", name, fleet.Blue, 30, 0, func(v *traffic.View) { v.Canary = traffic.Share{To: fleet.Green, Percent: 25} })
	}
}

func TestCanary(t *testing.T) {
	w := newWorld()
	splitting(w)
	s := w.snapshot()
	row, parts := Rows(s.Services, nil, noon)[0], Parts(s.Services[0], nil, noon)
	if proxy := parts[len(parts)-1]; *row.Share != 75 || *row.OtherShare != 25 || row.OtherState != "canary" || *proxy.BlueShare != 75 || *proxy.GreenShare != 25 {
		t.Errorf("%+v\n%+v", row, proxy)
	}
	r := newRobot(t, w, 80, 21)
	r.Press("enter", "S")
	if a, ok := r.Last().(screen.Act); !ok || a.Action != "service.swap" || a.Args["canary"] != "5,25,100" {
		t.Errorf("C asks for %+v", r.Last())
	}
	if r.Press("P", "Q"); fmt.Sprint(r.acts) != "[service.promote service.abort]" {
		t.Errorf("acts %v", r.acts)
	}
	w.runs[0].Alive, w.runs[0].Status = false, actions.Interrupted
	newRobot(t, w, 80, 21).See("canary 25 %").Press("enter").See("Not watched: 25 % of users are on GREEN 1.9.2. b ends it, u resumes.")
}
