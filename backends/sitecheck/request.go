package sitecheck

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/network"
)

// Timeout is how long Send waits for one response.
const Timeout = 10 * time.Second

// UserAgent tells test requests from those of users in a log.
const UserAgent = "ringside"

// DialFunc connects to one server, whatever address a URL has.
type DialFunc = func(context.Context) (net.Conn, error)

// Request is a GET request, and the way that it takes.
type Request struct {
	URL    string
	Host   string // "" for that of the URL
	Header http.Header
	TLS    *tls.Config
	Dial   DialFunc // nil dials the URL's address

	IsPing    bool // send "OPTIONS *", which a proxy answers itself
	SkipsBody bool // it may be an endless stream
	isH2C     bool // speak HTTP/2 without TLS
}

// Send sends the request on a fresh connection, since a reused one could still go to the previous colour.
// It follows no redirect, which could lead to the live colour.
func (q Request) Send(ctx context.Context) (Response, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()

	request, err := NewHTTPRequest(ctx, http.MethodGet, q.URL, q.Header)
	if err != nil {
		return Response{}, err
	}
	request.Host = q.Host
	if q.IsPing {
		request.Method = http.MethodOptions
		request.URL.Opaque = "*"
	}

	limit := BodyLimit{Bytes: 1 << 20}
	if q.SkipsBody {
		limit.Bytes = 0
	}
	client := q.newClient()
	defer client.CloseIdleConnections()
	response, err := Exchange(client.Do, request, limit)
	if withURL, ok := errors.AsType[*url.Error](err); ok { // callers know the URL, and it may hold a secret
		err = withURL.Err
	}
	return response, err
}

func (q Request) newClient() *http.Client {
	t := &http.Transport{
		DisableKeepAlives:  true,
		DisableCompression: true,
		TLSClientConfig:    q.TLS,
		DialContext:        new(network.Dialer).DialContext,
		Protocols:          new(http.Protocols),
	}
	t.Protocols.SetHTTP1(!q.isH2C)
	t.Protocols.SetHTTP2(!q.isH2C)
	t.Protocols.SetUnencryptedHTTP2(q.isH2C)
	if q.Dial != nil {
		t.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) { return q.Dial(ctx) }
	}

	return &http.Client{
		Transport:     bound.NewTransport(t, bound.Rule{Kind: bound.Free}.Always),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// NewHTTPRequest returns a test request that asks to bypass caches.
func NewHTTPRequest(ctx context.Context, method, address string, header http.Header) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, method, address, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("User-Agent", UserAgent)
	request.Header.Set("Cache-Control", "no-cache")
	maps.Copy(request.Header, header)
	return request, nil
}

// BodyLimit says how much of a body is read. A longer body is no error.
type BodyLimit struct {
	Bytes   int64
	Timeout time.Duration // 0 leaves it to the request's context
}

// Exchange sends a request through any transport, and reads the response. If only the body fails, it returns
// what has arrived beside the error.
func Exchange(roundTrip func(*http.Request) (*http.Response, error), request *http.Request, limit BodyLimit) (Response, error) {
	ctx, cancel := context.WithCancel(request.Context())
	defer cancel()

	began := time.Now()
	received, err := roundTrip(request.WithContext(ctx))
	if err != nil {
		return Response{}, err
	}
	defer received.Body.Close()
	response := Response{Status: received.StatusCode, Header: received.Header, Took: time.Since(began)}

	if limit.Timeout > 0 {
		defer time.AfterFunc(limit.Timeout, cancel).Stop()
	}
	response.Body, err = bound.All(io.LimitReader(received.Body, limit.Bytes), limit.Bytes)
	response.IsCut = ctx.Err() != nil
	return response, err
}
