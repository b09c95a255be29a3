package deploy

import (
	"fmt"
	"time"

	"ringside/actions/running/verdict"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// Thresholds for an outage of the live site.
const (
	shortestOutage = 2 * time.Second  // from the first failed request to the end of a later one
	cleanResponses = 10               // in a row, after which users' errors have ended
	cleanTime      = 30 * time.Second // the same on a quiet site
	leastExcess    = 5                // percentage points above twice the usual error rate
)

// outageMeter decides from test requests and from a proxy's counts whether the live site fails.
type outageMeter struct {
	page          failureStreak
	users         errorStreak
	hadPageFailed bool // at the last update

	outage verdict.Outage // its Began is zero until there is one
	ended  time.Duration  // the length of the outages that are over

	abandoned int64 // requests whose users have given up since the last update

	// Users' errors.
	unconfirmed int64 // since a streak began that is no outage yet
	recovered   int64 // in the outages that are over
}

// failureStreak has the consecutive failures of a page that has worked.
type failureStreak struct {
	count       int
	first, last time.Time
	why         string
}

func (s *failureStreak) add(sent, ended time.Time, why string) {
	if s.count == 0 {
		s.first = sent
	}
	s.count++
	s.last = ended
	s.why = why
}

func (s failureStreak) isOutage() bool { return s.count > 1 && s.last.Sub(s.first) >= shortestOutage }

// errorStreak has users' responses since they began to get unusually many server errors.
type errorStreak struct {
	usual float64 // the error rate before the deploy, in percent

	sitecheck.Counts
	first, last time.Time
	clean       int64 // responses since the last error
}

func (s *errorStreak) add(at time.Time, more sitecheck.Counts) {
	if s.Errors == 0 {
		s.first = at
	}
	s.Counts = s.Plus(more)
	s.clean += more.Responses
	if more.Errors > 0 {
		s.last = at
		s.clean = 0
	}

	hasEnded := s.clean >= cleanResponses || at.Sub(s.last) >= cleanTime
	if hasEnded || s.ErrorPercent() < 2*s.usual+leastExcess {
		*s = errorStreak{usual: s.usual}
	}
}

func (s errorStreak) isOutage() bool {
	return s.Errors >= traffic.EnoughErrors && s.last.Sub(s.first) >= shortestOutage
}

func (m *outageMeter) isFailing() bool { return !m.outage.Began.IsZero() && !m.outage.IsOver }

// update takes what users have got since the last call, and the job that runs or "". It reports whether
// there is news of an outage.
func (m *outageMeter) update(now time.Time, users sitecheck.Counts, job string) (hasNews bool) {
	m.users.add(now, users.Plus(sitecheck.Counts{Responses: m.abandoned, Errors: m.abandoned}))
	m.abandoned = 0
	m.unconfirmed += users.Errors
	if m.hadPageFailed && !m.page.isOutage() { // the page explains the errors so far
		m.users = errorStreak{usual: m.users.usual}
	}
	m.hadPageFailed = m.page.isOutage()

	switch {
	case m.page.isOutage():
		m.noteFailure(m.page.first, m.page.last, m.page.why, job)
	case m.users.isOutage():
		m.noteFailure(m.users.first, m.users.last, fmt.Sprintf("%.0f %% of users' requests failed", m.users.ErrorPercent()), job)
	case m.isFailing():
		m.outage.IsOver = true
		m.outage.Since = now
		m.ended = m.outage.Lasted
		m.outage.Errors += m.unconfirmed
		m.recovered = m.outage.Errors
		m.unconfirmed = 0
	default:
		if m.page.count == 0 && m.users.Errors == 0 {
			m.unconfirmed = 0
		}
		return false
	}
	return true
}

func (m *outageMeter) noteFailure(first, last time.Time, why, job string) {
	o := &m.outage
	if !m.isFailing() {
		o.IsOver = false
		o.Since = first
		o.Why = why
	}
	if o.Began.IsZero() {
		o.Began = first
	}
	if o.Job == "" {
		o.Job = job
	}

	o.Lasted = max(o.Lasted, m.ended+last.Sub(o.Since))
	o.Errors += m.unconfirmed
	m.unconfirmed = 0
}
