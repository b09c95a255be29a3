//go:build linux

package stored

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
)

type alert struct {
	Labels           map[string]string
	StartsAt, EndsAt time.Time
}

// serveUntilAlert runs "ringside serve", and returns its first alert about the engine gone.
func (w *world) serveUntilAlert(binary string) alert {
	var first atomic.Pointer[alert]
	alertmanager := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		var alerts []alert
		_ = json.NewDecoder(r.Body).Decode(&alerts) // a request for silences has none
		for _, a := range alerts {
			if a.Labels["subject"] == "gone" {
				first.CompareAndSwap(nil, &a)
			}
		}
		io.WriteString(out, "[]")
	}))
	defer alertmanager.Close()
	fleet.Alertmanagers.Set(w.fleet, fleet.Alertmanager{Name: "lab", URLs: []string{alertmanager.URL}})
	w.configure()

	serve := w.command(binary, "serve --listen 127.0.0.1:0")
	w.must(serve.Start())
	defer serve.Wait()
	defer serve.Process.Kill()

	sshtest.Until(w.t, "an alert", func() bool { return first.Load() != nil })
	return *first.Load()
}

func raiseAlert(w *world) { w.serveUntilAlert(*binary) }

// keepsAlert checks that an upgrade neither resolves an alert nor raises it anew.
func keepsAlert(w *world) {
	upgrade := time.Now()
	if a := w.serveUntilAlert(""); !a.StartsAt.Before(upgrade) || a.EndsAt.Before(time.Now()) {
		w.t.Errorf("got %+v, want an alert that began before %s and still fires", a, upgrade)
	}
}
