//go:build linux

package stored

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"strings"
	"sync"

	"ringside/backends/lab"
)

// webhook stands in for a receiver.
type webhook struct {
	mu     sync.Mutex
	isDown bool
	events map[string]string // the first that it has accepted, by subject
}

func (h *webhook) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	h.mu.Lock()
	defer h.mu.Unlock()

	var message struct {
		Problems []struct{ Subject, Event string }
	}
	if h.isDown || json.NewDecoder(r.Body).Decode(&message) != nil {
		out.WriteHeader(http.StatusServiceUnavailable)
		return
	}

	for _, p := range message.Problems {
		if h.events[p.Subject] == "" {
			h.events[p.Subject] = p.Event
		}
	}
}

func (h *webhook) goDown() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isDown = true
}

func (h *webhook) read() map[string]string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.events)
}

// emptyEngines has e and f, which are in production.
func emptyEngines(w *world) {
	w.start(lab.Options{Engines: []lab.EngineOptions{{Name: "e", Environment: "production"}, {Name: "f", Environment: "production"}}})
	w.names["messages"] = "messages/" + shortSum(w.path("ringside.yaml"))
}

// addWebhook configures the receiver hook.
func (w *world) addWebhook() *webhook {
	hook := &webhook{events: map[string]string{}}
	server := httptest.NewServer(hook)
	w.t.Cleanup(server.Close)
	w.more = "notify: [{name: hook, type: webhook, url: '" + server.URL + "'}]\n"
	return hook
}

// leaveUnsentMessage lets the release announce the death of e/cart, but not that of f/queue.
func leaveUnsentMessage(w *world) {
	hook := w.addWebhook()
	outboxHas := func(text string) func(posts) bool {
		return func(posts) bool {
			outbox, _ := os.ReadFile(path.Join(w.stateDir(), w.names["messages"], "to-hook.json")) // it may not exist yet
			return strings.Contains(string(outbox), text)
		}
	}

	w.addDeadContainer("e", "cart")
	w.serveUntil(*binary, "an announced problem", outboxHas(`"announced":`))

	hook.goDown()
	w.addDeadContainer("f", "queue")
	w.serveUntil(*binary, "an unsent message", outboxHas(`"unsent":"opened"`))

	// The next lab has neither.
	delete(w.names, "container cart")
	delete(w.names, "container queue")
}

// sendsUnsentMessage checks that the receiver hears of f/queue, and hears only the end of e/cart. This
// lab has neither problem, so both come from the outbox.
func sendsUnsentMessage(w *world) {
	hook := w.addWebhook()
	w.serveUntil("", "messages about e/cart and f/queue", func(posts) bool {
		events := hook.read()
		return events["e/cart"] != "" && events["f/queue"] != ""
	})

	got := hook.read()
	isQueueNews := got["f/queue"] == "opened" || got["f/queue"] == "missed" // before or after serve has seen its end
	if got["e/cart"] != "resolved" || !isQueueNews {
		w.t.Errorf("got the events %v, want resolved for e/cart, and opened or missed for f/queue", got)
	}
}
