package servicerules

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/fleet/advice"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

const (
	errorsLast = 45 * time.Second // before they are a problem

	// A release is blamed for errors that begin within blamedFor, or that rise by clearRise percentage points.
	blamedFor = time.Hour
	clearRise = 25

	// Errors are over after calmAfter with a low share, or sooner, once enough requests have succeeded in a row.
	calmAfter     = time.Minute
	curedAfter    = 20 * time.Second
	errorsKeptFor = 5 * time.Minute

	// A single command sees only seconds, so it reports fewer errors.
	enoughInBrief = traffic.EnoughErrors / 2
)

// ErrorWatch finds the services whose users get server errors, from the counts of their proxies. The zero
// value is ready to use. It is not safe for concurrent use.
type ErrorWatch struct {
	byService map[string]*errorHistory
}

// reading has a service's totals at one time.
type reading struct {
	sitecheck.Counts
	at time.Time
}

// errorHistory is what the users of one release have got.
type errorHistory struct {
	countedSince time.Time // changes when users move to another release
	readings     []reading // from the last one before the errors began
	began        time.Time
	firstError   time.Time // the readings that had them
	lastError    time.Time
	hasLasted    bool
	peakPercent  float64
	wasBlamed    bool // on a release
	wasHeld      bool
	usual        usualErrors
}

// usualErrors are those that had lasted when a release began.
type usualErrors struct {
	percent float64
	at      time.Time
}

// Circumstances are what else is known about a service whose errors are counted.
type Circumstances interface {
	IsDownAsPlanned(s *deployed.Service) bool
	IsSilencedByHold(s *deployed.Service) bool
	ListFailures(s *deployed.Service) []problem.ID // of its pages and parts
}

// Problems returns one for each service whose users get errors.
func (w *ErrorWatch) Problems(services []deployed.Service, around Circumstances) (out []problem.Problem) {
	earlier := w.byService
	w.byService = map[string]*errorHistory{}

	for i := range services {
		s := &services[i]
		usage := sumUsage(s)
		if usage.Since.IsZero() || !s.ErrorLimit.IsReachedBy(100) {
			continue
		}

		h := cmp.Or(earlier[s.Name], &errorHistory{})
		w.byService[s.Name] = h
		h.update(s, usage, around)
		if p, isFound := h.findProblem(s, usage, around); isFound {
			out = append(out, p)
		}
	}
	return out
}

// update starts counting afresh for another release, and after a run's downtime or a hold.
func (h *errorHistory) update(s *deployed.Service, usage traffic.Usage, around Circumstances) {
	if !h.countedSince.Equal(usage.Since) {
		h.restartForRelease(reading{at: usage.Since})
		h.countedSince = usage.Since
	}

	now := reading{usage.Counts, usage.At}
	isHeld := around.IsSilencedByHold(s)
	if now.Errors > h.readings[0].Errors && around.IsDownAsPlanned(s) {
		h.restartForRelease(now)
	} else if h.wasHeld && !isHeld {
		h.restart(now)
	}
	h.wasHeld = isHeld
	h.add(s, now)
}

// findProblem reports errors that have lasted. Beside a failure of the service, or to a command, it reports them sooner.
func (h *errorHistory) findProblem(s *deployed.Service, usage traffic.Usage, around Circumstances) (_ problem.Problem, isFound bool) {
	recent := h.sumRecent()
	isHigh := s.ErrorLimit.IsReachedBy(recent.ErrorPercent())
	if !h.hasLasted && !isHigh {
		return problem.Problem{}, false
	}

	failures := around.ListFailures(s)
	isSeenByCommand := usage.IsBrief && recent.Errors >= enoughInBrief
	accompaniesFailure := failures != nil && recent.Errors >= traffic.EnoughErrors
	if !h.hasLasted && !isSeenByCommand && !accompaniesFailure {
		return problem.Problem{}, false
	}

	// The share alone is not urgent: at night, one bot or forgotten tab makes most of a small website's requests.
	p := h.describe(s)
	hasOwnLimit := s.ErrorLimit != 0
	h.wasBlamed = h.followsRelease(s)
	switch {
	case hasOwnLimit, h.wasBlamed:
		p.Severity = problem.Critical
	case failures != nil:
		p.Severity = problem.Critical
		p.SharesAlert = failures
	}
	if usage.IsBrief && !h.hasLasted {
		p.Since = time.Time{} // perhaps long ago
	}
	return p, true
}

