package power

import (
	"testing"
	"time"

	"ringside/backends/bmc/bmcstate"
	"ringside/keymap"
	"ringside/views/screen"
)

func TestThePreviewReadsSensorsOnlyWhereTheCursorStays(t *testing.T) {
	r := newRobot(t, ring(8, 4), 140, 37)
	wait := func(d time.Duration) {
		r.world.now = r.world.now.Add(d)
		r.Tick()
	}
	for range 3 {
		r.Press("j")
		wait(sensorsDelay / 2)
	}
	if got := r.bmcs.reads[sensorsPart]; got != 0 {
		t.Errorf("%d readings while the cursor moved, want none", got)
	}

	for range 5 {
		wait(sensorsDelay)
	}
	r.See("Sensors", "FAN3", "critical")
	if got := r.bmcs.reads[sensorsPart]; got != 1 {
		t.Errorf("%d readings, want 1", got)
	}
	r.Press("j").Miss("FAN3")
}

func TestTheNextStepOpensAFailedPart(t *testing.T) {
	for fault, want := range map[string][]string{
		"fan FAN3: critical":             {"[Sensors]", "FAN3"},
		"drive Bay 3: failure predicted": {"[Parts]", "ZR51K2QX"},
	} {
		w := ring(2, 2)
		w.put(w.fleet.Hosts[0].Name, func(f *bmcstate.Facts) { f.Health, f.Faults = bmcstate.Critical, []string{fault} })
		r := newRobot(t, w, 80, 21)
		if g, _ := r.Press("J").Last().(screen.Go); g.Open != "part" {
			t.Fatalf("%s: J asked for %+v, want the part", fault, g)
		}
		r.Run(r.screen.Do(keymap.ShowPart))
		r.See(want...)
	}
}
