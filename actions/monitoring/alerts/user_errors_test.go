package alerts_test

import (
	"encoding/json"
	"testing"
	"time"

	"ringside/actions/problem"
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
	}}
	s.wait(d)
}

func TestSomeErrorsPageOnlyAfterTenMinutes(t *testing.T) {
	s := newShop(t, 2)
	s.giveUsersErrors(problem.Warning, 9*time.Minute)
	s.expect()
	s.wait(2 * time.Minute)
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
	s.wait(5 * time.Minute)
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
