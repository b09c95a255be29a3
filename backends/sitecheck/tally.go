package sitecheck

import "sync"

// Counts has a number of responses, and of the server errors among them.
type Counts struct {
	Responses int64 `json:"responses"`
	Errors    int64 `json:"errors"`
}

// Plus returns the sum.
func (c Counts) Plus(other Counts) Counts {
	return Counts{c.Responses + other.Responses, c.Errors + other.Errors}
}

// Minus returns the difference.
func (c Counts) Minus(other Counts) Counts {
	return Counts{c.Responses - other.Responses, c.Errors - other.Errors}
}

// ErrorPercent returns the share of the errors, or 0 without a response.
func (c Counts) ErrorPercent() float64 {
	return 100 * float64(c.Errors) / float64(max(c.Responses, c.Errors, 1))
}

// Tally counts the responses to this process's own requests to one site, which a proxy takes for those of
// users. It is safe for concurrent use. A nil Tally counts nothing.
type Tally struct {
	mu     sync.Mutex
	counts Counts
}

// Add counts a response, if there was one.
func (t *Tally) Add(r Response) {
	if t == nil || r.Status == 0 {
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts.Responses++
	if r.IsServerError() {
		t.counts.Errors++
	}
}

// Counts returns the totals.
func (t *Tally) Counts() Counts {
	if t == nil {
		return Counts{}
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	return t.counts
}
