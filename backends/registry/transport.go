package registry

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/network"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Limits on requests to a registry.
const (
	dialLimit    = 10 * time.Second
	answerLimit  = 20 * time.Second // for a request without a body, excluding time in the queue
	storeLimit   = 5 * time.Minute  // from the end of a body to the response; verifying a large blob is slow
	maxDocument  = 32 << 20         // bytes in any response other than a blob
	maxReplay    = 8 << 20          // bytes of a request body buffered for retries
	maxRetries   = 4                // per request, on transient errors
	longestAsked = 10 * time.Minute // cap on Retry-After
	nearLimit    = 5 * time.Millisecond
	nearBuffer   = 256 << 10
)

// transport carries all requests to a registry. It enforces the registry's limits, honours
// Retry-After, retries replayable requests, resumes interrupted downloads, and records
// statistics and failures in the call.
type transport struct {
	spec  fleet.Registry
	base  *bound.Transport
	slots slots
	rate  *pace
	gate  gate
	basic atomic.Pointer[string] // last accepted Basic Authorization header
}

func newTransport(spec fleet.Registry) (*transport, error) {
	conf := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: spec.SkipVerify}

	roots, err := ownfile.ReadCA(spec.CA)
	switch {
	case errors.Is(err, ownfile.ErrNoCertificate):
		return nil, &reason{Trouble: BadTLS, Why: spec.CA + " contains no certificate", Hint: "check the \"ca\" setting"}
	case err != nil:
		return nil, &reason{Trouble: BadTLS, Why: "its CA file cannot be read: " + sanitize.Line(err.Error()), Hint: "check the \"ca\" setting"}
	}
	conf.RootCAs = roots
	concurrency := max(1, spec.Concurrency)
	return &transport{
		spec: spec, slots: newSlots(spec), rate: newPace(int64(spec.Rate)),
		base: bound.NewTransport(&http.Transport{
			Proxy:                 http.ProxyFromEnvironment,
			DialContext:           dial,
			TLSClientConfig:       conf,
			TLSHandshakeTimeout:   dialLimit,
			ResponseHeaderTimeout: storeLimit,
			MaxIdleConnsPerHost:   concurrency + 2*max(1, spec.Streams),
			IdleConnTimeout:       30 * time.Second,
			DisableCompression:    true,
			WriteBufferSize:       firstPart,
			ReadBufferSize:        64 << 10,
		}, bound.Rule{Kind: bound.Free}.Always), // size limits are applied by the once and receive methods
	}, nil
}

// RoundTrip sends a request, retrying if that might help.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	c := callOf(req.Context())
	if c.gaveUp() {
		return nil, errGaveUp
	}
	req, page := c.pages.aim(req)
	if !page && c.pages != nil && c.pages.broke(c.last()) {
		return nil, errGaveUp // the library would replace a failed list of referrers with an empty one
	}
	if req.URL.Scheme != "https" && !t.spec.PlainHTTP {
		err := &reason{Trouble: BadTLS, Why: "it redirects to an address without TLS", Hint: "make its TLS proxy send the header X-Forwarded-Proto, and check whether its realm or storage URL uses http://"}
		c.saw(attempt{err: err})
		return nil, err
	}
	if u := c.upload; u != nil && u.at != nil && req.Method == http.MethodDelete {
		return nil, errGaveUp // stop the library from cancelling an upload we will resume
	}
	req = t.dress(req, c)
	sends := c.upload.sends(req)
	if sends {
		req = t.goOn(req, c)
	}
	replay, body, err := replayable(req)
	if err != nil {
		return nil, err
	}
	back := retry.Backoff{Max: 5 * time.Second}
	for n := 0; ; n++ {
		if replay && body != nil {
			req.Body = io.NopCloser(bytes.NewReader(body))
		}
		resp, err := t.once(req, c)
		if sends && (err != nil || resp.StatusCode >= 400) {
			c.upload.broke(req, resp)
		}
		if err != nil {
			c.saw(attempt{err: err})
			if silentOrTold(err) {
				c.giveUp()
			}
			return nil, err
		}
		if page {
			c.pages.took(req, resp)
		}
		wait, again := t.judge(resp, c, &back)
		if !again || !replay {
			return t.receive(resp, req, c), nil
		}
		if n == maxRetries && resp.StatusCode != http.StatusTooManyRequests {
			c.giveUp() // otherwise the library would start over
			return t.receive(resp, req, c), nil
		}
		if !c.mayWait(wait) {
			c.giveUp()
			return t.receive(resp, req, c), nil
		}
		resp.Body.Close()
		t.announce(req.Context(), c, wait, resp.StatusCode)
		if err := retry.Sleep(req.Context(), wait); err != nil {
			return nil, err
		}
	}
}

