package traffic

import (
	"bytes"
	"sync"
	"time"
)

// Traefik has no figure for the requests that wait for a service. But it counts a request over TLS when that
// begins, and each request when it ends. A download that its user breaks off never ends there, so the difference
// grows over time. The open connections are its upper bound.

// waitingRequests follows that difference, by service.
type waitingRequests struct {
	mu       sync.Mutex
	services map[string]waitingReading
}

type waitingReading struct {
	at       time.Time
	unended  int64
	requests int64
}

// scrapeSlack allows for requests that begin and end while Traefik writes its metrics.
const scrapeSlack = 100

// addTo adds a service's waiting requests to a side, if the metrics show them. They do not without TLS.
func (w *waitingRequests) addTo(side *Side, metrics []byte, service string, at time.Time) {
	responses := serviceResponses(metrics, service)
	ended := responses.all + responses.abandoned
	var begun, connections int64
	for _, n := range serviceSeries(metrics, "traefik_service_requests_tls_total", service) {
		begun += n
	}
	hasConnections := false
	for line, n := range series(metrics, "traefik_open_connections") {
		hasConnections = true
		if isForAPI := bytes.Contains(line, []byte(`entrypoint="traefik"`)); !isForAPI {
			connections += n
		}
	}
	isPlain := ended > 0 && (begun == 0 || ended > begun+scrapeSlack)
	if isPlain || !hasConnections {
		return
	}

	requests := w.update(service, at, begun-ended, connections)
	side.Waiting += requests
	side.Open = max(0, side.Open) + int(requests)
}

func (w *waitingRequests) update(service string, at time.Time, unended, connections int64) (requests int64) {
	w.mu.Lock()
	defer w.mu.Unlock()

	last := w.services[service]
	if at.Before(last.at) { // a later reading has overtaken this one
		return last.requests
	}
	requests = min(connections, max(0, last.requests+unended-last.unended))
	if w.services == nil {
		w.services = map[string]waitingReading{}
	}
	w.services[service] = waitingReading{at, unended, requests}
	return requests
}
