package unreverted

import (
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

func TestTheWorldDecidesWhetherADrainCounts(t *testing.T) {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "h"}}, Engines: []fleet.Engine{{Name: "e", Host: "h"}}}
	for name, c := range map[string]struct {
		left   actions.Left
		server traffic.State // "" if the proxy does not answer
		want   bool
	}{
		"still out":                     {actions.Left{Drained: true}, traffic.Off, true},
		"put back by hand":              {actions.Left{Drained: true}, traffic.Unchecked, false},
		"unread":                        {actions.Left{Drained: true}, "", true},
		"by a command":                  {actions.Left{Depooled: true}, traffic.Unchecked, true},
		"an earlier release, still out": {actions.Left{Drained: true, NeedsProof: true}, traffic.Off, true},
		"an earlier release, unread":    {actions.Left{Drained: true, NeedsProof: true}, "", false},
		"an earlier release's command":  {actions.Left{Depooled: true, NeedsProof: true}, "", false},
	} {
		s := deployed.Service{Service: fleet.Service{Engines: []string{"e"}}, Live: fleet.Blue, Proxies: make([]deployed.ProxyState, 1)}
		if c.server != "" {
			s.Proxies[0].View = &traffic.View{Blue: traffic.Side{Servers: []traffic.Server{{State: c.server}}}}
		}

		c.left.Target = f.Hosts[0].Target()
		if got := StillLeft(deployed.Picture{Fleet: f, Services: []deployed.Service{s}}, c.left).IsOutOfPool(); got != c.want {
			t.Errorf("%s: it counts: %t, want %t", name, got, c.want)
		}
	}
}

func TestHAProxyDecidesWhetherAColleaguesDrainCounts(t *testing.T) {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "web", SSH: &fleet.SSH{Address: "192.0.2.1"}}, {Name: "lb", Drain: true}}}
	left := actions.Left{Run: &actions.RunRecord{IsPoolChange: true}, Target: f.Hosts[0].Target(), Drained: true}

	for status, want := range map[string]bool{"UP": false, "DRAIN": true, "MAINT": true, "DOWN": true} {
		var facts survey.Facts
		facts.Pools = survey.ParsePools("# pxname,svname,status,addr\nshop,web," + status + ",192.0.2.1:80")
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: survey.SourceOf("lb"), At: time.Now(), Facts: &facts})

		if got := StillLeft(deployed.Picture{Fleet: f, State: store.State()}, left).Drained; got != want {
			t.Errorf("%s: it counts: %t, want %t", status, got, want)
		}
	}
}

func TestAReadingFromBeforeAColleaguesDrainDoesNotEndIt(t *testing.T) {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "web", SSH: &fleet.SSH{Address: "192.0.2.1"}}, {Name: "lb", Drain: true}}}
	drained := time.Now()
	left := actions.Left{Run: &actions.RunRecord{IsPoolChange: true, Created: drained}, Target: f.Hosts[0].Target(), Drained: true}

	var facts survey.Facts
	facts.Pools = survey.ParsePools("# pxname,svname,status,addr\nshop,web,UP,192.0.2.1:80")
	store := watch.NewStore()
	store.Put(fleet.Reading{Source: survey.SourceOf("lb"), At: drained.Add(-time.Second), Facts: &facts})

	if !StillLeft(deployed.Picture{Fleet: f, State: store.State()}, left).Drained {
		t.Error("the host counts as back in its pool")
	}
}

