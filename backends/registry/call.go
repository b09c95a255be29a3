package registry

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"
)

// A call is one operation on a registry. It is passed in the context through the library to
// the transport, which records the outcome in it.
type call struct {
	mount    string        // repository an upload may mount its blob from
	patience time.Duration // maximum total wait when asked to back off
	stats    *Stats        // optional request and byte counters
	upload   *upload       // the blob being uploaded; nil for other calls
	bare     bool          // strip the mount request that the library adds to an upload
	from     int64         // offset at which to start reading a blob
	sample   bool          // one byte of the blob is read, and asked for again only once
	subject  string        // the manifest's subject, if we maintain its referrers list ourselves
	pages    *pager        // the list being read; nil for other calls

	mu     sync.Mutex
	seen   attempt
	waited time.Duration
	kept   int64 // bytes of list pages read so far
	over   bool  // the transport gave up; further retries by the library fail

	unlisted bool // the registry cannot list referrers
}

// attempt describes a failed request.
type attempt struct {
	status int
	says   string   // the registry's error message, sanitized
	codes  []string // the registry's error codes
	wait   time.Duration
	err    error
}

// mayPass reports whether the same request might succeed later.
func (a attempt) mayPass() bool {
	return a.err != nil || a.status == http.StatusTooManyRequests || a.status >= 500 && a.status != http.StatusNotImplemented
}

type callKey struct{}

func withCall(ctx context.Context, c *call) context.Context {
	return context.WithValue(ctx, callKey{}, c)
}

// callOf returns the call in ctx. It never returns nil.
func callOf(ctx context.Context) *call {
	if c, ok := ctx.Value(callKey{}).(*call); ok {
		return c
	}
	return &call{}
}

func (c *call) last() attempt {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.seen
}

func (c *call) saw(a attempt) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen = a
}

// giveUp prevents any further attempts.
func (c *call) giveUp() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.over = true
}

func (c *call) gaveUp() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.over
}

// errGaveUp is returned to the library after giveUp. The last attempt holds the real cause.
var errGaveUp = errors.New("gave up")

// mayWait reports whether a wait of d fits in the remaining wait budget, and deducts it if
// so.
func (c *call) mayWait(d time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waited+d > c.patience {
		return false
	}
	c.waited += d
	return true
}

// pageCost is added to the size of each list page, so that an endless chain of pages hits
// the limit. 10,000 tags at 50 per page take 200 pages.
const pageCost = 16 << 10

// mayKeep adds n to the size of a list and reports whether it is still within the limit.
func (c *call) mayKeep(n int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.kept += n
	return c.kept <= maxDocument
}

// Stats counts the requests and bytes exchanged with one registry.
type Stats struct {
	mu       sync.Mutex
	requests int
	up, down int64
}

func (s *Stats) request() {
	if s == nil {
		return
	}
	s.mu.Lock()
	s.requests++
	s.mu.Unlock()
}

func (s *Stats) bytes(up, down int64) {
	if s == nil {
		return
	}
	s.mu.Lock()
	s.up += up
	s.down += down
	s.mu.Unlock()
}

// Sum returns the number of requests and the body bytes sent and received.
func (s *Stats) Sum() (requests int, up, down int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests, s.up, s.down
}
