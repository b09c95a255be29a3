package alerts_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/rules/containerrules"
	"ringside/actions/monitoring/rules/endpointrules"
	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/monitoring/watcher"
	"ringside/actions/problem"
	"ringside/actions/store/ledger"
	"ringside/backends/base/poll"
	"ringside/backends/docker"
	"ringside/backends/endpoint"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/views/screen"
)

// shop has two sites on lb1, and two Docker hosts behind it. Each source is read on its own schedule,
// from a seeded start, and the painter and the alerts are those of "ringside serve".
type shop struct {
	t          *testing.T
	fleet      *fleet.Fleet
	now        time.Time
	store      *watch.Store
	polls      []*schedule
	watcher    *watcher.Watcher
	recoveries alerts.Recoveries
	painter    *screen.Painter
	known      screen.Ledger
	snap       screen.Snapshot
	tracker    alerts.Tracker
	planner    alerts.Planner

	declared  map[string][]docker.Record // by engine
	otherPool string                     // of web1 in lb1's HAProxy, if it is not that of web2
	faults    map[string]string          // by source: silent, the key of a unit's finding, or the kind of a site's

	given []problem.Problem // beside those that the readings show

	notified map[string]bool // the labels of the alerts that people have open
	pager    []string        // "critical ID", "resolved"
	deliver  func(alerts.Batch)
}

type schedule struct {
	source string
	every  time.Duration
	due    time.Time
	second poll.SecondReading
}

const silent = "silent"

func newShop(t *testing.T, seed uint64) *shop {
	s := &shop{t: t, fleet: &fleet.Fleet{}, now: time.Now().Add(-24 * time.Hour), store: watch.NewStore(), faults: map[string]string{}, notified: map[string]bool{}}
	random := rand.New(rand.NewPCG(seed, 0))
	watchEvery := func(source string, every time.Duration) {
		s.polls = append(s.polls, &schedule{source: source, every: every, due: s.now.Add(time.Duration(random.Int64N(int64(every))))})
	}

	for i, name := range []string{"lb1", "web1", "web2"} {
		s.fleet.Hosts = append(s.fleet.Hosts, fleet.Host{Name: name, Environment: "production", SSH: &fleet.SSH{Address: fmt.Sprint("192.0.2.", i+1)}})
		watchEvery("ssh/"+name, survey.Interval)
		if i > 0 {
			s.fleet.Engines = append(s.fleet.Engines, fleet.Engine{Name: name, Host: name, Environment: "production"})
			watchEvery("docker/"+name, 5*time.Second)
		}
	}
	s.fleet.Services = []fleet.Service{{Name: "api", Environment: "production", Engines: []string{"web2"}}}
	fleet.Endpoints.Set(s.fleet, fleet.Endpoint{Name: "www", Environment: "production", URL: "http://127.0.0.1/"},
		fleet.Endpoint{Name: "api", Environment: "production", URL: "http://127.0.0.1:81/", Service: "api"})
	watchEvery("endpoint/www", poll.ConfirmAfter)
	watchEvery("endpoint/api", poll.ConfirmAfter)

	hosts, sites := survey.NewSource(s.fleet, ssh.NewPool(s.fleet.Hosts, "")).Hosts, endpoint.Of(s.fleet)
	s.painter = screen.NewPainter(s.fleet, screen.Systems{{
		Read: func(snap *screen.Snapshot, scope func(string)) {
			for e := range snap.State.All() {
				scope(e.Source)
			}
		},
		Problems: func(snap *screen.Snapshot) []problem.Problem {
			reports := hostrules.Reports(hosts, snap.State, snap.Quiet, s.now)
			return slices.Concat(hostrules.Problems(reports, snap.Quiet), containerrules.Problems(s.fleet, snap.State, s.now), endpointrules.Problems(s.fleet, sites, snap.State), s.given)
		},
	}})
	if seed == 1 { // it is slow
		s.keepTimeline()
	}
	s.wait(2 * time.Minute)
	return s
}

func (s *shop) read(source string) fleet.Reading {
	r, fault := fleet.Reading{Source: source, At: s.now}, s.faults[source]
	switch system, name, _ := strings.Cut(source, "/"); {
	case fault == silent:
		r.Err = &fleet.Error{Trouble: ssh.Unreachable, Why: "no answer", Err: context.DeadlineExceeded}
	case system == "docker":
		r.Facts = &docker.Facts{Engine: name, Records: s.declared[name]}
	case system == "ssh":
		facts := &survey.Facts{}
		if name == "lb1" {
			facts.Pools = []survey.PoolServer{{Address: "192.0.2.2", Pool: s.otherPool}, {Address: "192.0.2.3"}}
		}
		if fault != "" {
			facts.Findings = []survey.Finding{{Kind: survey.KindUnit, Key: fault, Level: survey.Critical, Text: fault}}
		}
		if strings.HasSuffix(fault, "/crashing") {
			facts.Findings[0].Level = survey.Warning
		}
		r.Facts = facts
	default:
		address := &endpoint.Address{At: netip.MustParseAddrPort("192.0.2.1:80")}
		if fault != "down" {
			address.Legs[0] = endpoint.Leg{State: endpoint.Works, Connect: 1}
		}
		report := &endpoint.Report{Addresses: []*endpoint.Address{address}}
		if fault != "" {
			report.Findings = []endpoint.Finding{{Kind: fault, Level: endpoint.Critical, Text: fault}}
		}
		r.Facts = report
	}
	return r
}