func TestAFailedRestartIsAProblemUntilItsContainerRuns(t *testing.T) {
	ended := time.Now().Add(-time.Hour)
	web := fleet.Target{Kind: fleet.KindContainer, Scope: "e", Name: "web", Environment: "production"}
	run := actions.RunRecord{ID: "r", Kind: "container.restart", Title: "restart", Status: actions.Failed, Created: ended, Ended: ended, Steps: []actions.StepRecord{
		{Target: web, Status: actions.Failed, Acted: true, Effects: actions.TakesDown.InManner(actions.ByRestart, web)},
	}}

	for name, c := range map[string]struct {
		container docker.Container
		want      string
	}{
		"still stopped":       {docker.Container{Name: "web", Known: true, State: docker.Exited, Finished: ended}, "critical failed run left e/web down: restart"},
		"running":             {docker.Container{Name: "web", Known: true, State: docker.Running}, ""},
		"stopped again later": {docker.Container{Name: "web", Known: true, State: docker.Exited, Finished: time.Now()}, ""},
		"stopped long before": {docker.Container{Name: "web", Known: true, State: docker.Exited, Finished: ended.Add(-time.Hour)}, ""},
		"removed":             {docker.Container{Name: "other"}, ""},
	} {
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "docker/e", At: time.Now(), Facts: &docker.Facts{Containers: []*docker.Container{&c.container}}})

		var got string
		for _, p := range Rate(deployed.Picture{Fleet: &fleet.Fleet{}, State: store.State()}, AbandonedRuns([]actions.RunRecord{run}), nil) {
			got += p.Severity.String() + " " + p.Text
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestALaterRunMendsAPageOnlyIfItHasAskedIt(t *testing.T) {
	shop := fleet.Target{Kind: fleet.KindService, Name: "shop", Environment: "production"}
	runWith := func(status actions.Status, notes actions.Notes) actions.RunRecord {
		step := actions.StepRecord{Target: shop, Status: actions.Succeeded, Acted: true, Notes: notes}
		return actions.RunRecord{ID: string(status), Kind: "service.restore", Status: status, Ended: time.Now(), Targets: []fleet.Target{shop}, Steps: []actions.StepRecord{step}}
	}
	paused := runWith(actions.Interrupted, actions.Notes{actions.NotePaused: {"500"}, actions.NoteLost: {"page / of shop"}})
	paused.MarkIfLasting()

	for want, later := range map[problem.Severity][]actions.RunRecord{
		problem.Critical: nil,
		problem.Warning:  {runWith(actions.Succeeded, nil)},
		0:                {runWith(actions.Succeeded, actions.Notes{actions.NoteAsked: {"/ of shop"}})},
	} {
		problems := Rate(deployed.Picture{Fleet: &fleet.Fleet{}}, AbandonedRuns(append(later, paused)), nil)
		if got := rateProblemsOf(RunTarget(paused), problems); got != want {
			t.Errorf("after %+v: got %q, want %q", later, got, want)
		}
	}

	paused.Back = true
	paused.Status = actions.Failed
	if got := Rate(deployed.Picture{Fleet: &fleet.Fleet{}}, AbandonedRuns([]actions.RunRecord{paused}), nil); len(got) != 1 {
		t.Errorf("after a rollback that was refused: got %+v, want one problem", got)
	}
}

func TestAbandonedRuns(t *testing.T) {
	killed := actions.RunRecord{ID: "1", Kind: "power.restart", Status: actions.Running, Targets: []fleet.Target{{Name: "h1"}}, Steps: []actions.StepRecord{{Acted: true, Status: actions.Succeeded}}}
	alive, repeated := killed, killed
	alive.Alive, repeated.Status = true, actions.Succeeded

	if got := AbandonedRuns([]actions.RunRecord{alive, killed}); len(got) != 1 || got[0].Advice.Command != "runs resume" {
		t.Errorf("got %+v, want one problem that advises a resume", got)
	}
	if got := AbandonedRuns([]actions.RunRecord{repeated, killed}); got != nil {
		t.Errorf("after the work was done again: got %+v, want no problem", got)
	}

	killed.Kind, killed.Title = "rings.add", "add n5"
	repeated.Kind, repeated.Title = "rings.add", "add n6"
	if got := AbandonedRuns([]actions.RunRecord{repeated, killed}); len(got) != 1 {
		t.Errorf("after another node was added to the cluster: got %+v, want one problem", got)
	}
}

func TestAnotherMachinesBuildIsNotOfferedForResume(t *testing.T) {
	for elsewhere, want := range map[string]string{"": "runs resume", "ci on runner": "runs dismiss"} {
		run := actions.RunRecord{ID: "1", Elsewhere: elsewhere, Steps: []actions.StepRecord{{Target: fleet.Target{Kind: fleet.KindBuild}}}}
		if got := abandonedProblem(run).Do; !strings.Contains(got, want) {
			t.Errorf("files at %q: got %q, want %q in it", elsewhere, got, want)
		}
	}
}
