package alertmanager

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"ringside/backends/fleet"
)

func TestAlertsAndSilencesHoldByTheClockOfAlertmanager(t *testing.T) {
	for _, lead := range []time.Duration{-time.Hour, 0, time.Hour} {
		var alerts []Alert
		var silence Silence
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Date", time.Now().Add(lead).UTC().Format(http.TimeFormat))
			var into any = &silence
			if r.URL.Path == "/api/v2/alerts" {
				into = &alerts
			}
			if err := json.NewDecoder(r.Body).Decode(into); err != nil {
				t.Error(err)
			}
		}))
		defer server.Close()

		c := &Client{Spec: fleet.Alertmanager{URLs: []string{server.URL}}, http: server.Client()}
		began, over, later := time.Now().Add(-time.Hour), time.Now().Add(-time.Minute), time.Now().Add(5*time.Minute)
		if err := c.Post(t.Context(), []Alert{{StartsAt: began, EndsAt: later}, {StartsAt: began, EndsAt: over}}); err != nil {
			t.Fatal(err)
		}
		if err := (Silencer{c, server.URL}).Put(t.Context(), Silence{StartsAt: over, EndsAt: later}); err != nil {
			t.Fatal(err)
		}

		for _, now := range []time.Time{time.Now(), time.Now().Add(lead)} {
			if !alerts[0].EndsAt.After(now) || alerts[1].EndsAt.After(now) {
				t.Errorf("%v ahead, at %v: got %+v, want one alert that fires and one that has ended", lead, now, alerts)
			}
			if silence.StartsAt.After(now) || !silence.EndsAt.After(now) {
				t.Errorf("%v ahead, at %v: got %+v, want an active silence", lead, now, silence)
			}
		}
	}
}
