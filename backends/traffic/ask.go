package traffic

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/ownfile"
	"ringside/backends/fleet"
)

// AskLimit is the timeout for one test request.
const AskLimit = 10 * time.Second

// Answer is a service's response, through a proxy or directly from a colour.
type Answer struct {
	Status  int
	Took    time.Duration // time to first byte
	Header  http.Header
	By      fleet.Colour // the colour that answered according to the proxy, or ""
	Cached  bool         // served from a cache, not by the service
	Untried bool         // the proxy asked no server, because it still holds earlier failures against all
	Page    []byte       // the start of the body, if that is HTML
}

// Asks reports whether test requests can be sent through this proxy.
func (p *Proxy) Asks() bool { return p.spec.URL != "" }

// Preview sends a test request to colour c through the proxy, regardless of which colour is
// live. Only Answer.By shows whether the proxy honoured the preview header.
func (p *Proxy) Preview(ctx context.Context, c fleet.Colour, path string) (Answer, error) {
	a, err := p.test(ctx, path, c, "")
	return a, p.fail(fmt.Sprintf("test request to %s", c), err)
}

// Probe sends a test request the way a user would send a real one.
func (p *Proxy) Probe(ctx context.Context, path string) (Answer, error) {
	a, err := p.test(ctx, path, "", "")
	return a, p.fail("probe", err)
}

// errNoURL is the error for a test request through a proxy that has no URL.
var errNoURL = &reason{why: "cannot send test requests: the proxy has no URL configured", hint: "add url: http://host:port"}

// agent is the User-Agent of test requests, which tells them from users' in a log.
const agent = "ringside"

// hostHeader returns the Host header of requests through the proxy, or "" for the URL's host.
func (p *Proxy) hostHeader() string { return cmp.Or(p.spec.Host, p.gate.Host) }

// test sends a request with the gate's headers, and with the preview header unless c is "".
func (p *Proxy) test(ctx context.Context, path string, c fleet.Colour, cookie string) (Answer, error) {
	header, err := p.headers.get(ctx, p.gate)
	if err != nil {
		return Answer{}, &reason{why: err.Error()}
	}
	if c != "" {
		header.Set(p.spec.Preview, string(c))
	}
	return p.ask(ctx, path, WithCookie(header, cookie))
}

func (p *Proxy) ask(ctx context.Context, path string, header http.Header) (Answer, error) {
	if !p.Asks() {
		return Answer{}, errNoURL
	}
	conf, err := p.tlsConfig()
	if err != nil {
		return Answer{}, err
	}
	q := question{url: strings.TrimSuffix(p.spec.URL, "/") + path, host: p.hostHeader(), header: header, tls: conf}
	if p.bypassesDNS.Load() {
		q = p.onItsHost(q)
	}
	a, err := q.ask(ctx)
	a.By = p.signed(ctx, a.Header)
	if n := p.spec.Nginx; n != nil && a.By == "" && a.Status == http.StatusBadGateway { // $upstream_addr is then the upstream's name
		sign := cmp.Or(a.Header.Get(n.Tells), a.Header.Get(fleet.ColourHeader))
		a.Untried = sign != "" && !strings.ContainsAny(sign, ":,")
	}
	return a, err
}

// ping sends "OPTIONS *", which asks about the proxy itself and is not passed on.
func (p *Proxy) ping(ctx context.Context) error {
	conf, err := p.tlsConfig()
	if err == nil {
		_, err = question{url: p.spec.URL, host: p.hostHeader(), tls: conf, itself: true}.ask(ctx)
	}
	return err
}

// Addresses returns the servers of a colour as host:port, as far as they are known. Traefik
// reports only those of the live colour.
func (p *Proxy) Addresses(v *View, c fleet.Colour) []string {
	out := v.Side(c).addresses()
	if t := p.spec.Traefik; len(out) == 0 && t != nil && t.Router == "" {
		for _, u := range t.Values(c) {
			out = append(out, hostOf(u))
		}
	}
	return out
}

// Direct returns a function like At for one of the proxy's servers, given as host:port. It
// connects from the proxy's machine, and needs neither the proxy nor an engine.
func (p *Proxy) Direct(address string) func(ctx context.Context, path string) (Answer, error) {
	return At(func(ctx context.Context) (net.Conn, error) { return p.on.dial(ctx, "tcp", address) }, cmp.Or(p.hostHeader(), address), nil)
}

// speeches lists the protocols that a backend may speak, most common first. h2c is HTTP/2
// without TLS.
var speeches = []string{"http", "https", "h2c"}

// At returns a function that sends requests directly to the server behind dial, bypassing
// any proxy and using the first protocol that works. Certificates are not verified, since
// proxies rarely verify them either. Pass a secret header only if you know whose port it is.
func At(dial func(context.Context) (net.Conn, error), host string, header http.Header) func(ctx context.Context, path string) (Answer, error) {
	known := ""
	return func(ctx context.Context, path string) (first Answer, err error) {
		if known != "" {
			return askAs(ctx, dial, known, host, path, header)
		}
		for i, speech := range speeches {
			a, failed := askAs(ctx, dial, speech, host, path, header)
			if failed == nil && a.Status != http.StatusBadRequest { // TLS servers answer plain HTTP with 400
				known = speech
				return a, nil
			}
			if i == 0 {
				first, err = a, failed
			}
		}
		return first, err
	}
}

