package alerts_test

import (
	"encoding/json"
	"testing"
	"time"

	"ringside/actions/problem"
	"ringside/backends/fleet"
)

func (s *shop) giveUsersErrors(severity problem.Severity, d time.Duration) {
	service := s.fleet.Services[0]
	s.given = []problem.Problem{{
		ID:       problem.UsersGetErrors.Of(service.Name),
		System:   "services",
		Severity: severity,
		Subject:  service.Target(),
		Service:  service.Name,
		Probe:    problem.NewErrorsProbe(),
		Since:    s.now,

		ErrorsSeen: s.now,
	}}
	s.keepFailing(d)
}

// keepFailing lets some time pass in which every reading has new errors.
func (s *shop) keepFailing(d time.Duration) {
	const interval = 5 * time.Second
	for range d / interval {
		s.given[0].ErrorsSeen = s.now
		s.wait(interval)
	}
}

func TestErrorsThatHaveStoppedPageNobody(t *testing.T) {
	for severity, length := range map[problem.Severity]time.Duration{problem.Critical: 20 * time.Second, problem.Warning: 570 * time.Second} {
		s := newShop(t, 2)
		s.giveUsersErrors(severity, length)
		s.wait(3 * time.Minute)
		s.expect()
	}
}

func TestSomeErrorsPageOnlyAfterTenMinutes(t *testing.T) {
	s := newShop(t, 2)
	s.giveUsersErrors(problem.Warning, 9*time.Minute)
	s.expect()
	s.keepFailing(2 * time.Minute)
	s.expect("warning service/errors/api")

	s.giveUsersErrors(problem.Critical, time.Minute)
	s.expect("resolved", "critical service/errors/api")
}

func TestASiteAndItsUsersErrorsPageOnce(t *testing.T) {
	s := newShop(t, 2)
	began := s.now
	s.set("status", 45*time.Second, "endpoint/api")
	s.giveUsersErrors(problem.Critical, 0)
	s.given[0].Since = began
	s.keepFailing(5 * time.Minute)
	s.expect("critical endpoint/api/status")

	s.given = nil
	s.mend()
	s.expect("resolved")
}

func TestARestartDoesNotPostponeTheAlertForSomeErrors(t *testing.T) {
	for pause, want := range map[time.Duration][]string{time.Minute: {"warning service/errors/api"}, time.Hour: nil} {
		s := newShop(t, 2)
		s.giveUsersErrors(problem.Warning, 8*time.Minute)
		saved, err := json.Marshal(&s.tracker)
		s.must(err)

		s.restartWith(saved)
		s.given = nil
		s.wait(pause)
		s.giveUsersErrors(problem.Warning, 2*time.Minute)
		s.expect(want...)
	}
}

func TestUsersErrorsThatFollowTheirSitesFailurePageNoMore(t *testing.T) {
	s := newShop(t, 2)
	s.set("status", 100*time.Second, "endpoint/api")
	s.giveUsersErrors(problem.Critical, 5*time.Minute)
	s.expect("critical endpoint/api/status")
}

func TestUsersErrorsOfAnAcknowledgedOutagePageNoMore(t *testing.T) {
	s := newShop(t, 2)
	s.set("status", 100*time.Second, "endpoint/api")
	s.acknowledge(s.snap.Problems[0])
	s.giveUsersErrors(problem.Critical, 5*time.Minute)
	s.expect("critical endpoint/api/status")
}

func TestAcknowledgingAnyPageOrPartCoversUsersErrors(t *testing.T) {
	service := fleet.Service{Name: "api"}
	for _, acked := range []problem.Problem{
		{ID: "endpoint/home/status", Subject: fleet.Target{Kind: fleet.KindEndpoint, Name: "home"}, Service: "api", Probe: problem.NewErrorsProbe()},
		{ID: problem.PartDown.Of("web2", "db", "api"), Subject: service.Target()},
	} {
		s := newShop(t, 2)
		acked.Severity = problem.Critical
		s.acknowledge(acked)
		s.giveUsersErrors(problem.Critical, 5*time.Minute)
		s.expect()

		s.set("status", 2*time.Minute, "endpoint/api")
		s.expect("critical endpoint/api/status")
	}
}
