package gate

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// A request that the proxy never passed on counts neither for nor against a release.
func TestUntriedRequests(t *testing.T) {
	for every, passes := range map[int]bool{2: true, 1: false} {
		synctest.Test(t, func(t *testing.T) {
			g := Gate{Service: fleet.Service{Gate: fleet.Gate{Status: 200, Within: time.Minute}}}
			asked, answered := 0, 0
			_, err := g.sendSample(t.Context(), asker{ask: func(context.Context) (sitecheck.Response, error) {
				if asked++; asked%every == 0 {
					return sitecheck.Response{Status: 502, Untried: true}, nil
				}
				answered++
				return sitecheck.Response{Status: 200}, nil
			}}, func() {})
			if passes != (err == nil) || passes && answered != g.sampleSize() {
				t.Errorf("one in %d untried: %d answered, %v", every, answered, err)
			}
		})
	}
}
