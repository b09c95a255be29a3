package servicerules

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// visitedSite is read every five seconds.
type visitedSite struct {
	watch     ErrorWatch
	limit     fleet.ErrorLimit
	usage     traffic.Usage
	isPlanned bool
	isHeld    bool
	failures  []problem.ID
	releases  []record.Release // newest first

	latest []problem.Problem
	worst  problem.Severity
}

func (s *visitedSite) IsDownAsPlanned(*deployed.Service) bool      { return s.isPlanned }
func (s *visitedSite) IsSilencedByHold(*deployed.Service) bool     { return s.isHeld }
func (s *visitedSite) ListFailures(*deployed.Service) []problem.ID { return s.failures }

// release moves users to a new release.
func (s *visitedSite) release() {
	now := s.usage.At
	s.releases = append([]record.Release{{Run: actions.NewID(now), At: now}}, s.releases...)
	s.usage = traffic.Usage{Since: now, At: now}
}

func newVisitedSite() *visitedSite {
	now := time.Now()
	s := &visitedSite{usage: traffic.Usage{Since: now, At: now}}
	s.release()
	s.serve(time.Minute, 50, 0)
	return s
}

// serve gives each reading some more responses, and errors among them.
func (s *visitedSite) serve(length time.Duration, responses, errors int64) {
	for range length / (5 * time.Second) {
		s.usage.At = s.usage.At.Add(5 * time.Second)
		s.usage.Responses += responses
		s.usage.Errors += errors

		service := deployed.Service{
			Service: fleet.Service{Name: "shop", ErrorLimit: s.limit, Traffic: []fleet.Traffic{{}}},
			Proxies: []deployed.ProxyState{{View: &traffic.View{Live: fleet.Blue}, Rates: &traffic.Facts{Users: s.usage}}},
			Blue:    deployed.ColourState{Engines: []deployed.EngineColour{{Record: &s.releases[0]}}},
			History: record.History{Releases: s.releases},
		}
		s.latest = s.watch.Problems([]deployed.Service{service}, s)
		for _, p := range s.latest {
			s.worst = max(s.worst, p.Severity)
		}
	}
}

func (s *visitedSite) expect(t *testing.T, want string) {
	t.Helper()
	got := ""
	for _, p := range s.latest {
		got += p.Severity.String() + " " + p.Text
	}
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheLifeOfUsersErrors(t *testing.T) {
	s := newVisitedSite()
	s.serve(5*time.Second, 50, 10)
	s.serve(35*time.Second, 50, 50)
	s.expect(t, "")
	s.serve(5*time.Second, 50, 50)
	s.expect(t, "warning users of shop get errors: 100 %")

	s.serve(time.Minute, 50, 4)
	s.expect(t, "warning users of shop get errors: 8 %")
	s.serve(time.Minute, 50, 1)
	s.expect(t, "")

	s.serve(time.Minute, 50, 50)
	s.serve(20*time.Second, 50, 0)
	s.expect(t, "")

	s.serve(time.Minute, 50, 50)
	s.serve(time.Minute, 0, 0)
	s.expect(t, "")
}

func TestWhichErrorsAreAProblem(t *testing.T) {
	for name, c := range map[string]struct {
		play func(s *visitedSite)
		want problem.Severity
	}{
		"a fifth":             {func(s *visitedSite) { s.serve(time.Hour, 50, 10) }, problem.Warning},
		"one forgotten tab":   {func(s *visitedSite) { s.serve(time.Hour, 1, 1) }, problem.Warning},
		"above its own limit": {func(s *visitedSite) { s.limit = 5; s.serve(time.Minute, 50, 5) }, problem.Critical},
		"after a release": {func(s *visitedSite) {
			s.release()
			s.serve(50*time.Minute, 50, 0)
			s.serve(50*time.Second, 50, 10)
		}, problem.Critical},
		"long after a release": {func(s *visitedSite) {
			s.release()
			s.serve(61*time.Minute, 50, 0)
			s.serve(time.Hour, 50, 50)
		}, problem.Warning},
		"a bot that outlasts a release": {func(s *visitedSite) {
			s.serve(5*time.Minute, 50, 20)
			s.release()
			s.serve(time.Hour, 50, 20)
		}, problem.Warning},
		"a bot, and then a bad release": {func(s *visitedSite) {
			s.serve(5*time.Minute, 50, 10)
			s.release()
			s.serve(time.Minute, 50, 45)
		}, problem.Critical},
		"a broken page":  {func(s *visitedSite) { s.serve(time.Hour, 50, 4) }, 0},
		"five errors":    {func(s *visitedSite) { s.serve(25*time.Second, 1, 1); s.serve(time.Hour, 0, 0) }, 0},
		"a short outage": {func(s *visitedSite) { s.serve(30*time.Second, 500, 500); s.serve(time.Hour, 500, 1) }, 0},
		"its own limit":  {func(s *visitedSite) { s.limit = 30; s.serve(time.Hour, 50, 10) }, 0},
		"turned off":     {func(s *visitedSite) { s.limit = 100; s.serve(time.Hour, 50, 50) }, 0},
		"planned downtime": {func(s *visitedSite) {
			s.isPlanned = true
			s.serve(5*time.Minute, 50, 50)
			s.isPlanned = false
			s.serve(10*time.Second, 50, 50)
			s.serve(time.Hour, 50, 0)
		}, 0},
		"a release that was rolled back": {func(s *visitedSite) {
			s.serve(40*time.Second, 50, 50)
			s.usage = traffic.Usage{Since: s.usage.At, At: s.usage.At}
			s.serve(10*time.Second, 50, 20)
			s.serve(time.Hour, 50, 0)
		}, 0},
		"one command": {func(s *visitedSite) { s.usage.IsBrief = true; s.serve(5*time.Second, 20, 20) }, problem.Warning},
	} {
		s := newVisitedSite()
		if c.play(s); s.worst != c.want {
			t.Errorf("%s: got %q, want %q", name, s.worst, c.want)
		}
	}
}

func TestErrorsBesideAFailureEndWithIt(t *testing.T) {
	s := newVisitedSite()
	s.failures = []problem.ID{problem.PartDown.Of("e", "db", "shop")}
	s.serve(10*time.Second, 50, 50)
	s.expect(t, "critical users of shop get errors: 100 %")

	s.failures = nil
	s.serve(5*time.Second, 50, 0)
	s.expect(t, "")
}

func TestErrorsUnderAHoldDoNotCountAfterwards(t *testing.T) {
	s := newVisitedSite()
	s.limit = 10
	s.isHeld = true
	s.serve(time.Minute, 5, 5)
	s.expect(t, "critical users of shop get errors: 100 %")

	s.isHeld = false
	s.serve(5*time.Second, 5, 1)
	s.expect(t, "")
}
