// Package amtest starts a real Alertmanager and a real Prometheus for a test.
package amtest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"ringside/backends/lab/ports"
)

// Server is a running program.
type Server struct {
	URL  string
	Dead string // a URL at which nothing listens
	t    testing.TB
}

// Need returns the path of one of Debian's programs, or skips the test.
func Need(t testing.TB, program string) string {
	path, err := exec.LookPath(program)
	if err != nil && os.Getenv("RINGSIDE_REQUIRE_PROMETHEUS") == "1" {
		t.Fatal(err)
	} else if err != nil {
		t.Skip("needs the packages prometheus, prometheus-alertmanager and prometheus-node-exporter")
	}
	return path
}

// Address returns a loopback address that is the test's own.
func Address(t testing.TB) string {
	var set ports.Set
	t.Cleanup(set.Close)
	port, err := set.Free()
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint("127.0.0.1:", port)
}

// Start starts an Alertmanager that notifies nobody.
func Start(t testing.TB) *Server {
	return StartWith(t, "route: {receiver: none}\nreceivers: [{name: none}]\n")
}

// StartWith starts an Alertmanager with a configuration, whose receivers must be the test's own.
func StartWith(t testing.TB, config string) *Server {
	return start(t, "prometheus-alertmanager", config, "--cluster.listen-address=", "--storage.path="+t.TempDir())
}

// StartNotifying starts an Alertmanager that posts each problem to a webhook, at once and on its own.
func StartNotifying(t testing.TB, webhook string) *Server {
	const config = `route:
  receiver: none
  routes: [{receiver: pager, matchers: [alertname=RingsideProblem], group_by: ['...'], group_wait: 100ms, group_interval: 1s}]
receivers: [{name: none}, {name: pager, webhook_configs: [{url: %q}]}]
`
	return StartWith(t, fmt.Sprintf(config, webhook))
}

// Prometheus starts a Prometheus that scrapes an address.
func Prometheus(t testing.TB, target string) *Server {
	return PrometheusWith(t, fmt.Sprintf("scrape_configs: [{job_name: ringside, scrape_interval: 5s, static_configs: [{targets: [%q]}]}]\n", target))
}

// PrometheusWith starts a Prometheus with a configuration, whose targets must be the test's own.
func PrometheusWith(t testing.TB, config string) *Server {
	return start(t, "prometheus", config, "--storage.tsdb.path="+t.TempDir())
}

// PrometheusWithPast starts a Prometheus that scrapes nothing, and has the samples of a text in OpenMetrics.
func PrometheusWithPast(t testing.TB, samples string) *Server {
	file, data := filepath.Join(t.TempDir(), "samples"), t.TempDir()
	if err := os.WriteFile(file, []byte(samples+"# EOF\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(Need(t, "promtool"), "tsdb", "create-blocks-from", "openmetrics", file, data).CombinedOutput(); err != nil {
		t.Fatalf("promtool: %v: %s", err, out)
	}
	return start(t, "prometheus", "", "--storage.tsdb.path="+data)
}

func start(t testing.TB, program, config string, args ...string) *Server {
	path, file, address := Need(t, program), filepath.Join(t.TempDir(), "config.yml"), Address(t)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(t.Context(), path, append(args, "--config.file="+file, "--web.listen-address="+address)...)
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Wait() })
	s := &Server{URL: "http://" + address, Dead: "http://" + Address(t), t: t}
	for end := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		res, err := http.Get(s.URL + "/-/ready")
		if err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK {
			return s
		} else if time.Now().After(end) {
			t.Fatalf("%s did not start: %v", program, err)
		}
	}
}

// Get decodes the answer to a request.
func (s *Server) Get(path string, into any) {
	res, err := http.Get(s.URL + path)
	if err != nil {
		s.t.Fatal(err)
	}
	defer res.Body.Close()
	if err := json.NewDecoder(res.Body).Decode(into); err != nil {
		s.t.Fatal(err)
	}
}

// Alert is an alert that fires, as Alertmanager lists it.
type Alert struct {
	Labels map[string]string
	Status struct{ State string } // "suppressed" if it is silenced
}

// Alerts returns the alerts that fire.
func (s *Server) Alerts() (list []Alert) {
	s.Get("/api/v2/alerts", &list)
	return list
}
