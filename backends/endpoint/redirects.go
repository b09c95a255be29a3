package endpoint

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"ringside/backends/base/redirects"
)

// followRedirects follows a leg's redirects at the same address, to find a loop or a failing page.
func (p *prober) followRedirects(ctx context.Context, at netip.AddrPort, l *Leg) {
	ctx, cancel := withinLimit(ctx, repeatLimit)
	defer cancel()

	trail, last := redirects.From(p.url), *l
	for trail.Follow(last.Status, last.header) {
		to, isHere := p.addressOf(trail.Page, at)
		if !isHere {
			break
		}

		next := *p
		next.url = trail.Page
		next.Header = http.Header{}
		maps.Copy(next.Header, p.Header)
		if cookie := trail.Cookie(); cookie != "" {
			next.Header.Set("Cookie", cookie)
		}
		conf, _ := next.config(HTTP1)
		last = Leg{Protocol: HTTP1}
		if _, err := next.askTCP(ctx, to, conf, &last); err != nil {
			break
		}
		l.redirectWait += last.FirstByte
	}

	switch {
	case trail.Loops:
		l.fault = "redirects in a loop"
	case l.expected:
	case last.isServerError() && !last.isThrottled():
		l.fault = fmt.Sprint("redirects to a page that returns status ", last.Status)
	default:
		l.unfollowed = last.Status/100 != 2
	}
	l.Why = l.fault
	l.EndsBadly = l.fault != ""
}

// addressOf returns where a page of the same site is: one with the same name, on any port.
func (p *prober) addressOf(page *url.URL, at netip.AddrPort) (_ netip.AddrPort, isHere bool) {
	if redirects.Origin(page) == redirects.Origin(p.url) {
		return at, true
	}

	port, err := strconv.ParseUint(redirects.Port(page), 10, 16)
	isMapped := p.Dial != nil || at.Port() != p.port
	hasItsName := strings.EqualFold(page.Hostname(), p.url.Hostname())
	return netip.AddrPortFrom(at.Addr(), uint16(port)), err == nil && !isMapped && hasItsName
}

func unfollowedRedirect(_ *Report, a *Address) Finding {
	if !a.Legs[h1].unfollowed {
		return Finding{}
	}
	return Finding{Kind: "redirect", Text: "the page behind its redirect is not checked{on}", Fix: "use the final URL, after all redirects"}
}
