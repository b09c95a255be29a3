package services

import (
	"testing"
	"time"

	"ringside/actions/reading/deployed"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

func TestTestRequestsAreNoFailuresOfUsers(t *testing.T) {
	for idle, want := range map[fleet.Colour]int{fleet.Green: 0, "": 2} {
		sample := traffic.Sample{At: time.Unix(100, 0), Over: time.Second, Idle: idle}
		sample.Blue = traffic.Rate{Known: true, Requests: 5}
		sample.Green = traffic.Rate{Known: true, Requests: 2, Errors: 2}

		var p paper
		p.take([]deployed.ProxyState{{Rates: &traffic.Facts{Samples: []traffic.Sample{sample}}}})
		if _, failed := p.since(time.Time{}); failed != want {
			t.Errorf("with %q idle: got %d failed requests, want %d", idle, failed, want)
		}
	}
}
