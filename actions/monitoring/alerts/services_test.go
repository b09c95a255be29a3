package alerts_test

import (
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/watcher"
	"ringside/actions/store/ledger"
	"ringside/actions/store/timeline"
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
