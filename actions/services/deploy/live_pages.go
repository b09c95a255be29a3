package deploy

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

// Limits of the requests to the live site.
const (
	liveInterval = time.Second
	liveTimeout  = 5 * time.Second // for a page that is usually fast
)

// pageRotation requests the gate's page and "/" of the live site in turn. The zero value requests nothing.
type pageRotation struct {
	get   PageGetter
	proxy *traffic.Proxy // the one that get asks, or nil for a site's own
	pages []livePage     // the next one first

	own     sitecheck.Counts // the responses that it has got
	refused int64            // the 4xx among them
}

// PageGetter requests a page of the live site, as a user would.
type PageGetter func(ctx context.Context, path string) (sitecheck.Response, error)

type livePage struct {
	path      string
	hasWorked bool
	slowest   time.Duration // of its good responses
}

// newPageRotation takes the status that "/" had before the deploy, or 0.
func newPageRotation(proxy *traffic.Proxy, gatePath string, frontPage int) pageRotation {
	get := func(ctx context.Context, path string) (sitecheck.Response, error) { return proxy.Visit(ctx, "", path) }
	return pageRotation{get: get, proxy: proxy, pages: listLivePages(gatePath, frontPage)}
}

func listLivePages(gatePath string, frontPage int) (pages []livePage) {
	if gatePath != "/" {
		pages = append(pages, livePage{path: gatePath})
	}
	if before := (sitecheck.Response{Status: frontPage}); before.IsSuccess() || frontPage == 0 || gatePath == "/" {
		pages = append(pages, livePage{path: "/", hasWorked: before.IsSuccess()})
	}
	return pages
}

// checkDomain ends the requests if they would reach another server.
func (r *pageRotation) checkDomain(ctx context.Context) {
	if r.proxy == nil {
		return
	}
	if location := r.proxy.Locate(ctx); location.Elsewhere != "" && !location.Direct {
		r.pages = nil
	}
}

// visit requests the next page, and stays with one that fails. It returns the pause before the next request.
func (r *pageRotation) visit(ctx context.Context, failures *failureStreak, isProxyRead bool) (pause time.Duration) {
	if len(r.pages) == 0 {
		return liveInterval
	}

	page := &r.pages[0]
	sent := time.Now()
	got := r.request(ctx, *page)
	why := got.describeFailure(isProxyRead)

	switch {
	case why != "" && page.hasWorked:
		failures.add(sent, time.Now(), "GET "+page.path+" "+why)
	case got.err != nil, got.IsRateLimited(), why != "":
		if !failures.isOutage() { // one that has begun ends only with a response
			*failures = failureStreak{}
			r.rotate()
		}
	case got.IsSuccess():
		*failures = failureStreak{}
		page.hasWorked = true
		page.slowest = max(page.slowest, got.Took)
		r.rotate()
	default: // a login or a 404 says nothing of the application, and fail2ban may count it
		*failures = failureStreak{}
		r.pages = r.pages[1:]
	}

	if got.MayBeRateLimited() {
		return sitecheck.MinInterval
	}
	return liveInterval
}

func (r *pageRotation) rotate() { r.pages = slices.Concat(r.pages[1:], r.pages[:1]) }

// liveResponse is the result of one request to the live site.
type liveResponse struct {
	sitecheck.Response
	err     error
	wasSent bool // the name was resolved, and the server has accepted the connection and shown a valid certificate
	timeout time.Duration
}

func (r *pageRotation) request(ctx context.Context, page livePage) liveResponse {
	got := liveResponse{timeout: min(max(liveTimeout, 4*page.slowest), sitecheck.Timeout)}
	ctx, cancel := context.WithTimeout(ctx, got.timeout)
	defer cancel()

	var wasSent atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn:      func(string) { wasSent.Store(false) }, // a redirect begins again
		WroteHeaders: func() { wasSent.Store(true) },
	})

	var tally *sitecheck.Tally
	if r.proxy != nil {
		tally = traffic.OwnRequests([]*traffic.Proxy{r.proxy})
	}
	before := tally.Counts()
	got.Response, got.err = r.get(ctx, page.path)
	got.wasSent = wasSent.Load()

	r.own = r.own.Plus(tally.Counts().Minus(before))
	if tally != nil && got.Status/100 == 4 {
		r.refused++
	}
	return got
}

// describeFailure says how a page fails for users. It is "" if it does not, or if this machine may be at fault.
func (got liveResponse) describeFailure(isProxyRead bool) string {
	switch {
	case got.IsServerError():
		return fmt.Sprint("returned ", got.Status)
	case got.err == nil, got.Status != 0, errors.Is(got.err, sitecheck.ErrLoop):
		return ""
	case got.wasSent && sitecheck.IsTimeout(got.err):
		return "got no response within " + human.Span(got.timeout.Round(time.Second))
	case got.wasSent:
		return "got no response"
	case errors.Is(got.err, syscall.ECONNREFUSED) && !isProxyRead: // a proxy that runs has refused only this machine
		return "was refused a connection"
	}
	return ""
}