// silentOrTold reports whether an immediate retry is pointless because err is a timeout or
// one of our own errors.
func silentOrTold(err error) bool {
	var r *reason
	var n net.Error
	return errors.As(err, &r) || errors.As(err, &n) && n.Timeout()
}

// dress adds the parameters and headers that the library does not support.
func (t *transport) dress(req *http.Request, c *call) *http.Request {
	q := req.URL.Query()
	mount := c.mount != "" && req.Method == http.MethodPost && q.Has("mount") && !q.Has("from")
	basic := t.basic.Load()
	login := basic != nil && req.Header.Get("Authorization") == "" && req.URL.Host == t.host()
	part := c.from > 0 && req.Method == http.MethodGet && asksBlob(req)
	if !mount && !login && !part && !c.bare {
		return req
	}
	req = req.Clone(req.Context())
	if c.bare {
		q.Del("mount")
		q.Del("from")
		req.URL.RawQuery = q.Encode()
	}
	if mount {
		q.Set("from", c.mount)
		req.URL.RawQuery = q.Encode()
	}
	if login {
		req.Header.Set("Authorization", *basic)
	}
	if part {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-", c.from))
	}
	return req
}

// dial connects to a registry. A nearby registry gets a small read buffer, because bytes
// buffered here are wasted if the program is killed. A distant one needs the default buffer
// to saturate the link.
func dial(ctx context.Context, kind, address string) (net.Conn, error) {
	began := time.Now()
	conn, err := (&network.Dialer{Timeout: dialLimit, KeepAlive: 15 * time.Second}).DialContext(ctx, kind, address)
	if tcp, ok := conn.(*net.TCPConn); ok && time.Since(began) < nearLimit {
		_ = tcp.SetReadBuffer(nearBuffer) // best effort
	}
	return conn, err
}

// host returns the registry's own host. Its token server may be on a different one.
func (t *transport) host() string { return hostname(t.spec) }

func hasBody(req *http.Request) bool { return req.Body != nil && req.Body != http.NoBody }

// replayable reports whether a request can be resent, and returns its body if it had to be
// buffered.
func replayable(req *http.Request) (ok bool, body []byte, err error) {
	switch {
	case !hasBody(req):
		return true, nil, nil
	case req.ContentLength > 0 && req.ContentLength <= maxReplay && strings.Contains(req.URL.Path, "/manifests/"):
		body, err = bound.All(req.Body, maxReplay)
		req.Body.Close()
		return true, body, err
	}
	return false, nil, nil
}

// once sends a request as soon as the registry's limits allow.
func (t *transport) once(req *http.Request, c *call) (*http.Response, error) {
	ctx := req.Context()
	for left := t.gate.left(); left > 0; left = t.gate.left() {
		left += rand.N(left/4 + time.Millisecond) // jitter
		if !c.mayWait(left) {
			return nil, &reason{Trouble: Limited, Why: "rate limited for another " + human.Span(left)}
		}
		t.announce(ctx, c, left, http.StatusTooManyRequests)
		if err := retry.Sleep(ctx, left); err != nil {
			return nil, err
		}
	}
	if err := t.rate.wait(ctx, 1); err != nil {
		return nil, err
	}

	take := t.slots.take
	if c.upload != nil && hasBody(req) {
		take = t.slots.takeForUpload
	}
	release, err := take(ctx)
	if err != nil {
		return nil, err
	}
	defer release()

	c.stats.request()
	resp, err := t.answer(req)
	if err != nil {
		return nil, err
	}
	if !isBlob(req, resp) {
		bound.Rule{Most: maxDocument}.Hold(resp)
	}
	if a := req.Header.Get("Authorization"); resp.StatusCode < 300 && strings.HasPrefix(a, "Basic ") && req.URL.Host == t.host() {
		t.basic.Store(&a)
	}
	return resp, nil
}

