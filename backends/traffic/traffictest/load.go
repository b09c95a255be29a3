package traffictest

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// Load generates traffic during a swap: fast GET and POST workers on keep-alive connections,
// slow requests, and upgraded streams that reconnect when cut. It implements HTTP/1.1
// itself, because ordinary clients hide failures.
type Load struct {
	URL     string
	Host    string
	Fast    int           // workers that pause briefly between requests
	Pause   time.Duration // for the fast workers; default 4 ms
	Slow    int           // workers whose requests take 400 ms
	Streams int
}

// patience is the timeout for everything that the load waits for. It is long so that a busy
// machine does not cause failures.
const patience = 30 * time.Second

// Standard returns the load used for the tables in docs/development/performance.md.
func Standard(base string) Load {
	return Load{URL: base, Host: "demo.local", Fast: 16, Slow: 4, Streams: 5}
}

// Result summarises a load run.
type Result struct {
	Requests   int64
	Failed     int64 // non-200 responses, or no response on a fresh connection
	Reset      int64 // failures caused by a proxy reset
	IdleClosed int64 // keep-alive connections closed silently; the request was retried
	Cut        int64 // streams that ended before the load did
	Slowest    time.Duration
	By         map[string]int64 // response counts by X-Served-By
	First      string           // the first failure
}

// Unexpected returns the number of failures beyond those expected for this kind of proxy.
// Caddy reloads on each swap and occasionally resets a connection that arrives at that
// moment, so it is allowed one reset per swap. Other proxies are allowed no failures.
func (r Result) Unexpected(kind string, swaps int64) int64 {
	if kind == "caddy" {
		return r.Failed - min(r.Reset, swaps)
	}
	return r.Failed
}

// Add returns the sum of two results.
func (r Result) Add(o Result) Result {
	by := map[string]int64{}
	maps.Copy(by, r.By)
	for name, n := range o.By {
		by[name] += n
	}
	return Result{r.Requests + o.Requests, r.Failed + o.Failed, r.Reset + o.Reset, r.IdleClosed + o.IdleClosed, r.Cut + o.Cut,
		max(r.Slowest, o.Slowest), by, cmp.Or(r.First, o.First)}
}

func (r Result) String() string {
	return fmt.Sprintf("%d requests, %d failed (%d reset), %d idle closed, %d streams cut, slowest %v, by %v", r.Requests, r.Failed, r.Reset, r.IdleClosed, r.Cut, r.Slowest.Round(time.Millisecond), r.By)
}

// Running is a load in progress.
type Running struct {
	load Load
	host string
	stop chan struct{}
	once sync.Once
	wg   sync.WaitGroup

	requests, failed, reset, idle, cut, slowest atomic.Int64
	open                                        atomic.Int64 // upgraded streams currently open
	mu                                          sync.Mutex
	by                                          map[string]int64
	first                                       string
}

// Start starts the load. It stops when the test ends, if not sooner.
func (l Load) Start(t testing.TB) *Running {
	t.Helper()
	u, err := url.Parse(l.URL)
	if err != nil {
		t.Fatal(err)
	}
	if l.Pause == 0 {
		l.Pause = 4 * time.Millisecond
	}
	r := &Running{load: l, host: u.Host, stop: make(chan struct{}), by: map[string]int64{}}
	for i := range l.Fast {
		r.worker(func(c *conn) {
			if i%2 == 0 {
				r.request(c, "GET / HTTP/1.1\r\n", "")
			} else {
				r.request(c, "POST / HTTP/1.1\r\nContent-Length: 4\r\n", "ping")
			}
			r.pause(l.Pause)
		})
	}
	for range l.Slow {
		r.worker(func(c *conn) { r.request(c, "GET /slow?ms=400 HTTP/1.1\r\n", "") })
	}
	for range l.Streams {
		r.worker(r.stream)
	}
	t.Cleanup(func() { r.Stop() })
	return r
}

// Stop stops the load and returns the result.
func (r *Running) Stop() Result {
	r.once.Do(func() { close(r.stop) })
	r.wg.Wait()
	return r.Result()
}

// Result returns the result so far.
func (r *Running) Result() Result {
	r.mu.Lock()
	defer r.mu.Unlock()
	by := map[string]int64{}
	for k, v := range r.by {
		by[k] = v
	}
	return Result{r.requests.Load(), r.failed.Load(), r.reset.Load(), r.idle.Load(), r.cut.Load(), time.Duration(r.slowest.Load()), by, r.first}
}

