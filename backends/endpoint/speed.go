package endpoint

import (
	"net/netip"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// Sluggish is the kind of the finding that a site answers, but slowly.
const Sluggish = "sluggish"

// usualSlowAfter is how long a production site may take to begin its answer.
const usualSlowAfter = 5 * time.Second

// slowLimit returns the wait from which the site counts as slow, or 0 if it is not judged. A slow site
// must become clearly faster, or it would flap.
func (m *monitor) slowLimit() time.Duration {
	limit := m.target.SlowAfter
	if limit == 0 && fleet.IsProduction(m.target.Environment) {
		limit = usualSlowAfter
	}
	if m.wasSlow {
		return limit * 4 / 5
	}
	return limit
}

func (m *monitor) isSlow(wait Millis) bool {
	limit := m.slowLimit()
	return limit > 0 && wait.Duration() > limit
}

// Wait returns the time to the first byte of the page, after its redirects, or 0 if no page is served.
// The quickest leg counts, since the legs of one probe may queue behind each other.
func (a *Address) Wait() (wait Millis) {
	for _, l := range a.Legs {
		if l.State == Works && (wait == 0 || l.FirstByte < wait) {
			wait = l.FirstByte
		}
	}
	if wait == 0 {
		return 0
	}
	return wait + a.Legs[h1].redirectWait
}

// judgeSpeed adds one finding, for all addresses that are slow.
func (m *monitor) judgeSpeed(r *Report) {
	if r.wasBusy && !m.wasSlow {
		return
	}

	var slow []netip.AddrPort
	var longest Millis
	for _, a := range r.Addresses {
		if m.isSlow(a.Wait()) {
			slow = append(slow, a.At)
			longest = max(longest, a.Wait())
		}
	}

	m.wasSlow = slow != nil
	if !m.wasSlow {
		return
	}
	r.Findings = append(r.Findings, Finding{
		Kind:  Sluggish,
		Level: Warning,
		Text:  "is slow: takes " + human.Span(longest.Duration()) + " to answer" + r.on(slow),
		Users: "visitors wait",
		Fix:   "check the load of its hosts and its database; if this is usual, set slow_after on its endpoint",
		At:    slow,
	})
}
