package simulation

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"ringside/backends/alertmanager"
	"ringside/backends/lab/labtest"
)

// pager is an Alertmanager, and the person whom it notifies.
type pager struct {
	mu       sync.Mutex
	alerts   map[string]alertmanager.Alert   // by their labels
	silences map[string]alertmanager.Silence // by ID
	paged    map[string]bool                 // the problems that have fired without a silence
	made     int
}

func (g *pager) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch id, one := strings.CutPrefix(r.URL.Path, "/api/v2/silence/"); {
	case one:
		delete(g.silences, id)
	case r.Method == http.MethodGet:
		must(json.NewEncoder(w).Encode(slices.Collect(maps.Values(g.silences))))
	case r.URL.Path == "/api/v2/silences":
		var s alertmanager.Silence
		must(json.NewDecoder(r.Body).Decode(&s))
		if g.made++; s.ID == "" {
			s.ID = fmt.Sprintf("%05d", g.made)
		}
		g.silences[s.ID] = s
	default:
		var list []alertmanager.Alert
		must(json.NewDecoder(r.Body).Decode(&list))
		for _, a := range list {
			g.alerts[fmt.Sprint(a.Labels)] = a
		}
	}
	for _, a := range g.alerts {
		if a.EndsAt.After(time.Now()) && !g.silenced(a) && a.Labels["problem"] != "" {
			g.paged[a.Labels["problem"]] = true
		}
	}
}

func (g *pager) silenced(a alertmanager.Alert) bool {
	for _, s := range g.silences {
		if s.EndsAt.After(time.Now()) && !slices.ContainsFunc(s.Matchers, func(m alertmanager.Matcher) bool {
			return a.Labels[m.Name] != m.Value && !(m.IsRegex && regexp.MustCompile("^(?:"+m.Value+")$").MatchString(a.Labels[m.Name]))
		}) {
			return true
		}
	}
	return false
}

// served is a fleet under "ringside serve".
type served struct {
	*world
	*pager
	t      *testing.T
	copies []*process
	usual  []string // the problems that the fleet starts with
}

func serving(t *testing.T, annexed []string, test func(*served)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(firstDay))
		s := &served{t: t, world: newWorld(), pager: &pager{alerts: map[string]alertmanager.Alert{}, silences: map[string]alertmanager.Silence{}, paged: map[string]bool{}}}
		defer s.close()
		ln, err := s.net.listen("10.2.0.1:9093")
		must(err)
		web := &http.Server{Handler: s.pager}
		go web.Serve(ln)
		defer web.Close()
		for _, name := range annexed {
			s.happen("add " + name)
		}
		s.edit("services:\n  - name: web\n", "alertmanagers: [{name: lab, url: \"http://10.2.0.1:9093\"}]\nservices:\n  - name: web\n")
		test(s)
		s.stop()
		if s.search(); s.failed() || t.Failed() {
			t.Errorf("%s\n%s", s.broken, strings.Join(slices.DeleteFunc(s.log, func(line string) bool { return strings.Contains(line, "/api/v2/") }), "\n"))
		}
	})
}

func (s *served) edit(old, new string) {
	text, err := os.ReadFile(s.file("ringside.yaml"))
	must(err)
	s.write("ringside.yaml", strings.Replace(string(text), old, new, 1))
}

// serve starts a copy. Alerts that fire in the first minutes are the fleet's usual ones.
func (s *served) serve(account string) {
	s.copies = append(s.copies, s.start(account, []string{"serve", "--listen", fmt.Sprint("127.0.0.1:", 9793+len(s.copies))}, "", 0))
	if s.usual == nil {
		s.pass(90 * time.Second)
		s.usual = append(s.firing(), "")
	}
}

func (s *served) stop() {
	for _, p := range s.copies {
		s.world.mu.Lock()
		p.signal(syscall.SIGTERM)
		s.world.mu.Unlock()
		if s.until(func() bool { return p.buried }); p.code != 0 {
			s.t.Errorf("serve ended with exit code %d", p.code)
		}
	}
	s.copies = nil
}

func (s *served) unusual(problems []string) []string {
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(problems))), func(id string) bool { return id == "" || slices.Contains(s.usual, id) })
}

func (s *served) firing() (out []string) {
	s.pager.mu.Lock()
	defer s.pager.mu.Unlock()
	for _, a := range s.alerts {
		if a.EndsAt.After(time.Now()) {
			out = append(out, a.Labels["problem"])
		}
	}
	return s.unusual(out)
}

// expect lets events happen, and then compares what has notified so far and what fires now.
func (s *served) expect(events, paged, firing string) {
	s.t.Helper()
	for event := range strings.SplitSeq(events, "; ") {
		s.happen(event)
	}
	now := strings.Join(s.firing(), " ")
	s.pager.mu.Lock()
	defer s.pager.mu.Unlock()
	if got := strings.Join(s.unusual(slices.Collect(maps.Keys(s.paged))), " "); got != paged || now != firing && firing != "*" {
		s.t.Errorf("after %s: notified of %q and firing %q, want %q and %q", events, got, now, paged, firing)
	}
}

func (s *served) silenceCount() int {
	s.pager.mu.Lock()
	defer s.pager.mu.Unlock()
	return len(s.silences)
}

// A host that loses power gives one alert. It resolves only when the host is seen to be back.
func TestPowerLossIsOneAlert(t *testing.T) {
	for host, annexed := range map[string][]string{"h2": nil, "s3": {"storage"}} {
		serving(t, annexed, func(s *served) {
			id := "bmc/unasked/" + host
			s.serve("aoi")
			s.expect("cut "+host+"; wait 2m", id, id)
			s.stop()
			s.serve("aoi")
			s.expect("wait 2m", id, id)
			s.expect("silent "+host+"; press "+host+"; wait 25s; heal; wait 4m", id, "")
		})
	}
}

