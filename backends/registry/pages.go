package registry

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
)

// pager follows the Link headers of one list. The library cannot do that for the catalog,
// and does not notice a loop in the other lists. So it always asks for the first page, and
// the transport sends that request to the page that is due. A list's requests are sequential.
type pager struct {
	path string // the end of the first page's path
	what string // "tags"

	at         *url.URL // the page that is due; nil for the first
	next       *url.URL // from that page's Link header; nil if it is the last
	answered   bool     // the registry sent that page
	bad        error    // its Link header cannot be read
	redirected bool     // the next request continues a redirect
}

// aim returns the request to send in place of req, and whether it asks for a page. A page on
// another host is requested without the login.
func (p *pager) aim(req *http.Request) (*http.Request, bool) {
	switch {
	case p == nil:
		return req, false
	case req.Response != nil:
		return req, p.redirected
	case !strings.HasSuffix(req.URL.Path, p.path):
		return req, false
	case p.at == nil:
		return req, true
	}
	req = req.Clone(req.Context())
	if p.at.Host != req.URL.Host || p.at.Scheme != req.URL.Scheme {
		req.Header.Del("Authorization")
	}
	req.URL, req.Host = p.at, ""
	return req, true
}

// took notes the response for a page, and hides its Link header from the library.
func (p *pager) took(req *http.Request, resp *http.Response) {
	p.redirected = resp.StatusCode/100 == 3
	if to, err := req.URL.Parse(resp.Header.Get("Location")); p.redirected && err == nil {
		resp.Header.Set("Location", to.String()) // the library would resolve it against the first page
	}
	if p.answered = resp.StatusCode == http.StatusOK; p.answered {
		p.next, p.bad = nextPage(req.URL, resp.Header.Values("Link"))
		resp.Header.Del("Link")
	}
}

// broke reports whether a list failed that the registry does offer. last is the most recent
// failure.
func (p *pager) broke(last attempt) bool {
	return p.at != nil || p.next != nil || !p.answered && last.mayPass()
}

// One link of a Link header, and one of its parameters (RFC 8288, section 3). Some
// registries omit the angle brackets.
var (
	linkValue = lazyregexp.New(`^[\s,]*(?:<([^>]*)>|([^\s;,<]+))\s*((?:;(?:"[^"]*"|[^;,"])*)*)(?:,|$)`)
	linkParam = lazyregexp.New(`;\s*([^\s;=]*)\s*=?\s*(?:"([^"]*)"|([^;]*))`)
)

// nextPage returns the address of the page after the one at base, or nil if there is none.
func nextPage(base *url.URL, headers []string) (*url.URL, error) {
	unreadable := &reason{Trouble: Broken, Why: "its Link header cannot be read"}
	for _, h := range headers {
		for strings.Trim(h, ", \t") != "" {
			link := linkValue.FindStringSubmatch(h)
			if link == nil {
				return nil, unreadable
			}
			h = h[len(link[0]):]
			for _, p := range linkParam.FindAllStringSubmatch(link[3], -1) {
				if !strings.EqualFold(p[1], "rel") || !slices.Contains(strings.Fields(strings.ToLower(p[2]+p[3])), "next") {
					continue
				}
				next, err := base.Parse(link[1] + link[2])
				if err != nil || next.Scheme != "https" && next.Scheme != "http" {
					return nil, unreadable
				}
				next.User, next.Fragment = nil, ""
				return next, nil
			}
		}
	}
	return nil, nil
}

// list reads every page of a list. read asks the library for the first page and returns its
// entries. If the list breaks off, the error satisfies isCut.
func (r *Registry) list(ctx context.Context, op string, c *call, p *pager, read func(context.Context, libraryClient) ([]string, error)) (all []string, err error) {
	c.pages = p
	visited := map[string]bool{}
	for n := 0; ; n++ {
		var got []string
		err := r.do(ctx, op, c, func(ctx context.Context, rc libraryClient) (err error) {
			p.next, p.answered, p.bad = nil, false, nil
			if got, err = read(ctx, rc); err != nil {
				return err
			}
			if p.next != nil && visited[p.next.String()] {
				return &reason{Trouble: Broken, Why: "its pages form a loop"}
			}
			return p.bad
		})
		if err != nil && (n > 0 || p.next != nil || p.bad != nil) {
			return nil, cutShort(err, len(all)+len(got))
		}
		if err != nil {
			return nil, err
		}
		if all = append(all, got...); p.next == nil {
			return all, nil
		}
		p.at, visited[p.next.String()] = p.next, true
		c.saw(attempt{})
	}
}

// cut marks the error of a list that stopped early.
type cut struct{ error }

func (c cut) Unwrap() error { return c.error }

func isCut(err error) bool { return errors.As(err, new(cut)) }

// cutShort returns the error for a list that stopped after some entries. Whatever the
// registry said about that page, it says nothing about the repository: 404 does not mean
// that there are no tags.
func cutShort(err error, entries int) error {
	var e *fleet.Error
	if !errors.As(err, &e) || e.Trouble == Cancelled {
		return err
	}
	out := *e
	out.Err, out.Why = cut{e.Err}, fmt.Sprintf("the list is incomplete (%d read): %s", entries, e.Why)
	if !passing(err) {
		out.Trouble, out.Hint = Broken, "check the registry, and any proxy in front of it"
	}
	return &out
}
