package swap

import (
	"ringside/actions/services/gate"
	"ringside/backends/base/human"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// counted holds a proxy's counters for one colour since the proxy started. They include test
// requests and earlier releases, so only the difference between two readings says anything
// about a release.
type counted struct {
	Requests int64 `json:"requests"` // -1 if unknown
	Errors   int64 `json:"errors"`
}

func countedBy(s traffic.Side) counted { return counted{s.Requests, s.Errors} }

// since returns the change since an earlier reading. It returns false if the proxy has no
// counters or they were reset.
func (c counted) since(before counted) (counted, bool) {
	gone := counted{c.Requests - before.Requests, c.Errors - before.Errors}
	return gone, min(c.Requests, c.Errors, before.Requests, before.Errors, gone.Requests, gone.Errors) >= 0
}

func (c counted) percent() float64 {
	if c.Requests == 0 {
		return 0
	}
	return 100 * float64(c.Errors) / float64(c.Requests)
}

func (c counted) String() string {
	return human.Count(c.Errors, "error") + " in " + human.Count(c.Requests, "response")
}

// Thresholds for judging an error rate.
const (
	enough = 20 // responses needed for a baseline, or for a verdict before the watch is over
	stray  = 2  // errors that never count against a release
)

// exceeds reports whether the error rate is above the allowed percentage. Unless isStrict is set, the
// excess must be more than chance would explain.
func (c counted) exceeds(allowed float64, isStrict bool) bool {
	if c.Errors <= stray || c.percent() <= allowed {
		return false
	}
	return isStrict || (c.Requests >= enough && c.asCounts().ExceedsRate(allowed))
}

func (c counted) asCounts() sitecheck.Counts {
	return sitecheck.Counts{Responses: c.Requests, Errors: c.Errors}
}

// meter adds up what users got from one colour through one proxy, across resets of its
// counters.
type meter struct {
	sum      counted
	success  gate.Meter
	baseline gate.Requests // what the old colour got before
	last     *counted      // nil before the first reading
	probes   int64         // the watch's own good requests among sum
	logins   int64         // its own requests that have got an excused 401 or 403
	blind    string        // why the latest reading has no counts, or ""
	partial  *traffic.Gap  // why sum may lack responses, or nil

	before gate.Baseline
}

// read takes a reading.
func (m *meter) read(now counted) {
	if now.Requests < 0 {
		return
	}
	if m.last != nil {
		if gone, ok := now.since(*m.last); ok {
			m.sum = counted{m.sum.Requests + gone.Requests, m.sum.Errors + gone.Errors}
		}
	}
	m.last = &now
}

// users returns the sum without the watch's own good requests.
func (m *meter) users() counted {
	return counted{max(m.sum.Requests-m.probes, m.sum.Errors), m.sum.Errors}
}