// answer sends a request. Requests without a body time out after answerLimit.
func (t *transport) answer(req *http.Request) (*http.Response, error) {
	if hasBody(req) {
		return t.base.RoundTrip(req)
	}
	ctx, cancel := context.WithCancel(req.Context())
	timer := time.AfterFunc(answerLimit, cancel)
	resp, err := t.base.RoundTrip(req.WithContext(ctx))
	if !timer.Stop() && req.Context().Err() == nil {
		if err == nil {
			resp.Body.Close()
		}
		return nil, &reason{Trouble: Silent, Why: fmt.Sprintf("no answer from %s within %s", t.spec.Address, human.Span(answerLimit)), Hint: "check the host and the network"}
	}
	if err != nil {
		cancel()
		return nil, err
	}
	resp.Body = &ending{resp.Body, cancel}
	return resp, nil
}

// ending cancels a request's context when its body is closed.
type ending struct {
	io.ReadCloser
	cancel context.CancelFunc
}

func (e *ending) Close() error {
	defer e.cancel()
	return e.ReadCloser.Close()
}

// judge reports whether to retry after resp, and how long to wait first.
func (t *transport) judge(resp *http.Response, c *call, back *retry.Backoff) (wait time.Duration, again bool) {
	a := attempt{status: resp.StatusCode}
	if a.status < 400 || resp.Request != nil && resp.Request.Method == http.MethodDelete && strings.Contains(resp.Request.URL.Path, "/uploads/") {
		return 0, false // keep the earlier failure, if any
	}
	c.listsReferrers(resp)
	a.codes, a.says = said(resp)
	a.wait = retryAfter(resp.Header.Get("Retry-After"))
	c.saw(a)
	if slices.Contains(a.codes, partUnknown) {
		return 0, false // docker-registry returns 500, but the error is permanent
	}
	switch a.status {
	case http.StatusTooManyRequests:
		wait = a.wait
		if wait == 0 {
			wait = back.Next()
		}
		t.gate.close(wait)
		return wait, true
	case http.StatusServiceUnavailable, http.StatusBadGateway, http.StatusGatewayTimeout, http.StatusInternalServerError:
		return max(a.wait, back.Next()), true
	case http.StatusUnauthorized, http.StatusForbidden:
		t.basic.Store(nil)
	}
	return 0, false
}

// said extracts the error codes and the first useful message from an error response, leaving
// the body readable. The message is sanitized to a single line.
func said(resp *http.Response) (codes []string, message string) {
	body := bound.Start(resp.Body, 64<<10)
	resp.Body.Close()
	resp.Body = io.NopCloser(bytes.NewReader(body))
	var e struct {
		Errors []struct {
			Code, Message string
			Detail        any
		}
	}
	if json.Unmarshal(body, &e) != nil {
		if kind, _, _ := strings.Cut(resp.Header.Get("Content-Type"), ";"); kind == "text/plain" {
			message = sanitize.Line(strings.TrimSpace(string(body)))
		}
	}
	for _, one := range e.Errors {
		codes = append(codes, sanitize.Line(one.Code))
		if message != "" && message != "unknown error" {
			continue
		}
		if message = sanitize.Line(one.Message); message == "" {
			message = sanitize.Line(one.Code)
		}
		if detail, ok := one.Detail.(string); ok && detail != "" && !strings.Contains(message, detail) {
			message += ": " + sanitize.Line(detail)
		}
	}
	const longest = 200
	if r := []rune(message); len(r) > longest {
		message = string(r[:longest]) + "..."
	}
	return codes, message
}

// retryAfter parses a Retry-After header: seconds or a date (RFC 9110, section 10.2.3).
func retryAfter(s string) time.Duration {
	if s == "" {
		return 0
	}
	d := time.Duration(0)
	if n, err := strconv.Atoi(s); err == nil {
		d = time.Duration(min(n, int(longestAsked/time.Second))) * time.Second
	} else if at, err := http.ParseTime(s); err == nil {
		d = time.Until(at)
	}
	return min(max(d, 0), longestAsked)
}