func questionAs(dial func(context.Context) (net.Conn, error), speech, host, path string, header http.Header) question {
	q := question{url: "http://" + host + path, header: header, dial: dial, h2c: speech == "h2c"}
	if speech == "https" {
		name, _, _ := strings.Cut(host, ":")
		q.url, q.tls = "https://"+host+path, &tls.Config{MinVersion: tls.VersionTLS12, ServerName: name, InsecureSkipVerify: true}
	}
	return q
}

func askAs(ctx context.Context, dial func(context.Context) (net.Conn, error), speech, host, path string, header http.Header) (Answer, error) {
	a, err := questionAs(dial, speech, host, path, header).ask(ctx)
	if err != nil {
		why, _ := explain(err)
		err = &reason{why: why, err: err}
	}
	return a, err
}

// question is a GET request.
type question struct {
	url, host string
	header    http.Header
	tls       *tls.Config
	dial      func(context.Context) (net.Conn, error) // nil means dial the URL's address
	h2c       bool
	itself    bool // ask about the server instead of the URL's path
	skipsBody bool
}

// cacheSigns maps each header that can indicate a cache hit to the substring that its value
// must contain; "" matches any value.
var cacheSigns = map[string]string{"Age": "", "Cache-Status": "hit", "X-Cache": "hit", "X-Cache-Status": "hit", "Cf-Cache-Status": "hit"}

// ask sends one request on a fresh connection, since a reused one could still go to the
// previous colour. It does not follow redirects, which could lead to the live colour.
func (q question) ask(ctx context.Context) (Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, AskLimit)
	defer cancel()
	t := &http.Transport{DisableKeepAlives: true, DisableCompression: true, TLSClientConfig: q.tls, Proxy: nil, DialContext: here{}.dial, Protocols: new(http.Protocols)}
	t.Protocols.SetHTTP1(!q.h2c)
	t.Protocols.SetHTTP2(!q.h2c)
	t.Protocols.SetUnencryptedHTTP2(q.h2c)
	if q.dial != nil {
		t.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) { return q.dial(ctx) }
	}
	defer t.CloseIdleConnections()
	hc := &http.Client{Transport: bound.NewTransport(t, bound.Rule{Kind: bound.Free}.Always), CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, q.url, nil)
	if err != nil {
		return Answer{}, err
	}
	if req.Host = q.host; q.itself {
		req.Method, req.URL.Opaque = http.MethodOptions, "*"
	}
	req.Header.Set("User-Agent", agent)
	req.Header.Set("Cache-Control", "no-cache")
	for k, v := range q.header {
		req.Header[k] = v
	}
	began := time.Now()
	res, err := hc.Do(req)
	took := time.Since(began)
	if err != nil {
		return Answer{}, bare(err)
	}
	defer res.Body.Close()
	a := Answer{Status: res.StatusCode, Took: took, Header: res.Header}
	for name, word := range cacheSigns {
		for _, v := range res.Header.Values(name) {
			a.Cached = a.Cached || strings.Contains(strings.ToLower(v), word)
		}
	}
	if q.skipsBody {
		return a, nil
	}
	body := io.LimitReader(res.Body, 1<<20)
	if strings.HasPrefix(res.Header.Get("Content-Type"), "text/html") {
		const kept = 64 << 10
		if a.Page, err = bound.All(io.LimitReader(body, kept), kept); err != nil {
			return a, err
		}
	}
	_, err = io.Copy(io.Discard, body)
	return a, err
}

// signed returns the colour named by fleet.ColourHeader and by nginx's upstream header, or
// "" if they conflict.
func (p *Proxy) signed(ctx context.Context, h http.Header) fleet.Colour {
	signs := h.Values(fleet.ColourHeader)
	if n := p.spec.Nginx; n != nil && n.Tells != "" && http.CanonicalHeaderKey(n.Tells) != fleet.ColourHeader {
		signs = append(signs[:len(signs):len(signs)], h.Values(n.Tells)...)
	}
	var by fleet.Colour
	for i, sign := range signs {
		c, _ := p.names.colour(ctx, sign)
		if i > 0 && c != by {
			return ""
		}
		by = c
	}
	return by
}

// tlsConfig returns the TLS settings for an https URL. The certificate is verified against
// the host name that users request.
func (p *Proxy) tlsConfig() (*tls.Config, error) {
	u, err := url.Parse(p.spec.URL)
	if err != nil || u.Scheme != "https" {
		return nil, err
	}
	conf := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: u.Hostname()}
	if p.hostHeader() != "" {
		conf.ServerName, _, _ = strings.Cut(p.hostHeader(), ":")
	}
	roots, err := ownfile.ReadCA(p.spec.CA)
	switch {
	case errors.Is(err, ownfile.ErrNoCertificate):
		return nil, &reason{why: p.spec.CA + " contains no certificate", hint: "it must be in PEM format"}
	case err != nil:
		return nil, err
	}
	conf.RootCAs = roots
	return conf, nil
}
