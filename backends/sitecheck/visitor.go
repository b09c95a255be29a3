package sitecheck

import (
	"cmp"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
)

// ErrLoop means that a site's redirects never lead to a page.
var ErrLoop = errors.New("redirects in a loop")

const (
	maxRedirects = 20 // where browsers give up
	maxVisits    = 3  // of one URL: a loop may hand out a new session each time
)

// Visitor follows redirects as a browser does, and tells a loop from a detour. It keeps cookies, since a site
// may set one and redirect to the same page.
type Visitor struct {
	Get       func(page *url.URL, cookie string) (Response, error) // requests one page
	MayFollow func(from, to *url.URL) bool
}

// Visit returns the last response. In a loop that is a redirect, and the error is ErrLoop.
func (v Visitor) Visit(page *url.URL) (Response, error) {
	jar, _ := cookiejar.New(nil)  // it never fails
	sent := map[string][]string{} // the Cookie header of each request, by URL

	for redirects := 1; ; redirects++ {
		cookie := cookieHeader(jar, page)
		response, err := v.Get(page, cookie)
		next := response.redirectFrom(page)
		if err != nil || next == nil {
			return response, err
		}

		sent[wholeURL(page)] = append(sent[wholeURL(page)], cookie)
		jar.SetCookies(page, (&http.Response{Header: response.Header}).Cookies())

		earlier := sent[wholeURL(next)]
		wouldRepeat := slices.Contains(earlier, cookieHeader(jar, next))
		if wouldRepeat || len(earlier) >= maxVisits || redirects > maxRedirects {
			return response, ErrLoop
		}
		if !v.MayFollow(page, next) {
			return response, nil
		}
		page = next
	}
}

// VisitWithin visits a path of a site, and follows only the redirects that stay beneath site, which has no
// final slash.
func VisitWithin(site, path string, get func(path, cookie string) (Response, error)) (Response, error) {
	root, badSite := url.Parse(site)
	page, badPath := url.Parse(site + path)
	if badSite != nil || badPath != nil {
		return get(path, "") // it reports what is wrong
	}

	return Visitor{
		Get: func(_ *url.URL, cookie string) (Response, error) { return get(path, cookie) },
		MayFollow: func(_, to *url.URL) bool {
			path = strings.TrimPrefix(to.RequestURI(), root.Path) // for the next Get
			return Origin(to) == Origin(root) && strings.HasPrefix(to.RequestURI(), root.Path+"/")
		},
	}.Visit(page)
}

// redirectFrom returns where the response to a page leads, or nil.
func (r Response) redirectFrom(page *url.URL) *url.URL {
	location := r.Header.Get("Location")
	next, err := page.Parse(location)
	if r.Status/100 != 3 || location == "" || err != nil {
		return nil
	}
	return next
}

func cookieHeader(jar http.CookieJar, page *url.URL) string {
	var pairs []string
	for _, cookie := range jar.Cookies(page) {
		pairs = append(pairs, cookie.String())
	}
	return strings.Join(pairs, "; ")
}

// WithCookie returns a copy of a header that sends a cookie too, unless that is "".
func WithCookie(header http.Header, cookie string) http.Header {
	joined := http.Header{}
	maps.Copy(joined, header)
	if cookie != "" {
		joined.Set("Cookie", strings.TrimPrefix(header.Get("Cookie")+"; "+cookie, "; "))
	}
	return joined
}

func wholeURL(page *url.URL) string { return Origin(page) + page.RequestURI() }

// Origin returns a page's scheme, host and port, in one spelling.
func Origin(page *url.URL) string {
	return page.Scheme + "://" + net.JoinHostPort(strings.ToLower(page.Hostname()), Port(page))
}

// Port returns a page's port, also if that is its scheme's usual one.
func Port(page *url.URL) string { return cmp.Or(page.Port(), usualPorts[page.Scheme]) }

var usualPorts = map[string]string{"http": "80", "https": "443"}

// isUpgrade reports whether a redirect leads to HTTPS on the same host.
func isUpgrade(from, to *url.URL) bool {
	return to.Scheme == "https" && strings.EqualFold(from.Hostname(), to.Hostname())
}