func TestAnUnreadableSourceResolvesNothing(t *testing.T) {
	labtest.Slow(t)
	serving(t, nil, func(s *served) {
		s.serve("aoi")
		s.happen("crash e1/BLUE")
		s.happen("aoi$ ringside containers stop e1/BLUE")
		s.pass(time.Minute)
		before := s.firing()
		s.happen("silent e1")
		s.pass(4 * time.Minute)
		if now := s.firing(); len(before) == 0 || slices.ContainsFunc(before, func(id string) bool { return !slices.Contains(now, id) }) {
			t.Errorf("%q fired, and with the engine silent %q", before, now)
		}
		s.happen("heal")
	})
}

// A planned reboot notifies nobody, and its silence ends when the host is back.
func TestPlannedWorkIsSilent(t *testing.T) {
	labtest.Slow(t)
	for host, annexed := range map[string][]string{"h2": nil, "s3": {"storage"}} {
		serving(t, annexed, func(s *served) {
			s.serve("aoi")
			s.expect("aoi$ ringside power restart "+host+"; wait 4m", "", "")
			s.expect("aoi$ ringside power off "+host+"; wait 3m", "", "*")
			if s.silenceCount() == 0 {
				t.Error("no silence while the host is off")
			}
			s.expect("aoi$ ringside power on "+host+"; wait 4m", "", "")
			if n := s.silenceCount(); n > 0 {
				t.Errorf("%d silences are left", n)
			}
			s.expect("cut "+host+"; wait 90s", "bmc/unasked/"+host, "bmc/unasked/"+host)
		})
	}
}

func TestHoldsAreSilences(t *testing.T) {
	serving(t, nil, func(s *served) {
		s.serve("aoi")
		s.serve("aoi")
		s.expect("aoi$ ringside hold add h2; wait 10s; cut h2; wait 2m", "", "bmc/unasked/h2")
		if n := s.silenceCount(); n != 1 {
			t.Errorf("two copies keep %d silences for one hold", n)
		}
		s.expect("aoi$ ringside hold remove h2; wait 1m", "bmc/unasked/h2", "bmc/unasked/h2")
	})
}

func TestTwoCopiesDoEachJobOnce(t *testing.T) {
	labtest.Slow(t)
	serving(t, []string{"registries"}, func(s *served) {
		s.edit("repositories: [team/app]", "repositories: [team/app], every: 1m")
		s.edit("    drain: 2s\n", "    drain: 2s\n    hold: 2m\n    auto_retire: true\n")
		s.happen("aoi$ ringside sandbox up eval --name trial --engine e2")
		s.happen("aoi$ ringside sandbox done trial")
		s.happen("aoi$ ringside deploy web 3 --swap")
		s.happen("silent near") // the sync hangs, and must delay nothing else
		s.usual = []string{""}
		s.serve("aoi")
		s.serve("ben")
		s.pass(time.Minute)
		if s.resolve("", "e1/BLUE") == "" {
			t.Error("the old colour was retired during its hold")
		}
		s.pass(3 * time.Minute)
		if s.resolve("", "e1/BLUE") != "" || s.version("green") != "3" {
			t.Error("the old colour is not retired, or the live one is gone")
		}
		s.happen("heal")
		s.pass(4 * time.Minute)
		count := map[string]int{}
		for _, r := range s.runs {
			count[r.kind]++
		}
		if count["sandbox.reap"] != 1 || count["service.retire"] != 1 || count["sync.run"] != 1 {
			t.Errorf("runs: %v", count)
		}
		for path, want := range map[string]string{"GET /healthz": "ok\n", "POST /metrics": "Method Not Allowed", "GET /metrics": `ringside_service_live{colour="green",service="web"} 1`} {
			method, path, _ := strings.Cut(path, " ")
			req, _ := http.NewRequest(method, "http://127.0.0.1:9793"+path, nil)
			res, err := s.client.Do(req)
			must(err)
			if body, _ := io.ReadAll(res.Body); !strings.Contains(string(body), want) {
				t.Errorf("%s %s: %s", method, path, body)
			}
			res.Body.Close()
		}
	})
}

func TestPowerLossDuringARestartAlerts(t *testing.T) {
	labtest.Slow(t)
	serving(t, nil, func(s *served) {
		s.serve("aoi")
		s.stop()
		s.happen("cut h2")
		s.pass(time.Minute)
		s.serve("aoi")
		s.expect("wait 1m", "bmc/unasked/h2", "bmc/unasked/h2")
		s.expect("aoi$ ringside ack h2; wait 20s", "bmc/unasked/h2", "bmc/unasked/h2")
		if n := s.silenceCount(); n != 1 {
			t.Errorf("%d silences after the acknowledgement, want 1", n)
		}
	})
}

func TestHangUpReloads(t *testing.T) {
	labtest.Slow(t)
	serving(t, nil, func(s *served) {
		reload := func(old, new string) {
			s.edit(old, new)
			s.copies[0].hangUp()
		}
		host, _ := os.Hostname()
		bad := "serve/configuration/" + host

		s.serve("aoi")
		reload("alertmanagers:", "alertmangers:")
		s.expect("wait 1m", bad, bad)
		reload("alertmangers:", "alertmanagers:")
		s.expect("wait 90s", bad, "")
	})
}