// Warm waits until all workers and streams have started.
func (r *Running) Warm(t testing.TB) {
	t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(5 * time.Millisecond) {
		if int(r.open.Load()) == r.load.Streams && r.requests.Load() >= int64(2*(r.load.Fast+r.load.Slow)) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the load did not begin: %v, first failure: %s", r.Result(), r.Result().First)
		}
	}
}

type conn struct {
	net.Conn
	r    *bufio.Reader
	used bool // the connection has served a request
}

func (r *Running) worker(turn func(*conn)) {
	r.wg.Add(1)
	go func() {
		defer r.wg.Done()
		c := &conn{}
		for !r.stopped() {
			turn(c)
		}
		c.drop()
	}()
}

func (c *conn) drop() {
	if c.Conn != nil {
		c.Close()
	}
	c.Conn, c.used = nil, false
}

func (r *Running) stopped() bool {
	select {
	case <-r.stop:
		return true
	default:
		return false
	}
}

func (r *Running) pause(d time.Duration) {
	select {
	case <-r.stop:
	case <-time.After(d):
	}
}

func (r *Running) fail(format string, args ...any) {
	r.failed.Add(1)
	for _, arg := range args {
		if err, ok := arg.(error); ok && errors.Is(err, syscall.ECONNRESET) {
			r.reset.Add(1)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.first == "" {
		r.first = fmt.Sprintf("%s ", time.Now().Format("15:04:05.000")) + fmt.Sprintf(format, args...)
	}
}

func (c *conn) dial(host string) error {
	if c.Conn != nil {
		return nil
	}
	raw, err := net.DialTimeout("tcp", host, patience)
	if err == nil {
		c.Conn, c.r, c.used = raw, bufio.NewReader(raw), false
	}
	return err
}

// request sends one request on the keep-alive connection. If that connection closes before
// any response arrives, it retries on a fresh one.
func (r *Running) request(c *conn, head, body string) {
	began := time.Now()
	r.requests.Add(1)
	for {
		if err := c.dial(r.host); err != nil {
			r.fail("connect: %v", err)
			r.pause(5 * time.Millisecond)
			return
		}
		c.SetDeadline(time.Now().Add(patience))
		_, err := io.WriteString(c, head+"Host: "+r.load.Host+"\r\n\r\n"+body)
		if err == nil {
			_, err = c.r.Peek(1)
		}
		if err != nil {
			reused := c.used
			c.drop()
			if reused && !isTimeout(err) {
				r.idle.Add(1)
				continue
			}
			r.fail("%s: no answer: %v", strings.Fields(head)[0], err)
			return
		}
		break
	}
	res, err := http.ReadResponse(c.r, nil)
	var said []byte
	if err == nil {
		said, err = io.ReadAll(io.LimitReader(res.Body, 200))
		if err == nil {
			_, err = io.Copy(io.Discard, res.Body)
		}
		res.Body.Close()
	}
	switch {
	case err != nil:
		r.fail("broken answer: %v", err)
		c.drop()
		return
	case res.StatusCode != http.StatusOK:
		r.fail("%s by %q: %s", res.Status, res.Header.Get("X-Served-By"), strings.TrimSpace(string(said)))
	}
	c.used = true
	if res.Close {
		c.drop()
	}
	r.count(res.Header.Get("X-Served-By"))
	took := int64(time.Since(began))
	for {
		slowest := r.slowest.Load()
		if took <= slowest || r.slowest.CompareAndSwap(slowest, took) {
			return
		}
	}
}

func isTimeout(err error) bool {
	var n net.Error
	return errors.As(err, &n) && n.Timeout()
}

func (r *Running) count(by string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.by[by]++
}

// stream opens an upgraded stream and reads it until it is cut or the load ends.
func (r *Running) stream(c *conn) {
	if err := c.dial(r.host); err != nil {
		r.fail("stream: connect: %v", err)
		r.pause(20 * time.Millisecond)
		return
	}
	defer c.drop()
	c.SetDeadline(time.Now().Add(patience))
	fmt.Fprintf(c, "GET /stream HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: ticks\r\n\r\n", r.load.Host)
	res, err := http.ReadResponse(c.r, nil)
	switch {
	case r.stopped():
		return
	case err != nil: // cut during the upgrade
		r.cut.Add(1)
		return
	case res.StatusCode != http.StatusSwitchingProtocols:
		r.fail("stream: not upgraded: %s", res.Status)
		r.pause(20 * time.Millisecond)
		return
	}
	r.open.Add(1)
	defer r.open.Add(-1)
	for !r.stopped() {
		c.SetDeadline(time.Now().Add(patience))
		if _, err := c.r.ReadByte(); err != nil {
			if !r.stopped() {
				r.cut.Add(1)
			}
			return
		}
	}
}
