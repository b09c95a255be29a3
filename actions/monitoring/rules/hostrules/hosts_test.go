package hostrules_test

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/readingtest"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// Package problem cannot import the survey, so nothing else keeps their words the same.
func TestFindingsHaveTheSymptomsThatOtherRulesLookFor(t *testing.T) {
	for kind, want := range map[string]problem.Symptom{
		survey.KindSSH:     problem.HostSilent,
		survey.KindUnit:    problem.HostUnit,
		survey.KindDisk:    problem.HostDisk,
		survey.KindMarker:  problem.HostMarker,
		survey.KindMemory:  problem.HostMemory,
		survey.KindDropped: problem.ServerDropped,
		survey.KindKernel:  problem.RebootDue,
	} {
		if id := hostrules.ProblemOf(&hostrules.Report{}, survey.Finding{Kind: kind}).ID; !id.Has(want) {
			t.Errorf("a finding of the kind %s has the ID %s, want the symptom %s", kind, id, want)
		}
	}
}

// findProblems describes the problems of web1, web2 and so on, which have the given facts.
func findProblems(engine *docker.Facts, quiet map[string]string, hosts ...survey.Carried) string {
	f, store := &fleet.Fleet{}, watch.NewStore()
	for i, carried := range hosts {
		h := fleet.Host{Name: fmt.Sprint("web", i+1), SSH: &fleet.SSH{Address: fmt.Sprint("192.0.2.", i+1)}}
		f.Hosts = append(f.Hosts, h)
		store.Put(fleet.Reading{Source: survey.SourceOf(h.Name), At: readingtest.Noon, Facts: &survey.Facts{Carried: carried}})
	}
	if engine != nil {
		store.Put(fleet.Reading{Source: docker.SourceOf(engine.Engine), At: readingtest.Noon, Facts: engine})
	}

	w := deployed.Picture{Fleet: f, State: store.State()}
	reports := hostrules.Reports(survey.NewSource(f, ssh.NewPool(f.Hosts, "")).Hosts, w.State, quiet, readingtest.Noon)
	return readingtest.Describe(slices.Concat(hostrules.Problems(reports, quiet), hostrules.DroppedServers(w, reports, quiet), hostrules.OwnClockProblems(f, w.State)))
}

func TestClocksKillsAndDroppedServers(t *testing.T) {
	machine, _ := os.Hostname()
	ahead := func(d time.Duration) survey.Carried {
		return survey.Carried{Clock: survey.Clock{Known: true, Ahead: d, IsOff: d != 0}}
	}
	killed := func(process, container string) survey.Carried {
		return survey.Carried{Kills: survey.Kills{Recent: []survey.Kill{{Process: process, Container: container}}}}
	}
	engine := &docker.Facts{Engine: "web1", Containers: []*docker.Container{
		{ID: "dead", State: docker.Exited, OOM: true, Finished: readingtest.Noon},
		{ID: "back", State: docker.Running, Restarts: 1},
	}}
	balancer := survey.Carried{Pools: []survey.PoolServer{{Pool: "app", Name: "c", Address: "192.0.2.3", IsDropped: true}}}
	var well survey.Carried

	for name, c := range map[string]struct{ got, want string }{
		"one clock":                 {findProblems(nil, nil, ahead(0), ahead(-10*time.Minute)), "warning web2: its clock and this machine's differ by 10 min"},
		"the only clock":            {findProblems(nil, nil, ahead(time.Hour)), "warning web1: its clock and this machine's differ by 1 h"},
		"all clocks":                {findProblems(nil, nil, ahead(time.Hour), ahead(time.Hour)), "warning " + machine + ": this machine's clock is 1 h behind"},
		"a daemon":                  {findProblems(engine, nil, killed("java", "")), "warning web1: out of memory: the kernel killed java"},
		"a container that says so":  {findProblems(engine, nil, killed("node", "dead")), ""},
		"likewise, without the log": {findProblems(engine, nil, killed("", "")), ""},
		"a container that is back":  {findProblems(engine, nil, killed("node", "back")), "warning web1: out of memory: the kernel killed node"},
		"two balancers":             {findProblems(nil, nil, balancer, balancer, well), "warning web3: HAProxy on web1 has marked app/c down"},
		"an unknown server":         {findProblems(nil, nil, balancer), "warning web1: HAProxy on web1 has marked app/c down"},
		"a daemon on hold":          {findProblems(nil, map[string]string{"web3/app": "work"}, balancer, well, well), ""},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %q, want %q", name, c.got, c.want)
		}
	}
}
