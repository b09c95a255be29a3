package alerts_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/actions/monitoring/rules/hostrules"
	"ringside/actions/monitoring/rules/powerrules"
	"ringside/actions/problem"
	"ringside/backends/alertmanager"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/lab/amtest"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/views/screen"
)

// site is a fleet of twelve hosts, with the painter and the alerts of "ringside serve". A daemon can
// stop on each host, and a cluster loses its quorum when two of the first four are off.
type site struct {
	fleet   *fleet.Fleet
	now     time.Time
	off     map[string]time.Time
	stopped map[string]survey.Level
	failed  []bmcstate.Fault // in the first host
	known   screen.Ledger
	snap    screen.Snapshot
	tracker alerts.Tracker
	planner alerts.Planner
	batch   alerts.Batch
}

const (
	quorum = "swift/objects/quorum"
	round  = 31 * time.Second
	// notesLast makes holds and acknowledgements end in the first round of a step, so that alerts have the second.
	notesLast = 21 * round
)

func newSite() *site {
	s := &site{fleet: &fleet.Fleet{}, now: time.Now().Add(-5 * time.Minute), off: map[string]time.Time{}, stopped: map[string]survey.Level{}}
	for i := range 12 {
		h := fleet.Host{Name: fmt.Sprintf("h%02d", i), Site: "east", Rack: fmt.Sprint("r", i/8), Environment: "production", BMC: &fleet.BMC{}}
		if i >= 6 && i < 10 {
			h.Environment = "staging"
		}
		s.fleet.Hosts = append(s.fleet.Hosts, h)
	}
	return s
}

func (s *site) lacksQuorum() bool {
	return len(slices.DeleteFunc(slices.Collect(maps.Keys(s.off)), func(name string) bool { return name > "h03" })) >= 2
}

func (s *site) paint() {
	store := watch.NewStore()
	var reports []*hostrules.Report
	for _, h := range s.fleet.Hosts {
		facts := &bmcstate.Facts{Power: bmcstate.On}
		if at, off := s.off[h.Name]; off {
			facts = &bmcstate.Facts{Power: bmcstate.Off, Was: bmcstate.On, Changed: at}
		}
		if h.Name == "h00" && s.failed != nil {
			facts = facts.WithFailedParts(s.failed)
		}
		store.Put(fleet.Reading{Source: "bmc/" + h.Name, Facts: facts, At: s.now})
		if level := s.stopped[h.Name]; level != 0 {
			reports = append(reports, &hostrules.Report{Host: h, Findings: []survey.Finding{{Kind: "unit", Key: "db", Level: level, Text: "db is stopped"}}})
		}
	}

	system := screen.System{Read: func(*screen.Snapshot, func(string)) {}, Problems: func(snap *screen.Snapshot) []problem.Problem {
		return append(powerrules.Problems(s.fleet, snap.State, nil, snap.Quiet, s.now), hostrules.Problems(reports, snap.Quiet)...)
	}}
	s.snap = screen.NewPainter(s.fleet, screen.Systems{system}).Paint(store.State(), s.known, s.now)

	if s.lacksQuorum() { // blamed on a dark host, as causes.GroupUnderPowerLoss does
		first := slices.Min(slices.Collect(maps.Keys(s.off)))
		cause := slices.IndexFunc(s.snap.Problems, func(p problem.Problem) bool { return slices.Contains(p.DarkHosts, first) })
		s.snap.Problems = append(s.snap.Problems, problem.Problem{ID: quorum, Severity: problem.Critical, Cause: s.snap.Problems[cause].ID,
			Subject: fleet.Target{Kind: fleet.KindCluster, Name: "objects", Environment: "production"}})
		problem.Acknowledge(s.snap.Problems, s.known.Acks, s.now)
	}
}

// settle lets enough time pass for every alert to fire.
func (s *site) settle() {
	var ended []*alerts.Incident
	for range 2 {
		s.now = s.now.Add(round)
		s.paint()
		m := s.snap.Moment()
		quiet := s.planner.Silences(m)
		over, _ := s.tracker.Update(m, quiet)
		ended = append(ended, over...)
		s.batch = alerts.Batch{Alerts: s.tracker.Alerts(ended, s.now), Quiet: s.tracker.Silences(quiet)}
	}
}

func (s *site) acknowledge(p problem.Problem) {
	a := problem.AckOf(p, s.snap.Problems)
	a.Until = s.now.Add(notesLast)
	s.known.Acks = append(s.known.Acks, a)
}

func (s *site) hold(target fleet.Target, loud bool) {
	s.known.Holds = append(s.known.Holds, actions.Hold{Target: target, Why: "work", Loud: loud, Until: s.now.Add(notesLast)})
}

func (s *site) cut(hosts ...string) {
	for _, name := range hosts {
		s.off[name] = s.now
	}
}

func isSilenced(in *alerts.Incident, quiet []alerts.Quiet) bool {
	return slices.ContainsFunc(quiet, func(q alerts.Quiet) bool {
		for name, value := range q.Labels {
			if in.Labels[name] != value {
				return false
			}
		}
		return q.Labels != nil || slices.Contains(q.Hosts, in.Labels["host"])
	})
}

// pages reports whether a critical alert in the environment, which no silence matches, has the problem.
func (s *site) pages(id, environment string) bool {
	for _, in := range s.tracker.Firing {
		silenced := isSilenced(in, s.batch.Quiet)
		has := in.Members[id].Critical || slices.Contains(in.Effects, id)
		routed := in.Labels["severity"] == "critical" && in.Labels["environment"] == environment
		if has && routed && !silenced {
			return true
		}
	}
	return false
}