// set gives sources a fault, or none, and lets some time pass.
func (s *shop) set(fault string, d time.Duration, sources ...string) {
	for _, source := range sources {
		s.faults[source] = fault
	}
	s.wait(d)
}

func (s *shop) wait(d time.Duration) {
	for end := s.now.Add(d); s.now.Before(end); {
		s.now = s.now.Add(5 * time.Second)
		for _, p := range s.polls {
			if !p.due.After(s.now) {
				s.store.Put(s.read(p.source))
				p.due = p.second.Schedule(strings.Fields(s.faults[p.source]), s.now, s.now.Add(p.every))
			}
		}

		s.paint()
		quiet := s.planner.Silences(s.snap.Moment())
		ended, _ := s.tracker.Update(s.snap.Moment(), quiet)
		s.notify(ended, s.tracker.Silences(quiet))

		for _, over := range s.recoveries.Update(s.snap.Moment(), nil) {
			s.known.Acks = slices.DeleteFunc(s.known.Acks, func(a actions.Ack) bool { return a.Key() == over.Key() })
		}
	}
}

// keepTimeline makes the shop record its problems, and recall them.
func (s *shop) keepTimeline() {
	l, err := ledger.Open(s.t.Context(), filepath.Join(s.t.TempDir(), "ledger.db"))
	s.must(err)
	s.t.Cleanup(func() { l.Close() })
	s.watcher = watcher.New(l, l, watcher.Serve)
}

func (s *shop) paint() {
	s.snap = s.painter.Paint(s.store.State(), s.known, s.now)
	if s.watcher == nil {
		return
	}

	s.must(s.watcher.Observe(s.t.Context(), s.snap.Moment()))
	memory, err := s.watcher.Recall(s.t.Context(), s.now)
	s.must(err)
	s.known.Memory = memory
}

func (s *shop) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// notify does what Alertmanager does.
func (s *shop) notify(ended []*alerts.Incident, quiet []alerts.Quiet) {
	for _, in := range ended {
		if key := fmt.Sprint(in.Labels); s.notified[key] {
			delete(s.notified, key)
			s.pager = append(s.pager, "resolved")
		}
	}
	for _, in := range s.tracker.Firing {
		if key := fmt.Sprint(in.Labels); !s.notified[key] && !isSilenced(in, quiet) {
			s.notified[key] = true
			s.pager = append(s.pager, in.Labels["severity"]+" "+in.Labels["problem"])
		}
	}

	if s.deliver != nil {
		s.deliver(alerts.Batch{Alerts: s.tracker.Alerts(ended, time.Now()), Quiet: quiet})
	}
}

// expect compares the start of each notification since the last call.
func (s *shop) expect(want ...string) {
	s.t.Helper()
	if !slices.EqualFunc(s.pager, want, strings.HasPrefix) {
		s.t.Fatalf("the pager got %q, want %q", s.pager, want)
	}
	s.pager = nil
}

func (s *shop) mend() {
	clear(s.faults)
	s.wait(3 * time.Minute)
}

func (s *shop) acknowledge(p problem.Problem) {
	s.known.Acks = append(s.known.Acks, problem.AckOf(p, s.snap.Problems).Lasting(0, s.now))
}

func (s *shop) restartWith(saved []byte) {
	s.tracker = alerts.Tracker{}
	s.must(json.Unmarshal(saved, &s.tracker))
}

// begin starts a run whose only step takes a container of the service down.
func (s *shop) begin(manner actions.Manner) *actions.RunRecord {
	web := fleet.Target{Kind: fleet.KindContainer, Scope: "web2", Name: "api"}
	step := actions.StepRecord{Target: web, Effects: actions.TakesDown.InManner(manner, web), Status: actions.Running, Acted: true,
		Started: s.now, Notes: actions.Notes{}.WithDeadline(s.now.Add(time.Hour))}
	s.known.Runs = []actions.RunRecord{{ID: "r", Status: actions.Running, Alive: true, Targets: []fleet.Target{s.fleet.Services[0].Target()}, Steps: []actions.StepRecord{step}}}
	return &s.known.Runs[0]
}