// receive wraps a response body: documents get a size limit, and blobs resume after a broken
// connection.
func (t *transport) receive(resp *http.Response, req *http.Request, c *call) *http.Response {
	resp.Header.Del("Retry-After") // already honoured; the library would wait again
	if c.subject != "" && req.Method == http.MethodPut && resp.StatusCode < 300 {
		resp.Header.Set("OCI-Subject", c.subject) // otherwise the library would update the list too
	}
	switch {
	case isBlob(req, resp):
		d := &download{ReadCloser: resp.Body, t: t, req: req, call: c, left: resp.ContentLength, back: retry.Backoff{Max: 5 * time.Second}}
		if c.from > 0 {
			partly(resp, d, c)
		}
		if c.sample {
			d.fruitless = maxRetries - 1
		}
		resp.Body = d
	case req.Method != http.MethodHead:
		list := c.pages != nil
		if list {
			c.mayKeep(pageCost) // Read enforces the limit
		}
		resp.Body = &document{resp.Body, c, list}
	}
	return resp
}

// isBlob reports whether resp is a blob's content with a known length.
func isBlob(req *http.Request, resp *http.Response) bool {
	return req.Method == http.MethodGet && resp.StatusCode < 300 && resp.ContentLength > 0 && asksBlob(req)
}

// asksBlob reports whether req fetches a blob, directly or through a redirect.
func asksBlob(req *http.Request) bool {
	return strings.Contains(req.URL.Path, "/blobs/sha") || req.Response != nil && asksBlob(first(req))
}

// first returns the original request in a chain of redirects.
func first(req *http.Request) *http.Request {
	for req.Response != nil && req.Response.Request != nil && req.Response.Request != req {
		req = req.Response.Request
	}
	r := *req
	r.Response = nil
	return &r
}

// document is a response body that must fit in memory.
type document struct {
	io.ReadCloser
	call *call
	list bool // a page of a list; all pages are kept
}

func (d *document) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	d.call.stats.bytes(0, int64(n))
	if d.list && !d.call.mayKeep(int64(n)) {
		return 0, bound.Exceeded(maxDocument, "its list of "+d.call.pages.what)
	}
	return n, err
}

// download is a blob's body. If the connection breaks, it requests the rest.
type download struct {
	io.ReadCloser
	t         *transport
	req       *http.Request
	call      *call
	at, left  int64
	fruitless int // consecutive attempts that yielded no data
	back      retry.Backoff
}

func (d *download) Read(p []byte) (int, error) {
	if d.left == 0 {
		return 0, io.EOF
	}
	n, err := d.ReadCloser.Read(p[:min(int64(len(p)), d.left)])
	d.at += int64(n)
	d.left -= int64(n)
	d.call.stats.bytes(0, int64(n))
	if n > 0 {
		d.fruitless = 0
		d.back.Reset()
		return n, nil
	}
	if err == nil {
		return 0, nil
	}
	if ctx := d.req.Context().Err(); ctx != nil {
		return 0, ctx
	}
	if err := d.resume(err); err != nil {
		d.call.saw(attempt{err: err})
		return 0, err
	}
	return 0, nil
}

// resume requests the rest of the blob.
func (d *download) resume(cause error) error {
	d.ReadCloser.Close()
	for ; d.fruitless < maxRetries; d.fruitless++ {
		if err := retry.Sleep(d.req.Context(), d.back.Next()); err != nil {
			return err
		}
		req := d.req.Clone(d.req.Context())
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", d.at, d.at+d.left-1))
		resp, err := d.t.once(req, d.call)
		if err != nil {
			cause = err
			continue
		}
		if resp.StatusCode == http.StatusPartialContent && strings.HasPrefix(resp.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", d.at)) {
			d.ReadCloser = resp.Body
			d.fruitless++ // reset by the first byte read
			return nil
		}
		if _, again := d.t.judge(resp, d.call, &d.back); !again {
			resp.Body.Close()
			break
		}
		resp.Body.Close()
	}
	if errors.Is(cause, io.EOF) { // would be mistaken for the end of the blob
		cause = io.ErrUnexpectedEOF
	}
	return &brokenOff{cause}
}

// brokenOff wraps the error from an interrupted download. If it saw the unwrapped error,
// the library would retry on its own.
type brokenOff struct{ cause error }

func (b *brokenOff) Error() string { return "the download was interrupted: " + b.cause.Error() }
func (b *brokenOff) Unwrap() error { return b.cause }
