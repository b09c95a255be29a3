package swift

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gophercloud/gophercloud/v2"
)

// lateContainer is a proxy that returns 404 for the first few writes of an object.
type lateContainer struct{ misses, writes int }

func (l *lateContainer) RoundTrip(r *http.Request) (*http.Response, error) {
	status := http.StatusCreated
	if strings.Contains(r.URL.Path, "/check-") {
		if l.writes++; l.writes <= l.misses {
			status = http.StatusNotFound
		}
	}
	return &http.Response{StatusCode: status, Header: http.Header{}, Body: http.NoBody, Request: r}, nil
}

// Swift can return 404 for a write to a container that was just created.
func TestWriteWaitsForItsContainer(t *testing.T) {
	t.Parallel()
	w := newWorld(t, small())
	for misses, works := range map[int]bool{3: true, 1 << 30: false} {
		synctest.Test(t, func(t *testing.T) {
			proxy := &lateContainer{misses: misses}
			c := &Cluster{spec: w.spec}
			c.api = newAPI(c)
			c.api.session.service = &gophercloud.ServiceClient{Endpoint: "http://proxy/v1/AUTH_a/",
				ProviderClient: &gophercloud.ProviderClient{HTTPClient: http.Client{Transport: proxy}}}
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			_, err := c.WriteTest(ctx, NewTestObject(""))
			switch {
			case works && (err != nil || proxy.writes != misses+1):
				t.Errorf("%d writes: %v", proxy.writes, err)
			case !works && (err == nil || !strings.Contains(err.Error(), "404") || ctx.Err() != nil):
				t.Errorf("a container that never shows up: %v", err)
			}
		})
	}
}
