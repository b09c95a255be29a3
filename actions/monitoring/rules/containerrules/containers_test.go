package containerrules_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/problem"
	"ringside/actions/reading/readingtest"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

func TestContainers(t *testing.T) {
	for name, c := range map[string]struct {
		c    docker.Container
		want string // "severity text", or "" for no problem
	}{
		"healthy":       {docker.Container{State: docker.Running, Health: docker.Healthy}, ""},
		"unhealthy":     {docker.Container{State: docker.Running, Health: docker.Unhealthy}, "critical unhealthy"},
		"stopped since": {docker.Container{State: docker.Exited, Health: docker.Unhealthy}, ""},
		"dead":          {docker.Container{State: docker.Dead}, "critical dead"},
		"loop":          {docker.Container{State: docker.Restarting, Restarts: 14, Known: true, ExitCode: 1}, "critical crash loop: 14 restarts, exit 1"},
		"one restart":   {docker.Container{State: docker.Restarting, Restarts: 1, Known: true, ExitCode: 2}, "warning restarting after exit 2"},
		"not inspected": {docker.Container{State: docker.Restarting}, "warning restarting after exit unknown"},
		"up again":      {docker.Container{State: docker.Running, Restarts: 5, Started: readingtest.Ago(2 * time.Minute), Known: true}, "warning restarted 5 times"},
		"loop, no code": {docker.Container{State: docker.Restarting, Restarts: 14, Known: true, Started: readingtest.Ago(time.Second)}, "critical crash loop: 14 restarts"},
		"loop, up":      {docker.Container{State: docker.Running, Restarts: 14, Started: readingtest.Ago(3 * time.Second)}, "critical crash loop: 14 restarts, up now"},
		"long up again": {docker.Container{State: docker.Running, Restarts: 5, Started: readingtest.Ago(time.Hour)}, ""},
		"oom":           {docker.Container{State: docker.Exited, OOM: true, ExitCode: 137, Finished: readingtest.Ago(time.Minute), MemLimit: 64 << 20}, "critical OOM-killed (limit now 64 MiB)"},
		"oom, up":       {docker.Container{State: docker.Running, OOM: true, Started: readingtest.Ago(time.Minute)}, "warning was OOM-killed; up again"},
		"oom long ago":  {docker.Container{State: docker.Running, OOM: true, Started: readingtest.Ago(48 * time.Hour)}, ""},
		"failed":        {docker.Container{State: docker.Exited, Known: true, ExitCode: 3, Policy: "on-failure:3", Finished: readingtest.Ago(time.Hour)}, "warning exited with code 3"},
		"failed job":    {docker.Container{State: docker.Exited, Known: true, ExitCode: 3, Policy: "no", Finished: readingtest.Ago(time.Hour)}, ""},
		"docker stop":   {docker.Container{State: docker.Exited, Known: true, ExitCode: 143, Policy: "always", Finished: readingtest.Ago(time.Hour)}, ""},
		"old news":      {docker.Container{State: docker.Exited, Known: true, ExitCode: 3, Policy: "always", Finished: readingtest.Ago(48 * time.Hour)}, ""},
		"paused":        {docker.Container{State: docker.Paused}, ""},
	} {
		c.c.ID, c.c.Name, c.c.Engine = "abc", "web", "tokyo-1"
		got := ""
		for _, p := range atNoon(readingtest.Engine(&docker.Facts{Containers: []*docker.Container{&c.c}})) {
			got += fmt.Sprint(p.Severity, " ", p.Text)
			if p.Why == "" || p.Do == "" || p.Subject.Key() != "container/abc" {
				t.Errorf("%s: incomplete: %+v", name, p)
			}
		}
		if (c.want == "") != (got == "") || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// atNoon calls Docker with the time set to noon.
func atNoon(f *fleet.Fleet, s *watch.State) []problem.Problem {
	return containerrules.Problems(f, s, readingtest.Noon)
}

func TestEngines(t *testing.T) {
	two := &docker.Facts{Containers: []*docker.Container{{State: docker.Running}, {State: docker.Running}}}
	for name, c := range map[string]struct {
		facts    *docker.Facts
		readings []fleet.Reading
		now      time.Time
		want     string
		since    time.Time
	}{
		"fine":        {two, nil, readingtest.Noon, "", time.Time{}},
		"never":       {nil, []fleet.Reading{{At: readingtest.Ago(time.Minute), Err: errors.New("refused")}}, readingtest.Noon, "critical no answer (refused)", readingtest.Ago(time.Minute)},
		"lost":        {two, []fleet.Reading{{At: readingtest.Noon.Add(time.Second), Err: errors.New("EOF")}}, readingtest.Noon.Add(time.Minute), "critical no answer; data for its 2 containers is stale (EOF)", readingtest.Noon.Add(time.Second)},
		"silent":      {two, nil, readingtest.Noon.Add(time.Minute), "warning no updates from the engine", readingtest.Noon},
		"plain":       {&docker.Facts{Insecure: "tcp without TLS"}, nil, readingtest.Noon, "warning connection is not verified (tcp without TLS)", time.Time{}},
		"just a beat": {two, nil, readingtest.Noon.Add(watch.StaleAfter), "", time.Time{}},
	} {
		f, s := readingtest.Engine(c.facts, c.readings...)
		got := ""
		for _, p := range containerrules.Problems(f, s, c.now) {
			got += fmt.Sprintf("%v %s (%s)", p.Severity, p.Text, p.Why)
			if !p.Since.Equal(c.since) {
				t.Errorf("%s: since %v, want %v", name, p.Since, c.since)
			}
		}
		if (c.want == "") != (got == "") || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestOnset(t *testing.T) {
	var o problem.Onset
	look := func(now time.Time, ids ...string) map[string]time.Time {
		var ps []problem.Problem
		for _, id := range ids {
			ps = append(ps, problem.Problem{ID: problem.ID(id), Subject: fleet.Target{Scope: "tokyo-1"}})
		}
		o.Fill(ps, map[string]bool{"tokyo-1": true}, now)
		got := map[string]time.Time{}
		for _, p := range ps {
			got[string(p.ID)] = p.Since
		}
		return got
	}
	if got := look(readingtest.Noon, "a"); !got["a"].IsZero() {
		t.Error("claims to know since when a problem lasts that was there at the first look")
	}
	look(readingtest.Noon.Add(time.Second), "a", "b")
	if got := look(readingtest.Noon.Add(time.Minute), "a", "b"); !got["a"].IsZero() || !got["b"].Equal(readingtest.Noon.Add(time.Second)) {
		t.Error(got)
	}
	look(readingtest.Noon.Add(2 * time.Minute))
	if got := look(readingtest.Noon.Add(3*time.Minute), "b"); !got["b"].Equal(readingtest.Noon.Add(3 * time.Minute)) {
		t.Error("a problem that came back kept its old start", got)
	}
}

func BenchmarkDocker10000(b *testing.B) {
	f := &docker.Facts{}
	for i := range 10_000 {
		c := &docker.Container{ID: fmt.Sprint(i), Name: fmt.Sprint("c", i), Engine: "tokyo-1", State: docker.Running, Known: true, Started: readingtest.Ago(time.Hour)}
		switch i % 100 {
		case 0:
			c.Health = docker.Unhealthy
		case 1:
			c.State, c.ExitCode, c.Policy, c.Finished = docker.Exited, 1, "always", readingtest.Ago(time.Minute)
		}
		f.Containers = append(f.Containers, c)
	}
	fl, s := readingtest.Engine(f)
	for b.Loop() {
		if n := len(containerrules.Problems(fl, s, readingtest.Noon)); n != 200 {
			b.Fatal(n)
		}
	}
}