// critical returns the environment of each critical problem that nobody has held, from the world itself.
func (s *site) critical() map[string]string {
	want := map[string]string{}
	for _, h := range s.fleet.Hosts {
		held := slices.ContainsFunc(s.known.Holds, func(x actions.Hold) bool {
			return !x.Loud && x.Until.After(s.now) && slices.Contains([]string{h.Name, h.Rack}, x.Target.Name)
		})
		if _, off := s.off[h.Name]; off && !held {
			want["bmc/unasked/"+h.Name] = h.Environment
		}
		if s.stopped[h.Name] == survey.Critical && !held {
			want["ssh///unit/db/"+h.Name] = h.Environment
		}
	}
	if s.lacksQuorum() {
		want[quorum] = "production"
	}
	return want
}

func (s *site) happen(t *testing.T, r *rand.Rand) {
	h := s.fleet.Hosts[r.IntN(len(s.fleet.Hosts))]
	switch n := r.IntN(20); {
	case n < 6:
		s.cut(h.Name)
	case n < 9:
		delete(s.off, h.Name)
	case n < 13:
		s.stopped[h.Name] = []survey.Level{0, survey.Warning, survey.Critical}[r.IntN(3)]
	case n < 15:
		s.hold(h.Target(), r.IntN(3) == 0)
	case n == 15:
		s.hold(fleet.Target{Kind: fleet.KindRack, Scope: h.Site, Name: h.Rack}, r.IntN(3) > 0)
	case n == 16: // serve restarts
		saved, _ := json.Marshal(&s.tracker)
		s.tracker = alerts.Tracker{}
		if err := json.Unmarshal(saved, &s.tracker); err != nil {
			t.Fatal(err)
		}
	case len(s.snap.Problems) > 0:
		p := s.snap.Problems[r.IntN(len(s.snap.Problems))]
		s.acknowledge([]problem.Problem{p, p.Singles()[0]}[r.IntN(2)])
	}
}

func TestEveryCriticalProblemReachesItsRoute(t *testing.T) {
	t.Parallel()
	checked, seeds := 0, uint64(30)
	if os.Getenv("RINGSIDE_TEST_ALL") == "1" {
		seeds = 1000
	}

	for seed := range seeds {
		s, r := newSite(), rand.New(rand.NewPCG(seed, 0))
		for step := range 25 {
			for range 1 + r.IntN(4) {
				s.happen(t, r)
			}
			s.settle()

			for id, environment := range s.critical() {
				if slices.ContainsFunc(s.known.Acks, func(a actions.Ack) bool { return a.Members[id] && a.Until.After(s.now) }) {
					continue
				}
				if checked++; !s.pages(id, environment) {
					t.Fatalf("seed %d, step %d: %s pages nobody in %s\n%+v", seed, step, id, environment, s.batch)
				}
			}
		}
	}
	if checked < 1000 {
		t.Errorf("only %d problems were checked", checked)
	}
}

func TestAMemberThatFailsAgainIsNews(t *testing.T) {
	s := newSite()
	labels := func() map[string]string {
		s.settle()
		return s.tracker.Firing[string(s.snap.Problems[0].ID)].Labels
	}

	s.cut("h00", "h04", "h05", "h01")
	for i := range 3 {
		before := labels()
		s.cut("h02")
		if after := labels(); maps.Equal(before, after) {
			t.Errorf("failure %d of h02: the labels stay %v, want new ones", i+1, after)
		}
		delete(s.off, "h02")
	}
}

func TestRealAlertmanagerNotifiesOfWhatNobodyKnows(t *testing.T) {
	t.Parallel()
	am := amtest.Start(t)
	var s *site
	var sender *alerts.Sender
	begin := func(name string) {
		s = newSite()
		fleet.Alertmanagers.Set(s.fleet, fleet.Alertmanager{Name: name, URLs: []string{am.URL}})
		sender = &alerts.Sender{Client: alertmanager.Clients(s.fleet)[0], Author: name}
	}
	expect := func(want ...string) {
		t.Helper()
		s.settle()
		if err := errors.Join(sender.Send(t.Context(), s.batch, time.Now())); err != nil {
			t.Fatal(err)
		}

		var got []string
		for _, a := range am.Alerts() {
			toPager := a.Labels["severity"] == "critical" && a.Labels["environment"] == "production"
			if a.Labels["fleet"] == sender.Author && toPager && a.Status.State != "suppressed" {
				got = append(got, a.Labels["subject"]+map[bool]string{true: ", grown"}[a.Labels["grown"] != ""])
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: the pager has %q, want %q", sender.Author, got, want)
		}
	}

	begin("daemon")
	s.stopped["h01"] = survey.Critical
	expect("h01")
	s.acknowledge(s.snap.Problems[0])
	expect()
	s.stopped["h02"], s.stopped["h03"] = survey.Critical, survey.Critical
	expect("h[01-03], grown")

	begin("quorum")
	s.hold(s.fleet.Hosts[0].Target(), false)
	s.hold(s.fleet.Hosts[1].Target(), false)
	s.cut("h00")
	expect()
	s.cut("h01")
	expect("objects")

	begin("rack")
	s.hold(fleet.Target{Kind: fleet.KindSite, Name: "east"}, true)
	s.cut("h00", "h01", "h02", "h03")
	expect("east/r0")
	s.acknowledge(s.snap.Problems[0])
	expect()
	s.cut("h04", "h05")
	expect("east/r0, grown")
}
