package sitecheck

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
)

// MinInterval is the time between two requests to a site, which an ordinary rate limit lets pass.
const MinInterval = 2 * time.Second

// Limits on one request to a machine's site.
const (
	machineTimeout = 8 * time.Second
	maxPageBytes   = 256 << 10
)

// Site is one name on one port of a web server. Runs store it.
type Site struct {
	Name string `json:"name,omitempty"` // "" for what answers to the bare address
	Port int    `json:"port"`
	TLS  bool   `json:"tls,omitempty"`
	Bind string `json:"bind,omitempty"` // the one address that it listens on; "" for all

	Container string `json:"container,omitempty"`
}

// String returns "https://shop.example", or "on port 80". It is the same on every host.
func (s Site) String() string {
	if s.Name == "" {
		return "on port " + strconv.Itoa(s.Port)
	}
	return s.pageURL("", "").String()
}

// pageURL returns the URL of a path. address stands in for a missing name.
func (s Site) pageURL(address, path string) *url.URL {
	page := &url.URL{Scheme: "http", Path: path}
	if s.TLS {
		page.Scheme = "https"
	}
	host := net.JoinHostPort(cmp.Or(s.Name, address), strconv.Itoa(s.Port))
	page.Host = strings.TrimSuffix(host, ":"+usualPorts[page.Scheme])
	return page
}

// Machine reaches the sites of one host or container. It never resolves their names.
type Machine struct {
	Address string // what a site without a name is called
	Sites   []Site // redirects are followed only to these
	Dial    func(context.Context, Site) (net.Conn, error)

	IsBalancer bool // so probably nothing in front of it ends TLS
}

// Visit requests a page, and follows no redirect to another machine. A failure is a response without a status.
func (m Machine) Visit(ctx context.Context, site Site, path string) Response {
	v := machineVisit{machine: m, site: site}
	last, err := Visitor{
		Get:       func(page *url.URL, cookie string) (Response, error) { return v.get(ctx, page, cookie), nil },
		MayFollow: v.mayFollow,
	}.Visit(site.pageURL(m.Address, path))

	// Responses are kept for a long time, and for many hosts.
	last.Header = nil
	last.Body = nil

	switch loops := errors.Is(err, ErrLoop); {
	case v.hasLeft:
		last.movedTo = v.foreignName
		return last
	case loops && !last.Forwarded:
		return Response{Why: ErrLoop.Error(), Certificate: v.certificate}
	case loops:
		last.loopsDespiteHeader = true // no failure: it may trust X-Forwarded-Proto only from its own balancer
	}
	if last.Forwarded && m.IsBalancer { // its users get the redirect, and nothing here serves HTTPS
		last.movedTo = toHTTPS
	}
	return last
}

const toHTTPS = "HTTPS"

// machineVisit is the state of one visit.
type machineVisit struct {
	machine     Machine
	site        Site         // of the next page
	certificate *Certificate // of the first page

	isRedirected bool
	isForwarded  bool   // the next page is requested with a balancer's header
	hasLeft      bool   // a redirect leads to no site of the machine
	foreignName  string // its host, unless the machine has that name on another port
}

func (v *machineVisit) get(ctx context.Context, page *url.URL, cookie string) Response {
	response := v.machine.getWithRetry(ctx, v.site, page, cookie)
	if !v.isRedirected {
		v.certificate = response.Certificate
		return response
	}

	// After a redirect, keep the first page's certificate. Leave out Digest and Stock, which would describe
	// another page than the site's front page.
	return Response{
		Status:      response.Status,
		Header:      response.Header,
		Why:         response.Why,
		Content:     response.Content,
		stylesheet:  response.stylesheet,
		Certificate: v.certificate,
		Redirected:  true,
		Forwarded:   v.isForwarded,
	}
}

// mayFollow also follows a plain site to its own name over HTTPS, where it redirects behind a balancer that
// ends TLS. That page is requested with the header that the balancer would add.
func (v *machineVisit) mayFollow(from, to *url.URL) bool {
	next, isHere := v.machine.findSite(to, v.site)
	awaitsBalancer := !v.site.TLS && isUpgrade(from, to)
	if !isHere && !awaitsBalancer {
		v.hasLeft = true
		if !v.machine.serves(to.Hostname()) {
			v.foreignName = sanitize.Line(fmt.Sprintf("%.100s", to.Hostname()))
		}
		return false
	}

	if isHere {
		v.site = next
	}
	v.isRedirected = true
	v.isForwarded = !isHere
	return true
}

