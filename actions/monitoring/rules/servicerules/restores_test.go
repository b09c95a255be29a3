package servicerules_test

import (
	"cmp"
	"errors"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/planning/unreverted"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

func TestNoProblemRecommendsAStartOnHalfRestoredData(t *testing.T) {
	shop := deployed.Service{Service: fleet.Service{Name: "shop"}, History: record.History{Restore: record.Restore{Run: "r", Unfinished: true}}}
	for _, c := range []struct {
		runs        []actions.RunRecord
		id, command string
	}{
		{[]actions.RunRecord{{ID: "r", Alive: true}}, "service/restoring/shop", ""},
		{[]actions.RunRecord{{ID: "r"}}, "service/half-restored/shop", "runs rollback"},
		{nil, "service/half-restored/shop", ""}, // on a colleague's machine
	} {
		down := problem.Problem{Subject: shop.Target(), Advice: advice.Command("containers restart")}
		got := servicerules.AddRestores([]problem.Problem{down}, []deployed.Service{shop}, nil, c.runs, time.Now())

		if len(got) != 2 || string(got[1].ID) != c.id || cmp.Or(got[0].Advice, &advice.Advice{}).Command != c.command {
			t.Errorf("got %+v, want %s, and the advice %q", got, c.id, c.command)
		}
	}
}

func TestAnotherMachinesRestoreEndsAKilledOne(t *testing.T) {
	for latest, want := range map[string]int{"1": 1, "3": 0} {
		shop := deployed.Service{Service: fleet.Service{Name: "shop"}, History: record.History{Restore: record.Restore{Run: latest}}}
		load := actions.StepRecord{Status: actions.Running, Acted: true, Effects: actions.Changes.InManner(actions.ByOverwrite, fleet.Target{})}
		runs := []actions.RunRecord{{ID: "2", Kind: "service.restore", Status: actions.Running, Targets: []fleet.Target{shop.Target()}, Steps: []actions.StepRecord{load}}}

		if got := servicerules.AddRestores(unreverted.AbandonedRuns(runs), []deployed.Service{shop}, nil, runs, time.Now()); len(got) != want {
			t.Errorf("if the latest restore is run %s: got %+v, want %d problems", latest, got, want)
		}
	}
}

func TestASilentEngineDoesNotShowThatARestoreHasDied(t *testing.T) {
	shop := deployed.Service{Service: fleet.Service{Name: "shop", Engines: []string{"e"}}, History: record.History{Restore: record.Restore{Run: "r", Unfinished: true}}}
	then := time.Now().Add(-10 * time.Minute)
	facts := &docker.Facts{Records: []docker.Record{record.Claim{Run: "r", At: then}.Record()}}

	for want, latest := range map[string]fleet.Reading{
		"service/restoring/shop":     {Err: errors.New("no route to the host")},
		"service/half-restored/shop": {Facts: facts},
	} {
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: docker.SourceOf("e"), At: then, Facts: facts})
		latest.Source, latest.At = docker.SourceOf("e"), time.Now()
		store.Put(latest)

		if got := servicerules.AddRestores(nil, []deployed.Service{shop}, store.State(), nil, time.Now()); len(got) != 1 || string(got[0].ID) != want {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}
