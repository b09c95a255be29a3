package services

import (
	"slices"
	"testing"

	"ringside/backends/fleet"
	"ringside/views/screen"
)

func TestOneKeyDeploysAListedReleaseAgain(t *testing.T) {
	r := newRobot(t, newWorld(), 80, 21)
	r.screen.Show("service//web")
	r.Press("v").Looks("releases")

	r.Press("G")
	oldest, _ := r.screen.releases.Current()
	for key, swap := range map[string]string{"d": "", "D": "true"} {
		act, _ := r.Press(key).Last().(screen.Act)
		if act.Action != "service.deploy" || act.Args["image"] != oldest.Version || act.Args["swap"] != swap {
			t.Errorf("%s asked for %+v, want a deploy of %s with swap=%q", key, act, oldest.Version, swap)
		}
	}
	r.Press("esc").Miss("OUTCOME")
}

func TestARestartTakesOnlyTheLiveRelease(t *testing.T) {
	r := newRobot(t, newWorld(), 80, 21)
	r.screen.Show("service//web")
	request, _ := r.Press("T").Last().(screen.Request)
	act, _ := request.Plan.(screen.Act)

	var want []fleet.Target
	for _, c := range r.screen.current().svc.LiveContainers("") {
		want = append(want, c.Target())
	}
	want = append(want, r.screen.current().target())
	if act.Action != "container.restart" || len(want) < 2 || !slices.Equal(act.Targets, want) {
		t.Errorf("got %+v, want a restart of %v", act, want)
	}
}
