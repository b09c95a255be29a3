package docker

import (
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"ringside/backends/fleet/hush"
)

// When a container fails to start, the engine includes its command in the error.
func TestSecretsInEngineErrors(t *testing.T) {
	f, e := startFake(t, "1.51", 1)
	var message atomic.Value
	f.odd = func(path string) http.HandlerFunc {
		if !strings.HasSuffix(path, "/restart") {
			return nil
		}
		return func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(http.StatusInternalServerError)
			json.NewEncoder(w).Encode(map[string]any{"message": message.Load()})
		}
	}
	for _, said := range []string{
		`OCI runtime create failed: exec: "/app --password S3 --port 80": stat /app: no such file`,
		`exec [/app --password S3 -e DB_PASSWORD=S3]: failed`,
		`exec: "sh -c 'redis-cli -a S3 ping'": not found`,
		`cannot reach https://u:S3@splunk.example/`,
	} {
		message.Store(said)
		err := e.Restart(t.Context(), fakeID(0), nil)
		if err == nil || strings.Contains(err.Error(), "S3") || !strings.Contains(err.Error(), hush.Masked) {
			t.Errorf("%s\nis shown as %v", said, err)
		}
	}
}
