package traffic

import "bytes"

// scrapeSlack allows for requests that begin and end while Traefik writes its metrics.
const scrapeSlack = 100

// addWaiting adds a service's waiting requests to a side, if Traefik's metrics show them. It has no figure for
// them, but counts a request over TLS when that begins, and each request when it ends. A stream that its user
// breaks off never ends there, so the difference grows over time. No more are open than connections.
func addWaiting(side *Side, metrics []byte, service string) {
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

	waiting := max(0, begun-ended)
	side.Waiting += waiting
	side.Open = max(0, side.Open) + int(min(waiting, connections))
	side.StreamsWait = true
}
