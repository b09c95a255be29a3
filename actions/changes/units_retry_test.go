package changes

import (
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

func TestARetrySparesWhatHasRestarted(t *testing.T) {
	upFor := func(name string, age time.Duration) survey.Unit {
		return survey.Unit{Name: name, State: survey.Running, PID: 7, Started: time.Now().Add(-age), Age: age}
	}
	units := []fleet.Unit{{Name: "restarted"}, {Name: "failed"}, {Name: "unreached"}}
	states := []survey.Unit{upFor("restarted", 50*time.Second), {Name: "failed", State: survey.Stopped}, upFor("unreached", time.Hour)}

	got := attempts{hasFailed: true, age: time.Minute}.pickRemaining(restart, units, states)
	if len(got) != 2 || got[0].Name != "failed" || got[1].Name != "unreached" {
		t.Errorf("a retry restarts %+v, want the failed and the unreached unit", got)
	}
	if got := (attempts{age: time.Minute}).pickRemaining(restart, units, states); len(got) != len(units) {
		t.Errorf("the first attempt restarts %+v, want all", got)
	}
}
