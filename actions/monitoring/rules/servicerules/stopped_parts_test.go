package servicerules_test

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

func TestStoppedParts(t *testing.T) {
	now := time.Now()
	deployedAt := now.Add(-time.Hour)
	s := fleet.Service{Name: "web", Engines: []string{"a"}, Traffic: []fleet.Traffic{{Name: "proxy"}}, Roles: []fleet.Role{{Name: "db", Kind: fleet.LongLived}}}
	proxies := map[string]deployed.Reading[*traffic.Facts]{"proxy": {At: now, Facts: &traffic.Facts{View: &traffic.View{Live: fleet.Blue}}}}
	stopped := docker.Container{Engine: "a", ID: "d", Name: "shop-db-1", Project: "shop", Service: "db", State: docker.Exited, Started: deployedAt.Add(-time.Minute), Finished: now}
	restart := []actions.StepRecord{{Effects: actions.TakesDown.On(stopped.Target())}}

	for name, c := range map[string]struct {
		change     func(*docker.Container)
		unrecorded bool
		held       fleet.Target
		loud       bool
		run        actions.RunRecord
		claimed    time.Time
		want       string
	}{
		"stopped":                 {want: "its db on a has stopped"},
		"paused":                  {change: func(c *docker.Container) { c.State = docker.Paused }, want: "its db on a is paused"},
		"another project's":       {change: func(c *docker.Container) { c.Project = "blog" }, want: "its db on a has no container"},
		"running":                 {change: func(c *docker.Container) { c.State = docker.Running }},
		"held":                    {held: stopped.Target()},
		"under a loud hold":       {held: stopped.Target(), loud: true, want: "its db on a has stopped"},
		"of a frozen service":     {held: s.Target(), want: "its db on a has stopped"},
		"in a run":                {run: actions.RunRecord{Alive: true, Steps: restart}},
		"in a run elsewhere":      {claimed: now},
		"in a run that has died":  {run: actions.RunRecord{Steps: restart}, want: "its db on a has stopped"},
		"of an older record":      {unrecorded: true, want: "its db on a has stopped"},
		"a task in an old record": {unrecorded: true, change: func(c *docker.Container) { c.Finished = c.Started }},
	} {
		db := stopped
		if c.change != nil {
			c.change(&db)
		}
		release := record.Release{Run: "1", Colour: fleet.Blue, Origin: record.Origin{Project: "shop"}}
		if !c.unrecorded {
			release.Needs = []record.Need{{Engine: "a", Part: "db"}}
		}
		web := &docker.Container{State: docker.Running, Created: deployedAt, Labels: map[string]string{fleet.LabelService: "web", fleet.LabelColour: "blue", fleet.LabelRun: "1",
			docker.LabelRecord: record.History{Releases: []record.Release{release}}.Label()}}

		engines := map[string]deployed.Reading[record.Holdings]{"a": {At: now, Facts: record.Gather("web", []*docker.Container{web, &db}, nil)}}
		list := []deployed.Service{deployed.ServiceOf(s, engines, proxies)}
		list[0].FindStoppedParts(engines)
		claim := record.Claim{At: c.claimed, Accesses: []actions.Access{{Mode: actions.Stopping, Target: db.Target()}}}
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "docker/a", At: now, Facts: &docker.Facts{Records: []docker.Record{claim.Record()}}})
		deployed.ExcuseStoppedParts(&fleet.Fleet{}, store.State(), list, []actions.Hold{{Target: c.held, Loud: c.loud}}, []actions.RunRecord{c.run}, now)

		got := ""
		for _, p := range servicerules.Problems(list) {
			if p.Severity == problem.Critical {
				got += p.Text
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
