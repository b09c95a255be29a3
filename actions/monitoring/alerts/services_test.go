package alerts_test

import (
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/watcher"
	"ringside/actions/reading/deployed"
	"ringside/actions/store/ledger"
	"ringside/actions/store/timeline"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

func TestAServicesHistoryHasItsPages(t *testing.T) {
	s := newShop(t, 2)
	l, err := ledger.OpenTemporary(t.Context(), t.TempDir()+"/ledger.db")
	s.must(err)
	defer l.Close()
	s.watcher = watcher.New(l, l, watcher.Serve)
	s.set("status", 40*time.Second, "endpoint/api", "endpoint/www")

	answer, err := timeline.Read(t.Context(), l, timeline.Query{Subjects: []string{"service:api"}, Kind: timeline.Problem}, s.now)
	s.must(err)
	var got []string
	for _, e := range answer.Entries {
		got = append(got, e.Problem)
	}
	if want := []string{"endpoint/api/status"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAHeldPageIsNoFailureOfItsService(t *testing.T) {
	s := newShop(t, 2)
	s.set("status", time.Minute, "endpoint/api", "endpoint/www")
	m := s.snap.Moment()
	if got := s.planner.ListFailuresOf(m, "api"); len(got) != 1 || got[0] != "endpoint/api/status" {
		t.Errorf("got %q, want only its own page", got)
	}

	m.Holds = []actions.Hold{{Target: s.fleet.Services[0].Target()}}
	if got := s.planner.ListFailuresOf(m, "api"); got != nil {
		t.Errorf("on hold: got %q, want none", got)
	}
}

func TestAHeldServicesStoppedDatabaseAlertsIfOthersUseIt(t *testing.T) {
	shop := fleet.Service{Name: "shop", Engines: []string{"e"}, Compose: fleet.Compose{File: "compose.yaml"}}
	db := &docker.Container{Engine: "e", ID: "db", Name: "shop-db-1", Project: "shop", Service: "db", State: docker.Exited}
	for links, want := range map[string]int{db.Name: 1, "another": 0} {
		wiki := &docker.Container{Engine: "e", ID: "wiki", Name: "wiki", Links: []string{links}}
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: docker.SourceOf("e"), At: time.Now(), Facts: &docker.Facts{Containers: []*docker.Container{db, wiki}}})
		m := alerts.Moment{
			Fleet:    &fleet.Fleet{Services: []fleet.Service{shop}},
			State:    store.State(),
			Services: []deployed.Service{{Service: shop, Stopped: []deployed.StoppedPart{{Container: db}}}},
			Holds:    []actions.Hold{{Target: shop.Target()}},
		}

		m.Problems = alerts.FindStoppedSharedParts(m)
		if len(m.Problems) != want {
			t.Errorf("with a link to %s: got %+v, want %d problems", links, m.Problems, want)
		}
		isOnDatabase := func(q alerts.Quiet) bool { return q.Labels["subject"] == db.Target().String() }
		if got := slices.ContainsFunc(new(alerts.Planner).Silences(m), isOnDatabase); got != (want == 0) {
			t.Errorf("with a link to %s: got silenced = %v, want %v", links, got, want == 0)
		}
	}
}