// followsRelease reports whether the errors began soon after a release that replaced another.
func (h *errorHistory) followsRelease(s *deployed.Service) bool {
	replaced, hasReplaced := s.LastReplacement()
	goesOnAsBefore := h.began.Sub(h.usual.at) < errorsKeptFor && h.sumRecent().ErrorPercent() < h.usual.percent+clearRise
	beganSoonAfter := h.firstError.After(replaced.Began) && h.began.Sub(replaced.Ended) < blamedFor
	return hasReplaced && beganSoonAfter && !goesOnAsBefore
}

func sumUsage(s *deployed.Service) (sum traffic.Usage) {
	for _, proxy := range s.Proxies {
		if proxy.Rates == nil {
			continue
		}

		usage := proxy.Rates.Users
		sum.Counts = sum.Plus(usage.Counts)
		sum.IsBrief = usage.IsBrief
		if usage.Since.After(sum.Since) {
			sum.Since = usage.Since
		}
		if usage.At.After(sum.At) {
			sum.At = usage.At
		}
	}
	return sum
}

func (h *errorHistory) restart(from reading) {
	*h = errorHistory{countedSince: h.countedSince, readings: []reading{from}, began: from.at, wasHeld: h.wasHeld, usual: h.usual}
}

// restartForRelease remembers errors that have lasted, so that the new release is not blamed for a bot that goes on.
func (h *errorHistory) restartForRelease(from reading) {
	if h.hasLasted && !h.wasBlamed {
		h.usual = usualErrors{percent: h.sumRecent().ErrorPercent(), at: from.at}
	}
	h.restart(from)
}

func (h *errorHistory) last() reading { return h.readings[len(h.readings)-1] }

// add ignores a reading that it has already, so a proxy that cannot be read changes nothing.
func (h *errorHistory) add(s *deployed.Service, now reading) {
	previous := h.last()
	if !now.at.After(previous.at) {
		return
	}
	h.readings = append(h.readings, now)
	for len(h.readings) > 2 && now.at.Sub(h.readings[0].at) > errorsKeptFor {
		h.readings = h.readings[1:]
	}

	lowPercent := s.ErrorLimit.Percent() / 2
	if h.isOver(lowPercent) {
		h.restart(now)
		return
	}
	if now.Errors > previous.Errors {
		h.firstError = cmp.Or(h.firstError, now.at)
		h.lastError = now.at
	}

	recent := h.sumRecent()
	h.peakPercent = max(h.peakPercent, recent.ErrorPercent())
	isEnough := now.at.Sub(h.began) >= errorsLast && recent.Errors >= traffic.EnoughErrors
	goesOn := now.Minus(previous.Counts).ErrorPercent() >= lowPercent
	if isEnough && goesOn && s.ErrorLimit.IsReachedBy(recent.ErrorPercent()) {
		h.hasLasted = true
	}
}

func (h *errorHistory) isOver(lowPercent float64) bool {
	if inCalm := h.sumSince(calmAfter); inCalm.ErrorPercent() < lowPercent {
		return true
	}

	inCure := h.sumSince(curedAfter)
	expected := float64(inCure.Responses) * h.peakPercent / 100
	return inCure.ErrorPercent() < lowPercent && expected-float64(inCure.Errors) >= traffic.EnoughErrors
}

// sumSince returns the counts of the last span, or of as much of it as is known.
func (h *errorHistory) sumSince(span time.Duration) sitecheck.Counts {
	from := h.readings[0]
	for _, r := range h.readings {
		if h.last().at.Sub(r.at) >= span {
			from = r
		}
	}
	return h.last().Minus(from.Counts)
}

// sumRecent returns the counts of the last 45 s, or of more on a quiet site. If it can, it leaves out the
// first interval, in which the errors had only begun.
func (h *errorHistory) sumRecent() (recent sitecheck.Counts) {
	for i, r := range slices.Backward(h.readings) {
		recent = h.last().Minus(r.Counts)
		isLongEnough := h.last().at.Sub(r.at) >= errorsLast || i <= 1
		if isLongEnough && recent.Errors >= traffic.EnoughErrors {
			break
		}
	}
	return recent
}

func (h *errorHistory) describe(s *deployed.Service) problem.Problem {
	recent := h.sumRecent()
	p := newProblem(s, problem.UsersGetErrors.Of(s.Name), problem.Warning)
	p.Text = fmt.Sprintf("users of %s get errors: %.0f %%", s.Name, recent.ErrorPercent())
	p.Why = fmt.Sprintf("its proxy counts a server error for %d of the last %d requests", recent.Errors, max(recent.Responses, recent.Errors))
	p.Since = h.began
	p.ErrorsSeen = h.lastError
	p.Service = s.Name
	p.Probe = problem.NewErrorsProbe()
	p.Advise("read its logs: %s; max_error_percent sets the share from which this is urgent", advice.Command("services logs", s.Name))
	return p
}
