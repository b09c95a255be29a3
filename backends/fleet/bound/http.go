package bound

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"ringside/backends/fleet/hush"
)

// maxHeader bounds the header of every answer.
const maxHeader = 256 << 10

// Kind is how an answer ends.
type Kind int

// Kinds of answers.
const (
	Whole  Kind = iota // it has an end, and its reader keeps all of it
	Values             // JSON values one after another, as long as the server likes
	Free               // any bytes, and its reader keeps little: logs, downloads
)

// Rule says what an answer may be. The zero value is the strictest.
type Rule struct {
	What   string // "its list of containers"; "" for "one answer"
	Kind   Kind
	Most   int64         // bytes of the whole answer, or of each value; 0: 8 MB, or 1 MB
	Within time.Duration // time to wait for the rest of it; 0: a minute, or 10 s
	Told   func(error)   // hears of an overstepped limit, whatever the reader makes of it
}

// Always is the rule for every request of a client.
func (r Rule) Always(*http.Request) Rule { return r }

// Transport holds the answers of a transport to rules, and remembers the logins and tokens
// that pass through it as secrets.
type Transport struct {
	base *http.Transport
	rule func(*http.Request) Rule
}

// NewTransport takes a transport into use; rule says what may answer a request.
func NewTransport(t *http.Transport, rule func(*http.Request) Rule) *Transport {
	t.MaxResponseHeaderBytes = maxHeader
	return &Transport{t, rule}
}

// RoundTrip is that of an http.RoundTripper.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	hush.Headers(req.Header)
	res, err := t.base.RoundTrip(req)
	if err == nil {
		hush.Headers(res.Header)
		t.rule(req).Hold(res)
	}
	return res, err
}

// Upgrades makes a transport for requests that turn their connection into a stream of its
// own. Whoever reads the header of the answer then has no limit.
func Upgrades(dial func(ctx context.Context, network, address string) (net.Conn, error)) *http.Transport {
	return &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &conn{Conn: c}, nil
	}}
}

// Body reads the whole body of an answer under the rule of its transport.
func Body(res *http.Response) ([]byte, error) { return io.ReadAll(res.Body) }

// CloseIdleConnections lets an http.Client reach the transport.
func (t *Transport) CloseIdleConnections() { t.base.CloseIdleConnections() }

// Hold binds the body of an answer to the rule.
func (r Rule) Hold(res *http.Response) {
	if r.Kind == Free || res.Body == nil || res.Body == http.NoBody || res.StatusCode == http.StatusSwitchingProtocols {
		return
	}
	r.What = cmp.Or(r.What, "one answer")
	if r.Most == 0 {
		r.Most = map[Kind]int64{Whole: 8 << 20, Values: 1 << 20}[r.Kind]
	}
	if r.Within == 0 {
		r.Within = map[Kind]time.Duration{Whole: time.Minute, Values: 10 * time.Second}[r.Kind]
	}
	res.Body = &body{ReadCloser: res.Body, rule: r, left: r.Within, shape: shape{stream: r.Kind == Values}}
}

// body is the body of an answer under a rule.
type body struct {
	io.ReadCloser
	rule  Rule
	shape shape
	left  time.Duration // that reads may still wait for the rest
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
		b.err = &Error{"sends", fmt.Sprint(maxParts, " parts"), b.rule.What}
	default:
		return n, err
	}
	if b.rule.Told != nil {
		b.rule.Told(b.err)
	}
	return 0, b.err
}

// wait reads once, and closes the connection when the rest of an answer takes too long.
// Only the time in which we wait for the server counts.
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
	return n, closed && err != io.EOF, err // even with bytes: no further read would succeed
}
