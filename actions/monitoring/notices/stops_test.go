package notices

import (
	"strings"
	"testing"
	"time"

	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

func TestAContainerIsAProblemALineOrNothing(t *testing.T) {
	const refusal = "driver failed on endpoint db (1a2b): Bind for 0.0.0.0:80 failed: port is already allocated"
	now, f := time.Now(), &fleet.Fleet{Engines: []fleet.Engine{{Name: "e1"}}}
	for _, c := range []struct {
		docker.Container
		want string
	}{
		{docker.Container{State: docker.Exited, Policy: "unless-stopped", ExitCode: 137}, "e1/db stopped"},
		{docker.Container{State: docker.Paused, Policy: "no"}, "e1/db paused"},
		{docker.Container{State: docker.Exited, Policy: "always", ExitCode: 1}, "warning exited with code 1"},
		{docker.Container{State: docker.Created, Policy: "always", StartError: refusal}, "warning cannot start: Bind for 0.0.0.0:80 failed: port is already allocated"},
		{docker.Container{State: docker.Created, Policy: "no", StartError: refusal}, ""},
		{docker.Container{State: docker.Exited, Policy: "no"}, ""},
		{docker.Container{State: docker.Exited, Policy: "always", Labels: map[string]string{fleet.LabelService: "idle"}}, ""},
		{docker.Container{State: docker.Exited, Policy: "always", Labels: map[string]string{docker.LabelSandbox: "asleep"}}, ""},
	} {
		c.Engine, c.Name, c.ID, c.Known, c.Finished = "e1", "db", strings.Repeat("a", 64), true, now
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "docker/e1", At: now, Facts: &docker.Facts{Engine: "e1", Containers: []*docker.Container{&c.Container}}})

		var got []string
		for _, p := range containerrules.Problems(f, store.State(), now) {
			got = append(got, p.Severity.String(), p.Text)
		}
		for _, n := range DescribeStops(FindStops(new(containerrules.Memo), deployed.Picture{Fleet: f, State: store.State()}, now), nil) {
			got = append(got, n.Subject, n.Text)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s, %s, %v: got %q, want %q", c.State, c.Policy, c.Labels, got, c.want)
		}
	}
}

func TestALiveColourNeedsAReadyServer(t *testing.T) {
	up, down, off := traffic.Server{State: traffic.Up}, traffic.Server{State: traffic.Down}, traffic.Server{State: traffic.Off}
	for _, c := range []struct {
		servers         []traffic.Server
		problems, lines int
	}{
		{nil, 0, 0},
		{[]traffic.Server{{State: traffic.Unchecked}}, 0, 0},
		{[]traffic.Server{up, off}, 0, 1},
		{[]traffic.Server{down}, 1, 0},
		{[]traffic.Server{down, off}, 1, 0},
		{[]traffic.Server{{State: traffic.Up, Idle: true}}, 1, 0},
	} {
		s := deployed.Service{Live: fleet.Blue, Proxies: []deployed.ProxyState{{Name: "lb", View: &traffic.View{Live: fleet.Blue, Blue: traffic.Side{Servers: c.servers}}}}}
		s.Traffic = []fleet.Traffic{{Name: "lb"}}
		s.Blue.Engines = []deployed.EngineColour{{Known: true, Container: &docker.Container{State: docker.Running}}}

		problems, lines := servicerules.Problems([]deployed.Service{s}), findServersTakenOut(&s)
		if len(problems) != c.problems || len(lines) != c.lines || (c.problems > 0 && problems[0].Severity != problem.Critical) {
			t.Errorf("%v: got %+v and %+v, want %d critical problems and %d lines", c.servers, problems, lines, c.problems, c.lines)
		}
	}
}

func TestNobodyIsToldToDismissTheCauseOfAnOutage(t *testing.T) {
	proxy := DescribeStoppedContainer(&docker.Container{Engine: "e", ID: "p", Name: "traefik"}, "")
	mailer := DescribeStoppedContainer(&docker.Container{Engine: "e", ID: "m", Name: "mailer"}, "")
	site := problem.Problem{Severity: problem.Critical, Probe: &problem.Probe{}, Suspect: &problem.Problem{Subject: proxy.Target}}

	got := DropSuspects(DescribeStops([]Stop{proxy, mailer}, nil), []problem.Problem{site})
	if len(got) != 1 || got[0].Subject != "e/mailer" {
		t.Errorf("got %+v, want only the mailer", got)
	}
}
