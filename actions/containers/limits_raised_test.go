package containers

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/problem"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

func TestMoreMemoryEndsTheWarningOfAKill(t *testing.T) {
	at := func(minute int) time.Time { return time.Date(2026, 1, 1, 0, minute, 0, 0, time.UTC) }
	for name, c := range map[string]struct {
		api               string
		started, finished int
		memory            int64
		cure              string // "" if the warning is gone
	}{
		"a worker was killed":          {"1.43", 1, 2, 64, "container.restart"},
		"raised after it came back":    {"1.42", 1, 2, 64, ""},
		"an old engine keeps the mark": {"1.41", 3, 2, 64, ""},
		"a new engine sets it anew":    {"1.47", 3, 2, 64, "more memory"},
		"killed again":                 {"1.41", 5, 4, 64, "more memory"},
		"lowered again":                {"1.41", 1, 2, 32, "more memory"},
	} {
		now := &docker.Container{Engine: "e", ID: "1", Name: "app", State: docker.Running, Started: at(c.started), Finished: at(c.finished), MemLimit: c.memory, OOM: true}
		target := now.Target()
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "docker/e", At: at(9), Facts: &docker.Facts{API: c.api, Containers: []*docker.Container{now}}})

		raw, _ := json.Marshal(params{Targets: []seen{{Target: target, Started: at(1), Finished: at(2), MemLimit: 32}}})
		runs := []actions.RunRecord{{Kind: "container.limits", Status: actions.Succeeded, Params: raw}}
		left := AllowForRaisedLimits([]problem.Problem{{ID: "docker/oom/1", Subject: target, LacksMemory: true}}, runs, store.State())
		cure := ""
		for _, p := range left {
			if cure = "more memory"; !p.LacksMemory {
				cure = p.Advice.Action
			}
		}
		if cure != c.cure {
			t.Errorf("%s: the cure is %q, want %q", name, cure, c.cure)
		}
	}
}

func TestMoreMemoryEndsACrashLoop(t *testing.T) {
	now := time.Now()
	f := &fleet.Fleet{Engines: []fleet.Engine{{Name: "e"}}}
	listProblems := func(c docker.Container, runs ...actions.RunRecord) []problem.Problem {
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "docker/e", At: now, Facts: &docker.Facts{Engine: "e", API: "1.47", Containers: []*docker.Container{&c}}})
		return AllowForRaisedLimits(new(containerrules.Memo).Problems(f, store.State(), now), runs, store.State())
	}

	c := docker.Container{Engine: "e", ID: "1", Name: "app", Known: true, State: docker.Restarting, Restarts: 8, OOM: true, MemLimit: 32, Finished: now}
	if got := listProblems(c); len(got) != 1 || !got[0].LacksMemory || !strings.Contains(got[0].Text, "out of memory") {
		t.Fatalf("got %+v, want a crash loop for lack of memory", got)
	}

	raw, _ := json.Marshal(params{Targets: []seen{{Target: c.Target(), Finished: now.Add(-time.Minute), MemLimit: 32}}})
	raised := actions.RunRecord{Kind: "container.limits", Status: actions.Succeeded, Params: raw, Ended: now.Add(time.Second)}
	c.State, c.Started, c.OOM, c.MemLimit = docker.Running, now, false, 64
	if before, after := listProblems(c), listProblems(c, raised); len(before) != 1 || len(after) != 0 {
		t.Errorf("got %+v without the run and %+v with it, want the loop only without", before, after)
	}
}
