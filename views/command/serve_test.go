package command

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/amtest"
	"ringside/backends/lab/bmc"
	"ringside/backends/lab/swift"
	"ringside/views/cli"
)

// servedLab is "ringside serve" on a lab with an engine, a Swift cluster and their hosts.
type servedLab struct {
	*lab.Lab
	t       *testing.T
	fleet   *fleet.Fleet
	dir     string
	address string
}

func serveLab(t *testing.T, alertmanagers ...fleet.Alertmanager) *servedLab {
	e, nodes := engine("one", "development", spec("db")), []string{"s1", "s2", "s3", "s4", "s5", "s6"}
	e.Host = "h1"
	o := lab.Options{Speed: 1, Engines: []lab.EngineOptions{e}, Swift: &swift.Options{Nodes: nodes, Zones: 6, Disks: 1, PartPower: 7, Calm: true}}
	for _, name := range append(nodes, "h1") {
		o.Hosts = append(o.Hosts, bmc.Spec{Name: name, Protocol: bmc.Redfish, Plain: true, Model: 1, BootsIn: 45 * time.Second})
	}
	l, err := lab.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	s := &servedLab{Lab: l, t: t, fleet: l.Fleet(), dir: t.TempDir(), address: amtest.Address(t)}
	fleet.Alertmanagers.Set(s.fleet, alertmanagers...)
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.run(t.Context(), "serve", "--listen", s.address)
	}()
	t.Cleanup(func() { <-done; l.Close() })
	return s
}

func (s *servedLab) run(ctx context.Context, args ...string) {
	var out bytes.Buffer
	a := newApp(cli.Options{Args: args, Out: &out, Err: &out, Signals: make(chan os.Signal), Getenv: func(string) string { return "" }})
	a.Embedded = &cli.Embedded{Fleet: s.fleet, Dir: s.dir}
	defer a.Close()
	if err := tree(a).ExecuteContext(ctx); err != nil {
		s.t.Errorf("%v: %v\n%s", args, err, &out)
	}
}

func (s *servedLab) until(what string, limit time.Duration, done func() bool) {
	s.t.Helper()
	for end := time.Now().Add(limit); !done(); time.Sleep(200 * time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatalf("waited %v for %s", limit, what)
		}
	}
}

func TestServeListsItsJobs(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.change = func(f *fleet.Fleet) { f.Services = []fleet.Service{{Name: "web", AutoRetire: true}, {Name: "api"}} }
	if r := b.run(t, "serve", "--dry-run", "-o", "json"); r.code != 0 || fmt.Sprint(decode(t, r.out)) != "[map[job:retire/web]]" {
		t.Errorf("%+v", r)
	}
}

func TestRealPromtoolAcceptsTheMetrics(t *testing.T) {
	t.Parallel()
	promtool, s := amtest.Need(t, "promtool"), serveLab(t)
	var text []byte
	s.until("the readings", time.Minute, func() bool {
		if res, err := http.Get("http://" + s.address + "/metrics"); err == nil {
			text, _ = io.ReadAll(res.Body)
			res.Body.Close()
		}
		return !slices.ContainsFunc([]string{`ringside_host_power_on{host="h1",source="bmc/h1"} 1`, `ringside_containers{engine="one",source="docker/one",state="running"} 1`,
			`ringside_source_age_seconds{source="bmc/s1"}`, `ringside_swift_partitions{bound="at_most",cluster="objects",ring="gold",state="degraded"} 0`},
			func(want string) bool { return !bytes.Contains(text, []byte(want)) })
	})
	check := exec.CommandContext(t.Context(), promtool, "check", "metrics")
	check.Stdin = bytes.NewReader(text)
	if out, err := check.CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}

// With the real programs and the real clock: s1 loses power, while h1 is rebooted by a plan.
func TestRealAlerts(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("takes minutes: set RINGSIDE_TEST_ALL=1")
	}
	t.Parallel()
	am := amtest.Start(t)
	s := serveLab(t, fleet.Alertmanager{Name: "lab", URLs: []string{am.URL}})
	prometheus := amtest.Prometheus(t, s.address)
	power := func(want string) func() bool {
		return func() bool {
			var answer struct {
				Data struct{ Result []struct{ Value []any } }
			}
			prometheus.Get(`/api/v1/query?query=ringside_host_power_on{host="s1"}`, &answer)
			return len(answer.Data.Result) == 1 && fmt.Sprint(answer.Data.Result[0].Value[1]) == want
		}
	}
	notified := map[string]bool{}
	firing := func() (out []string) {
		for _, a := range am.Alerts() {
			if id := a.Labels["problem"]; id != "" && a.Status.State != "suppressed" && !strings.Contains(id, "/insecure/") { // the lab's BMCs have no TLS
				out, notified[id] = append(out, id), true
			}
		}
		return out
	}
	s.until("Prometheus", time.Minute, power("1"))
	s.BMC("s1").Cut()
	s.run(t.Context(), "power", "restart", "h1", "--yes", "--reason", "test")
	s.until("the alert", 3*time.Minute, func() bool { return firing() != nil })
	s.until("Prometheus", time.Minute, power("0"))
	s.BMC("s1").Press()
	s.until("the alert to resolve", 6*time.Minute, func() bool { return firing() == nil })
	if beat := slices.ContainsFunc(am.Alerts(), func(a amtest.Alert) bool { return a.Labels["alertname"] == "RingsideHeartbeat" }); len(notified) != 1 || !notified["bmc/unasked/s1"] || !beat {
		t.Errorf("notified of %v; heartbeat: %t", notified, beat)
	}
}

func TestOnlyServeTestSendsAMessage(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer hook.Close()

	b := newBench(t)
	b.change = func(f *fleet.Fleet) {
		f.Credentials = map[string]fleet.Credential{"far": {Name: "far", Password: fleet.Secret{Env: "ONLY_ON_THE_SERVER"}}}
		f.Receivers = []fleet.Receiver{
			{Name: "hook", Type: fleet.ReceiverWebhook, Destination: fleet.Destination{URL: hook.URL}},
			{Name: "chat", Type: fleet.ReceiverSlack, Destination: fleet.Destination{URLFrom: "far"}},
		}
	}
	for line, want := range map[string]int{"check": cli.ExitDone, "check --serve": cli.ExitFailed, "serve test --dry-run": cli.ExitPlanned} {
		if r := b.run(t, strings.Fields(line+" --read-timeout 1m")...); r.code != want || requests.Load() != 0 {
			t.Errorf("%s: got %+v and %d requests, want exit code %d and none", line, r, requests.Load(), want)
		}
	}

	r := b.run(t, "serve", "test", "-o", "json")
	rows := decode(t, r.out)
	documented(t, "serve test", rows)
	if got, want := fmt.Sprintln(r.code, requests.Load(), rows[0]["answer"], rows[1]["result"]), "3 1 200 OK failed\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCheckForServeNeedsNoComposeFile(t *testing.T) {
	t.Parallel()
	b := newServices(t)
	b.change = func(f *fleet.Fleet) {
		f.Services = slices.Clone(f.Services)
		f.Services[0].Compose.File = "missing.yaml"
	}
	for line, want := range map[string]int{"check": cli.ExitFailed, "check --serve": cli.ExitDone} {
		if r := b.run(t, strings.Fields(line+" --read-timeout 1m")...); r.code != want {
			t.Errorf("%s: got %+v, want exit code %d", line, r, want)
		}
	}
}
