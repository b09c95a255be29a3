package schedule

import (
	"os"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

func TestColleaguesSeeWhatAJobSkips(t *testing.T) {
	env := &actions.Env{StateDir: t.TempDir(), SharedDir: t.TempDir(), Now: time.Now}
	if err := os.Chmod(env.SharedDir, 0o777|os.ModeSticky); err != nil {
		t.Fatal(err)
	}

	db := fleet.Target{Kind: fleet.KindContainer, Scope: "e1", Name: "db"}
	add := func(problems []problem.Problem, skips []actions.Skip, _ *watch.State) []problem.Problem {
		for _, s := range skips {
			problems = append(problems, problem.Problem{ID: "docker/update-skipped/e1/db", Subject: s.Target, Why: s.Finding.Text})
		}
		return problems
	}
	look := func(stateDir, sharedDir string, timeline []problem.Problem) []problem.Problem {
		record := &Skipped{Dir: stateDir, SharedDir: sharedDir, Kind: db.Kind}
		return record.AddProblems(nil, add, nil, func() []problem.Problem { return timeline })
	}

	skip := actions.Skip{Target: db, Finding: actions.NewFinding("update/major", actions.Warn, "e1/db", "private words")}
	if err := remember(t.Context(), env, []fleet.Target{db}, []actions.Skip{skip}); err != nil {
		t.Fatal(err)
	}
	own := look(env.StateDir, env.SharedDir, nil)
	if got := look(t.TempDir(), env.SharedDir, nil); len(got) != 1 || strings.Contains(got[0].Why, "private") {
		t.Errorf("another account: got %+v, want the skip without its text", got)
	}
	if got := look(t.TempDir(), "", own); len(got) != 1 || len(own) != 1 {
		t.Errorf("got %+v, and on another bastion %+v, want the skip once in each", own, got)
	}

	if err := remember(t.Context(), env, []fleet.Target{db}, nil); err != nil {
		t.Fatal(err)
	}
	for _, stateDir := range []string{env.StateDir, t.TempDir()} {
		if got := look(stateDir, env.SharedDir, own); got != nil {
			t.Errorf("after a plan without the skip: got %+v, want nothing", got)
		}
	}
}
