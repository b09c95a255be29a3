package traffic

import (
	"fmt"
	"testing"
)

// The series are those of Traefik 3.7.
func TestTraefikShowsWaitingRequests(t *testing.T) {
	t.Parallel()
	type reading struct{ begun, ended, connections, waiting, open int }
	for name, readings := range map[string][]reading{
		"pages hang, and are given up": {{5, 5, 1, 0, 0}, {9, 5, 4, 4, 4}, {9, 9, 0, 0, 0}},
		"downloads were broken off":    {{900, 500, 8, 400, 8}, {903, 500, 8, 403, 8}},
		"no request yet":               {{0, 0, 0, 0, 0}},
		"no TLS":                       {{0, 7, 3, 0, -1}},
		"mostly no TLS":                {{50, 700, 3, 0, -1}},
	} {
		for i, r := range readings {
			metrics := fmt.Appendf(nil, `traefik_open_connections{entrypoint="traefik",protocol="TCP"} 1
traefik_open_connections{entrypoint="websecure",protocol="TCP"} %d
traefik_service_requests_tls_total{service="web@file",tls_cipher="TLS_AES_128_GCM_SHA256",tls_version="1.3"} %d
traefik_service_requests_tls_total{service="other@file",tls_cipher="TLS_AES_128_GCM_SHA256",tls_version="1.3"} 77
traefik_service_requests_total{code="499",method="GET",protocol="http",service="web@file"} %d
`, r.connections, r.begun, r.ended)

			side := nothing("web")
			addWaiting(&side, metrics, "web@file")
			if side.Open != r.open || side.Waiting != int64(r.waiting) {
				t.Errorf("%s, reading %d: %d open and %d waiting, want %d and %d", name, i, side.Open, side.Waiting, r.open, r.waiting)
			}
		}
	}
}
