package guards_test

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/reading/readingtest"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

func TestAHoldOnAServiceCoversItsContainers(t *testing.T) {
	s := readingtest.NewService("").Run("tokyo-1", fleet.Blue, docker.Healthy)
	s.Fleet.Services[0].Compose = fleet.Compose{File: "compose.yaml"}
	facts := s.Facts["tokyo-1"]
	for _, project := range []string{"web", "wiki"} {
		facts.Containers = append(facts.Containers, &docker.Container{Engine: "tokyo-1", ID: project, Name: project + "-db-1", Project: project, Service: "db"})
	}
	live, db, stranger := facts.Containers[0].Target(), facts.Containers[1].Target(), facts.Containers[2].Target()
	reboot := []actions.Step{{Effects: actions.TakesDown.On(s.Fleet.Hosts[0].Target())}}

	state := s.State("tokyo-1", "tokyo-2")
	env := &actions.Env{
		Now:    time.Now,
		Fleet:  s.Fleet,
		State:  func() *watch.State { return state },
		Ledger: noted{holds: []actions.Hold{{Target: s.Fleet.Services[0].Target()}}},
	}
	for name, c := range map[string]struct {
		plan   actions.Plan
		isHeld bool
	}{
		"its live container":   {actions.Plan{Targets: []fleet.Target{live}}, true},
		"its database":         {actions.Plan{Targets: []fleet.Target{db}}, true},
		"its host":             {actions.Plan{Steps: reboot}, true},
		"another's database":   {actions.Plan{Targets: []fleet.Target{stranger}}, false},
		"undoing a run":        {actions.Plan{Targets: []fleet.Target{db}, Undo: true}, false},
		"an update's rollback": {actions.Plan{Targets: []fleet.Target{db}, Kind: "container.rollback"}, false},
	} {
		var found []actions.Finding
		for _, g := range guards.Common() {
			found = append(found, g.Check(t.Context(), env, &c.plan).Findings...)
		}
		if got := actions.HasFinding(found, "hold/held"); got != c.isHeld {
			t.Errorf("%s: got held = %v, want %v: %+v", name, got, c.isHeld, found)
		}
	}
}
