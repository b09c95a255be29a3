package cloud

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"

	_ "ringside/backends/lab/labtest" // turns off the instance metadata service
)

// TestMain sends every request that would leave loopback to a proxy, which fails the tests.
func TestMain(m *testing.M) {
	var escaped atomic.Value
	trap := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		escaped.Store(r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	for name, value := range map[string]string{"HTTP_PROXY": trap.URL, "HTTPS_PROXY": trap.URL, "NO_PROXY": "", "no_proxy": ""} {
		os.Setenv(name, value)
	}
	code := m.Run()
	if host := escaped.Load(); host != nil {
		fmt.Println("FAIL: a test sent a request for", host)
		code = 1
	}
	os.Exit(code)
}
