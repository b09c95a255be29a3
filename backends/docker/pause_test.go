package docker

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
)

func TestAPauseOutlastsABusyFreezer(t *testing.T) {
	const busy = "OCI runtime pause failed: unable to freeze: unknown"
	for name, c := range map[string]struct {
		refusal      string
		refusals     int64
		wantRequests int64
		wantPaused   bool
	}{
		"busy twice":    {refusal: busy, refusals: 2, wantRequests: 3, wantPaused: true},
		"busy for good": {refusal: busy, refusals: 100, wantRequests: 5},
		"another error": {refusal: "cgroup is missing", refusals: 100, wantRequests: 1},
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int64
			f, e := startFake(t, "1.44", 1)
			f.odd = func(path string) http.HandlerFunc {
				if !strings.HasSuffix(path, "/pause") {
					return nil
				}
				return func(w http.ResponseWriter, _ *http.Request) {
					if requests.Add(1) <= c.refusals {
						w.WriteHeader(http.StatusInternalServerError)
						fmt.Fprintf(w, `{"message": %q}`, c.refusal)
					}
				}
			}

			err := e.Pause(t.Context(), fakeID(0))
			if (err == nil) != c.wantPaused || requests.Load() != c.wantRequests {
				t.Errorf("got %v after %d requests, want paused: %t after %d", err, requests.Load(), c.wantPaused, c.wantRequests)
			}
		})
	}
}
