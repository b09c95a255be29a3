// Package sitecheck requests a site's pages and judges the responses. Callers supply the way to connect,
// and choose a Policy.
package sitecheck

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/fleet"
)

// Response is what a site has sent for one page. Runs store it.
type Response struct {
	Status int           `json:"status,omitempty"` // 0 if there was no response
	Header http.Header   `json:"-"`
	Body   []byte        `json:"-"` // its start
	IsCut  bool          `json:"-"` // time ran out while the body arrived
	Took   time.Duration `json:"-"` // until the first byte

	// A proxy of a service sets these.
	By      fleet.Colour `json:"-"` // the colour that has answered, or ""
	Untried bool         `json:"-"` // the proxy tried no server, because it holds earlier failures against all

	// Server.Visit sets these.
	FirstStatus int `json:"-"` // before any redirect
	HTTPSStatus int `json:"-"` // the first after a redirect to HTTPS, or 0

	// Machine.Visit sets these, and drops Header and Body.
	Redirected         bool         `json:"redirected,omitempty"`
	Forwarded          bool         `json:"forwarded,omitempty"` // it was requested with a balancer's header
	Digest             string       `json:"page,omitempty"`      // of the front page, if that itself has content
	Stock              bool         `json:"stock,omitempty"`     // the page is one that comes with a web server
	Certificate        *Certificate `json:"certificate,omitempty"`
	Content            Content      `json:"content,omitzero"` // of the final page
	Why                string       `json:"-"`                // there is no status
	DialErr            error        `json:"-"`                // set if the site itself could not be reached
	movedTo            string       // the name or protocol to which it redirects, if the machine does not serve that
	loopsDespiteHeader bool         // it redirects to itself in spite of a balancer's header

	// Machine.CheckStylesheet sets these.
	HasStylesheet      bool `json:"stylesheet,omitempty"` // the page's first one is served as one
	IsStylesheetDenied bool `json:"-"`
	stylesheetFault    string
	stylesheet         stylesheet
}

// String returns a phrase such as "answers 502".
func (r Response) String() string { return cmp.Or(r.Why, "answers "+strconv.Itoa(r.Status)) }

// IsPage reports whether the site itself has answered. A redirect or a refusal may come from a proxy
// whose application is dead.
func (r Response) IsPage() bool { return r.Status/100 == 2 }

// IsSuccess reports a page or a redirect.
func (r Response) IsSuccess() bool { return r.Status != 0 && r.Status < http.StatusBadRequest }

// IsServerError reports a status of 500 or more.
func (r Response) IsServerError() bool { return r.Status >= http.StatusInternalServerError }

// IsBroken reports a server error, or that there is no status.
func (r Response) IsBroken() bool { return r.Status == 0 || r.IsServerError() }

// IsDenial reports a response that fail2ban may count against this machine.
func (r Response) IsDenial() bool { return fleet.WantsLogin(r.Status) }

// IsRateLimited reports whether the site has only refused so many requests, which proves nothing.
func (r Response) IsRateLimited() bool { return r.Status == http.StatusTooManyRequests }

// MayBeRateLimited also counts 503, with which nginx's limits answer.
func (r Response) MayBeRateLimited() bool {
	return r.IsRateLimited() || r.Status == http.StatusServiceUnavailable
}

// IsFromCatchAll reports whether the response is that of a server's default for unknown names, beside
// named sites.
func (r Response) IsFromCatchAll(site Site, all []Site) bool {
	return site.Name == "" && slices.ContainsFunc(all, func(other Site) bool {
		turnsAway := other.Port == site.Port && !r.IsSuccess()
		return other.Name != "" && (r.Stock || turnsAway)
	})
}

// IsCached reports whether a cache has served the response, and not the application.
func (r Response) IsCached() bool {
	for _, name := range []string{"Cache-Status", "X-Cache", "X-Cache-Status", "Cf-Cache-Status"} {
		if strings.Contains(strings.ToLower(strings.Join(r.Header.Values(name), ",")), "hit") {
			return true
		}
	}
	return len(r.Header.Values("Age")) > 0
}

// HTML returns the first 64 kB of the body, or "" if that is no HTML.
func (r Response) HTML() string {
	if !strings.HasPrefix(r.Header.Get("Content-Type"), "text/html") {
		return ""
	}
	return string(r.Body[:min(len(r.Body), 64<<10)])
}
