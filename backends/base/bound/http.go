package bound

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"ringside/backends/base/secrets"
)

// maxHeader limits the header size of every response.
const maxHeader = 256 << 10

// Kind describes how a response body is consumed.
type Kind int

// Response kinds.
const (
	Whole      Kind = iota // finite, and kept in full by the reader
	JSONStream             // an unbounded stream of JSON values
	Free                   // arbitrary bytes that the reader mostly discards: logs, downloads
)

// Rule holds the limits on a response. The zero value is the strictest.
type Rule struct {
	What   string // "its list of containers"; default "one response"
	Kind   Kind
	Most   int64         // size limit; default 8 MB per body, or 1 MB per value
	Within time.Duration // time limit; default 1 min per body, or 10 s per value
	Told   func(error)   // called when a limit is exceeded, even if the reader ignores the error
}

// Always returns r for every request.
func (r Rule) Always(*http.Request) Rule { return r }

// Transport applies rules to responses, and registers the logins and tokens that pass
// through it as secrets.
type Transport struct {
	base *http.Transport
	rule func(*http.Request) Rule
}

// NewTransport wraps t. rule returns the limits for each request's response.
func NewTransport(t *http.Transport, rule func(*http.Request) Rule) *Transport {
	t.MaxResponseHeaderBytes = maxHeader
	return &Transport{t, rule}
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	secrets.Headers(req.Header)
	res, err := t.base.RoundTrip(req)
	if err == nil {
		secrets.Headers(res.Header)
		t.rule(req).Hold(res)
	}
	return res, err
}

// Upgrades returns a transport for requests that hijack their connection. It limits the
// size of the response header, which the caller would otherwise read without a limit.
func Upgrades(dial func(ctx context.Context, network, address string) (net.Conn, error)) *http.Transport {
	return &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &conn{Conn: c}, nil
	}}
}

// Body reads a whole response body, subject to its transport's rule.
func Body(res *http.Response) ([]byte, error) { return io.ReadAll(res.Body) }

// CloseIdleConnections forwards to the underlying transport, for http.Client.
func (t *Transport) CloseIdleConnections() { t.base.CloseIdleConnections() }

// Hold applies the rule to res.Body.
func (r Rule) Hold(res *http.Response) {
	if r.Kind == Free || res.Body == nil || res.Body == http.NoBody || res.StatusCode == http.StatusSwitchingProtocols {
		return
	}
	r.What = cmp.Or(r.What, "one response")
	if r.Most == 0 {
		r.Most = map[Kind]int64{Whole: 8 << 20, JSONStream: 1 << 20}[r.Kind]
	}
	if r.Within == 0 {
		r.Within = map[Kind]time.Duration{Whole: time.Minute, JSONStream: 10 * time.Second}[r.Kind]
	}
	res.Body = &body{ReadCloser: res.Body, rule: r, left: r.Within, shape: shape{stream: r.Kind == JSONStream}}
}

// body is a response body limited by a rule.
type body struct {
	io.ReadCloser
	rule  Rule
	shape shape
	left  time.Duration // time left for blocking reads
	err   *Error
}

func (b *body) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	n, late, err := b.wait(p)
	b.shape.add(p[:n])
	if b.shape.idle() {
		b.left = b.rule.Within
	}
	switch {
	case late:
		b.err = &Error{"needs", fmt.Sprintf("%g s", b.rule.Within.Seconds()), b.rule.What}
	case b.shape.size > b.rule.Most:
		b.err = &Error{"sends", size(b.rule.Most), b.rule.What}
	case b.shape.parts > maxParts:
		b.err = &Error{"sends", fmt.Sprint(maxParts, " elements"), b.rule.What}
	default:
		return n, err
	}
	if b.rule.Told != nil {
		b.rule.Told(b.err)
	}
	return 0, b.err
}

// wait reads once, closing the connection if the rest of the response takes too long. Only
// time spent waiting for the server counts.
func (b *body) wait(p []byte) (n int, late bool, err error) {
	if b.shape.idle() {
		n, err = b.ReadCloser.Read(p)
		return n, false, err
	}
	began := time.Now()
	timer := time.AfterFunc(b.left, func() { b.ReadCloser.Close() })
	n, err = b.ReadCloser.Read(p)
	closed := !timer.Stop()
	b.left -= time.Since(began)
	return n, closed && err != io.EOF, err // late even if bytes were read, since further reads would fail
}