// serves reports whether the machine has a name, on any port.
func (m Machine) serves(name string) bool {
	return strings.EqualFold(name, m.Address) || slices.ContainsFunc(m.Sites, func(s Site) bool { return strings.EqualFold(s.Name, name) })
}

// findSite returns the site that a page belongs to. The current one need not be among m.Sites.
func (m Machine) findSite(page *url.URL, current Site) (_ Site, isFound bool) {
	for _, site := range append([]Site{current}, m.Sites...) {
		if Origin(site.pageURL(m.Address, "")) == Origin(page) {
			return site, true
		}
	}
	return Site{}, false
}

// getWithRetry repeats a request once if a rate limit may have refused it.
func (m Machine) getWithRetry(ctx context.Context, site Site, page *url.URL, cookie string) Response {
	response := m.get(ctx, site, page, cookie)
	if response.MayBeRateLimited() && retry.Sleep(ctx, MinInterval) == nil {
		return m.get(ctx, site, page, cookie)
	}
	return response
}

// get requests one page on a connection of its own.
func (m Machine) get(ctx context.Context, site Site, page *url.URL, cookie string) Response {
	ctx, cancel := context.WithTimeout(ctx, machineTimeout)
	defer cancel()
	noResponse := func(err error) Response {
		return Response{Why: "does not answer: " + describeBriefly(cmp.Or(ctx.Err(), err))}
	}

	socket, err := m.Dial(ctx, site)
	if err != nil {
		return Response{Why: "does not answer: " + describeBriefly(err), DialErr: err}
	}
	context.AfterFunc(ctx, func() { socket.Close() })

	conn := socket
	var certificate *Certificate
	if site.TLS {
		secure := tls.Client(socket, &tls.Config{ServerName: site.Name, InsecureSkipVerify: true}) // nothing secret is sent
		if err := secure.Handshake(); err != nil {
			return noResponse(err)
		}
		conn = secure
		certificate = checkCertificate(secure.ConnectionState().PeerCertificates, page.Hostname(), nil)
	}

	header := WithCookie(http.Header{"User-Agent": {UserAgent}, "Accept": {"*/*"}}, cookie)
	if page.Scheme == "https" && !site.TLS {
		header.Set("X-Forwarded-Proto", "https")
	}
	began := time.Now()
	response, err := Exchange(singleUse{conn}.roundTrip, &http.Request{URL: page, Header: header, Close: true}, BodyLimit{Bytes: maxPageBytes})
	if response.Status == 0 { // a body that was cut is judged by what has arrived
		return noResponse(err)
	}

	response.Certificate = certificate
	if response.IsPage() {
		response.describePage(site, page, time.Since(began))
	}
	return response
}

var stockPage = lazyregexp.New(`(?i)<(title|h1)>\s*(Welcome to (nginx|OpenResty)|Apache2 \w+ Default Page|It works!|Caddy works!|Test Page for the|HTTP Server Test Page)`)

// describePage notes what Compare needs of the body.
func (r *Response) describePage(site Site, page *url.URL, took time.Duration) {
	r.Content = describeContent(r.Body, r.Header, took)
	if r.Content.Type == "text/html" {
		r.stylesheet = stylesheet{site, findStylesheet(r.Body, page)}
	}
	if len(r.Body) > 0 {
		r.Digest = fmt.Sprintf("%.8x", sha256.Sum256(r.Body))
		r.Stock = stockPage.MatchString(string(r.Body[:min(len(r.Body), 2<<10)]))
	}
}

// singleUse speaks HTTP/1.1 on a connection that its owner closes after one request.
type singleUse struct{ conn net.Conn }

// roundTrip passes over early hints, and waits for no body but that of a page.
func (c singleUse) roundTrip(request *http.Request) (*http.Response, error) {
	if err := request.Write(c.conn); err != nil {
		return nil, err
	}

	from := bufio.NewReader(io.LimitReader(c.conn, 2*maxPageBytes))
	for {
		response, err := http.ReadResponse(from, request)
		switch {
		case err != nil:
			return nil, err
		case response.StatusCode >= http.StatusMultipleChoices:
			response.Body = http.NoBody
			return response, nil
		case response.StatusCode >= http.StatusOK:
			response.Body = io.NopCloser(response.Body) // its own Close would read the rest
			return response, nil
		}
	}
}
