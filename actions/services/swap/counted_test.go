package swap_test

import (
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
)

// Errors counted for a colour before its current release, such as failed test requests, do
// not raise the next release's error budget.
//
// Promise (gate): Errors of earlier releases and of previews never make a bad release look acceptable.
func TestOldErrorsExcuseNothing(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	l, r := newLab(t, shape{verify: patience, releases: map[string]lab.Release{"team/web:3": {Errors: 30}}})
	var wg sync.WaitGroup
	for range 50 { // green is empty, so the proxy returns 503 and counts the error
		wg.Go(func() {
			for range 60 {
				req, _ := http.NewRequestWithContext(t.Context(), "GET", l.Proxies("web")[0].URL(), nil)
				req.Host = "web.example"
				req.Header.Set("X-Ops-Preview", "green")
				res, err := http.DefaultClient.Do(req)
				if err != nil {
					t.Error(err)
					return
				}
				res.Body.Close()
			}
		})
	}
	wg.Wait()
	r.s.Verify, r.fleet.Services[0].Verify = time.Millisecond, time.Millisecond
	r.done(t, "service.deploy", actions.Args{"image": "2", "swap": "true"})
	r.fleet.Services[0].Verify = patience
	stop := r.load(t)
	rec := r.act(t, "service.deploy", actions.Args{"image": "3", "swap": "true"})
	stop()
	if out := steps(rec); rec.Status != actions.Failed || !strings.Contains(out, "% errors (") || on(l) != "green" {
		t.Errorf("%s, users are on %s\n%s", rec.Status, on(l), out)
	}
}
