package endpoint

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"ringside/backends/fleet"
)

func TestASiteThatDiesBetweenProbesIsNoticed(t *testing.T) {
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) > 5 {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	defer server.Close()

	source := Sources([]Target{{Endpoint: fleet.Endpoint{Name: "shop", URL: server.URL, Environment: "production"}}})[0]
	source.soon = time.Millisecond
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	var got []Level
	source.Watch(ctx, func(r fleet.Reading) {
		if got = append(got, r.Facts.(*Report).Level()); len(got) == 2 {
			cancel()
		}
	})
	if want := []Level{Note, Critical}; !slices.Equal(got, want) {
		t.Errorf("got the readings %v, want %v", got, want)
	}
}

func TestWhichSitesGetAPulse(t *testing.T) {
	for _, c := range []struct {
		environment  string
		every        time.Duration
		status, want int
	}{{"production", 0, 200, 1}, {"production", 0, 401, 0}, {"production", 0, 403, 0}, {"production", time.Hour, 200, 0}, {"staging", 0, 200, 0}} {
		target := Target{Endpoint: fleet.Endpoint{Environment: c.environment, Every: c.every}}
		r := &Report{Addresses: []*Address{{Legs: [3]Leg{{State: Works, Status: c.status}, {State: Works, Status: c.status}}}}}
		if got := len(target.listPulses(r)); got != c.want {
			t.Errorf("%+v: got %d pulses", c, got)
		}
	}
}
