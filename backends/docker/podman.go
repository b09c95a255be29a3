package docker

import (
	"net/http"
	"strings"
	"sync/atomic"
)

// podmanDetector is the transport that notes the header with which Podman marks its responses.
type podmanDetector struct {
	http.RoundTripper
	isPodman *atomic.Bool
}

func (t podmanDetector) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.RoundTripper.RoundTrip(r)
	if err == nil && response.Header.Get("Libpod-Api-Version") != "" {
		t.isPodman.Store(true)
	}
	return response, err
}

// IsPodman reports whether the engine has answered as Podman.
func (e *Engine) IsPodman() bool { return e.isPodman.Load() }

// Unit returns the systemd unit that runs a container of Podman, or "". podman-compose names a unit in
// every container, though that unit rarely exists, and never supervises a single container.
func (c *Container) Unit() string {
	unit := c.Labels["PODMAN_SYSTEMD_UNIT"]
	if strings.HasPrefix(unit, "podman-compose@") {
		return ""
	}
	return unit
}
