// Package redirects follows a site's redirects as a browser does, and tells a loop from a detour.
package redirects

import (
	"cmp"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
)

// most is where browsers give up.
const most = 20

// Trail is one visit. It keeps the cookies, since a site may set one and redirect to the same page.
type Trail struct {
	Page  *url.URL // the one to request
	Loops bool

	jar  *cookiejar.Jar
	sent map[string][]string // the Cookie header of each request, by URL
	hops int
}

// From begins a visit.
func From(page *url.URL) *Trail {
	jar, _ := cookiejar.New(nil) // it never fails
	return &Trail{Page: page, jar: jar, sent: map[string][]string{}}
}

// Cookie returns the Cookie header for Page, or "".
func (t *Trail) Cookie() string {
	var pairs []string
	for _, cookie := range t.jar.Cookies(t.Page) {
		pairs = append(pairs, cookie.String())
	}
	return strings.Join(pairs, "; ")
}

// Follow takes the response to Page, and reports whether that has led to a further Page.
func (t *Trail) Follow(status int, header http.Header) bool {
	location := header.Get("Location")
	next, err := t.Page.Parse(location)
	if status/100 != 3 || location == "" || err != nil {
		return false
	}

	t.sent[wholeURL(t.Page)] = append(t.sent[wholeURL(t.Page)], t.Cookie())
	t.jar.SetCookies(t.Page, (&http.Response{Header: header}).Cookies())
	t.Page = next
	t.hops++

	const mostVisits = 3 // a loop may hand out a new session each time
	earlier := t.sent[wholeURL(next)]
	t.Loops = slices.Contains(earlier, t.Cookie()) || len(earlier) >= mostVisits || t.hops > most
	return !t.Loops
}

func wholeURL(page *url.URL) string { return Origin(page) + page.RequestURI() }

// Origin returns a page's scheme, host and port, in one spelling.
func Origin(page *url.URL) string {
	return page.Scheme + "://" + net.JoinHostPort(strings.ToLower(page.Hostname()), Port(page))
}

// Port returns a page's port, also if that is its scheme's usual one.
func Port(page *url.URL) string {
	return cmp.Or(page.Port(), map[string]string{"http": "80", "https": "443"}[page.Scheme])
}
