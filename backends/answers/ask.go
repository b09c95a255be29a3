package answers

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/network"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Limits on asking.
const (
	connectLimit  = 2 * time.Second
	requestLimit  = 8 * time.Second
	mostRedirects = 5
	pageBytes     = 256 << 10

	// Pause is the time between two requests to a site, which an ordinary rate limit lets pass.
	Pause = 2 * time.Second
)

// ConnectQuietly tests a port without finishing the handshake, so its daemon never sees a connection.
func ConnectQuietly(ctx context.Context, address string, port int) error {
	dialer := network.Dialer{Timeout: connectLimit, KeepAlive: -1, Control: holdLastAck}
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(address, strconv.Itoa(port)))
	if err != nil {
		return errors.New(explain(err))
	}
	_ = conn.Close() // it has answered
	return nil
}

// Answer is what a site said. Runs store it.
type Answer struct {
	Status      int          `json:"status,omitempty"` // 0 for silence or a loop
	Redirected  bool         `json:"redirected,omitempty"`
	Page        string       `json:"page,omitempty"` // a digest, if the front page itself has content
	Certificate *Certificate `json:"certificate,omitempty"`

	Why     string `json:"-"` // there is no status
	DialErr error  `json:"-"` // set if the site itself could not be reached
}

// Certificate judges three things apart, so that a self-signed one can get worse too.
type Certificate struct {
	Current bool `json:"current,omitempty"`
	Named   bool `json:"named,omitempty"`
	Trusted bool `json:"trusted,omitempty"`
}

// Visitor asks the sites of one machine. It never resolves their names.
type Visitor struct {
	Address string // what a site without a name is called
	Sites   []Site // redirects are followed only to these
	Dial    func(context.Context, Site) (net.Conn, error)
}

// DialOutside connects to a machine as its users do.
func DialOutside(ctx context.Context, address string, port int) (net.Conn, error) {
	return (&network.Dialer{Timeout: connectLimit}).DialContext(ctx, "tcp", net.JoinHostPort(address, strconv.Itoa(port)))
}

// Ask gets a site's front page. A redirect to another machine's site is a good answer.
func (v Visitor) Ask(ctx context.Context, site Site) Answer {
	page := site.frontPage(v.Address)
	first, next := v.getPatiently(ctx, site, page)

	last := first
	for redirects := 0; next != nil; redirects++ {
		target, isHere := v.siteOf(next, site)
		if !isHere {
			break
		}
		if redirects == mostRedirects {
			return Answer{Why: "redirects in a loop", Certificate: first.Certificate}
		}

		last, next = v.getPatiently(ctx, target, next)
		last = Answer{Status: last.Status, Why: last.Why, Redirected: true, Certificate: first.Certificate}
	}
	return last
}

func (v Visitor) siteOf(page *url.URL, from Site) (Site, bool) {
	port := cmp.Or(page.Port(), usualPorts[page.Scheme])
	for _, s := range append([]Site{from}, v.Sites...) {
		own := s.frontPage(v.Address)
		if own.Scheme == page.Scheme && strconv.Itoa(s.Port) == port && strings.EqualFold(own.Hostname(), page.Hostname()) {
			return s, true
		}
	}
	return Site{}, false
}

// getPatiently repeats a request once if a rate limit may have refused it.
func (v Visitor) getPatiently(ctx context.Context, site Site, page *url.URL) (_ Answer, redirect *url.URL) {
	answer, redirect := v.get(ctx, site, page)
	mayBeLimited := answer.Status == http.StatusTooManyRequests || answer.Status == http.StatusServiceUnavailable
	if mayBeLimited && retry.Sleep(ctx, Pause) == nil {
		return v.get(ctx, site, page)
	}
	return answer, redirect
}

func (v Visitor) get(ctx context.Context, site Site, page *url.URL) (answer Answer, redirect *url.URL) {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	socket, err := v.Dial(ctx, site)
	if err != nil {
		return Answer{Why: "does not answer: " + explain(err), DialErr: err}, nil
	}
	context.AfterFunc(ctx, func() { socket.Close() })
	silence := func(err error) Answer { return Answer{Why: "does not answer: " + explain(cmp.Or(ctx.Err(), err))} }

	conn := socket
	if site.TLS {
		secure := tls.Client(socket, &tls.Config{ServerName: site.Name, InsecureSkipVerify: true}) // nothing secret is sent
		if err := secure.Handshake(); err != nil {
			return silence(err), nil
		}
		conn = secure
		answer.Certificate = judgeCertificate(secure.ConnectionState().PeerCertificates, page.Hostname())
	}

	request := &http.Request{URL: page, Close: true, Header: http.Header{"User-Agent": {"ringside"}, "Accept": {"*/*"}}}
	if err := request.Write(conn); err != nil {
		return silence(err), nil
	}
	response, err := readFinalResponse(bufio.NewReader(io.LimitReader(conn, 2*pageBytes)), request)
	if err != nil {
		return silence(err), nil
	}

	switch answer.Status = response.StatusCode; answer.Status / 100 {
	case 2:
		if body := bound.Start(response.Body, pageBytes); len(body) > 0 {
			answer.Page = fmt.Sprintf("%.8x", sha256.Sum256(body))
		}
	case 3:
		redirect, _ = response.Location() // without one, the answer stands
	}
	return answer, redirect
}

// readFinalResponse passes over early hints.
func readFinalResponse(from *bufio.Reader, request *http.Request) (*http.Response, error) {
	for {
		response, err := http.ReadResponse(from, request)
		if err != nil || response.StatusCode >= http.StatusOK {
			return response, err
		}
	}
}

func judgeCertificate(chain []*x509.Certificate, name string) *Certificate {
	leaf, now := chain[0], time.Now()
	const clockError = 5 * time.Minute // one that was just issued may come from a clock that is ahead
	c := &Certificate{Current: now.Add(clockError).After(leaf.NotBefore) && now.Before(leaf.NotAfter), Named: leaf.VerifyHostname(name) == nil}

	options := x509.VerifyOptions{Intermediates: x509.NewCertPool()}
	if !c.Current || now.Before(leaf.NotBefore) {
		options.CurrentTime = leaf.NotBefore
	}
	for _, issuer := range chain[1:] {
		options.Intermediates.AddCert(issuer)
	}
	_, err := leaf.Verify(options)
	c.Trusted = err == nil
	return c
}

func explain(err error) string {
	if timed, ok := errors.AsType[net.Error](err); ok && timed.Timeout() {
		return "timed out"
	}
	if number, ok := errors.AsType[syscall.Errno](err); ok {
		return number.Error()
	}
	if failure, ok := errors.AsType[*fleet.Error](err); ok {
		return failure.Why
	}
	return sanitize.Line(fmt.Sprintf("%.120s", err))
}
