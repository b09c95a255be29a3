// Package powerrules finds the problems of power, BMCs and hardware.
package powerrules

import (
	"cmp"
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/powerlog"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// Problems returns the power and BMC problems of all hosts, worst first. asked lists the power
// changes requested through Ringside, in any order. quiet maps each host on hold to the
// reason for the hold; for those hosts, critical problems become warnings and warnings are
// dropped. A problem shared by many hosts in a rack or site is reported once.
func Problems(f *fleet.Fleet, s *watch.State, asked []powerlog.Request, quiet map[string]string, now time.Time) []problem.Problem {
	by := make(map[string][]powerlog.Request, len(asked))
	for _, request := range asked {
		by[request.Host] = append(by[request.Host], request)
	}

	var found matches
	unread := unreadHealth{}
	reading := new(hostReading) // reused, since most of thousands of hosts have no problem
	for _, h := range f.Hosts {
		if h.BMC == nil {
			continue
		}
		found.countBMC(h)
		facts, entry := bmcstate.Latest(s, h.Name)
		if !entry.Heard {
			continue // not polled yet
		}

		*reading = hostReading{Host: h, entry: entry, facts: facts, asked: by[h.Name], now: now}
		if quiet[h.Name] == "" {
			unread.add(reading)
		}

		for _, rules := range hostRules {
			for _, r := range rules {
				if r.applies(reading) {
					troubled := *reading
					found.add(&troubled, r, quiet[h.Name])
					break
				}
			}
		}
	}
	out := append(found.problems(), unread.problems()...)
	problem.Sort(out)
	return out
}

// hostReading is the input to a hostRule.
type hostReading struct {
	fleet.Host
	entry watch.Entry
	facts *bmcstate.Facts // nil if never polled
	asked []powerlog.Request
	now   time.Time
}

// Time limits for power problems.
const (
	silentGrace  = 30 * time.Second // a previously reachable BMC may miss two polls
	askedWindow  = 24 * time.Hour   // how long a request can account for the current state
	changeWindow = time.Hour        // how long an unexpected power-on is reported
	overdueAfter = 10 * time.Minute
)

// isFresh reports whether the facts are current. A silent BMC is reported separately.
func (h *hostReading) isFresh() bool { return h.facts != nil && h.entry.Err == nil }

// hasChangedTo reports whether the host changed, or is changing, to the given state.
func (h *hostReading) hasChangedTo(to bmcstate.Power) bool {
	if !h.isFresh() || h.facts.Changed.IsZero() {
		return false
	}
	return powerlog.FinalState(h.facts.Power) == to && h.now.Sub(h.facts.Changed) >= powerlog.Grace
}

// wasReadOffAfter reports whether a reading since that time shows the host off.
func (h *hostReading) wasReadOffAfter(t time.Time) bool {
	return h.isFresh() && h.facts.Power == bmcstate.Off && h.entry.At.After(t)
}

// wasRequested reports whether the last power change was requested.
func (h *hostReading) wasRequested() bool {
	_, ok := powerlog.FindBehind(h.facts, h.asked)
	return ok
}

// lastRequest returns the newest request, or the zero value if there is none.
func (h *hostReading) lastRequest() (last powerlog.Request) {
	for _, request := range h.asked {
		if request.At.After(last.At) {
			last = request
		}
	}
	return last
}

// isOffAfterPowerOn reports whether the host is off although the last request was to power it on.
func isOffAfterPowerOn(h *hostReading) bool {
	if h.isFresh() && h.now.Sub(h.facts.Changed) < powerlog.Grace { // it is about to be reported as unasked
		return false
	}

	request := h.lastRequest()
	wasTurnedOn := request.Want == bmcstate.On && !request.Failed && !request.Until.IsZero()
	return wasTurnedOn && h.wasReadOffAfter(request.Until) && h.now.Sub(request.Until) < askedWindow
}

// isLeftOff reports whether a restart has ended after its first half.
func isLeftOff(h *hostReading) bool {
	request := h.lastRequest()
	gaveUp := request.Restarts() && request.Failed && h.now.Sub(request.Until) < askedWindow
	return gaveUp && h.wasReadOffAfter(request.Until)
}

// isLeftOffUnseen is isLeftOff for a BMC that has not been read since.
func isLeftOffUnseen(h *hostReading) bool {
	request := h.lastRequest()
	gaveUp := request.LeftOff && request.Failed && h.now.Sub(request.Until) < askedWindow
	wasSeenOn := h.facts != nil && h.facts.Power != bmcstate.Off && h.entry.At.After(request.Until)
	return gaveUp && h.entry.Err != nil && !wasSeenOn
}

// isOverdue reports whether the last request timed out or has been pending too long.
func isOverdue(h *hostReading) bool {
	request := h.lastRequest()
	counts := request.Host != "" && !request.Installs && h.now.Sub(request.At) <= askedWindow
	isUnmet := h.isFresh() && h.facts.Power != request.Want && h.facts.Power != bmcstate.Unknown
	if !counts || !isUnmet {
		return false
	}

	isLongPending := request.Until.IsZero() && h.now.Sub(request.At) > overdueAfter
	hasTimedOut := request.Failed && h.entry.At.After(request.Until)
	return isLongPending || hasTimedOut
}

func isUnreachable(h *hostReading) bool {
	if h.entry.Err == nil {
		return false
	}
	switch troubleOf(h.entry.Err) {
	case bmcstate.Silent, bmcstate.Refused, bmcstate.Booting, bmcstate.Other:
		return h.facts == nil || h.now.Sub(h.entry.Since) >= silentGrace
	}
	return true
}

func troubleOf(err error) bmcstate.Trouble {
	return cmp.Or(fleet.TroubleOf(err), bmcstate.Other)
}

// addFailedParts completes the problem of a host's health.
func addFailedParts(p *problem.Problem, facts *bmcstate.Facts) {
	p.Parts = facts.ListFaults()
	if slices.ContainsFunc(p.Parts, func(f bmcstate.Fault) bool { return f.State == bmcstate.Missing }) {
		p.Do = "replace the missing part; if it was removed on purpose, run " + advice.Command("power forget", p.Subject.Name).String()
	}
}
