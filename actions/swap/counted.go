package swap

import "ringside/backends/traffic"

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
