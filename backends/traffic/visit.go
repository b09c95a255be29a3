package traffic

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"ringside/backends/base/redirects"
	"ringside/backends/fleet"
)

// ErrLoop means that a site's redirects never lead to a page.
var ErrLoop = errors.New("redirects in a loop")

// Follow requests a page, and follows its redirects while they stay beneath site, which has no final slash.
func Follow(site, path string, get func(path, cookie string) (Answer, error)) (Answer, error) {
	root, err := url.Parse(site)
	page, badPath := url.Parse(site + path)
	if err != nil || badPath != nil {
		return get(path, "")
	}

	for trail := redirects.From(page); ; {
		a, err := get(path, trail.Cookie())
		if err != nil {
			return a, err
		}

		goesOn := trail.Follow(a.Status, a.Header)
		if trail.Loops {
			return a, ErrLoop
		}
		isWithin := redirects.Origin(trail.Page) == redirects.Origin(root) && strings.HasPrefix(trail.Page.RequestURI(), root.Path+"/")
		if !goesOn || !isWithin {
			return a, nil
		}
		path = strings.TrimPrefix(trail.Page.RequestURI(), root.Path)
	}
}

// WithCookie returns a header that sends a cookie too, unless that is "".
func WithCookie(header http.Header, cookie string) http.Header {
	if cookie != "" {
		header = header.Clone()
		header.Set("Cookie", strings.TrimPrefix(header.Get("Cookie")+"; "+cookie, "; "))
	}
	return header
}

// Visit is like Preview, or like Probe if c is "", but follows the redirects within the site.
func (p *Proxy) Visit(ctx context.Context, c fleet.Colour, path string) (Answer, error) {
	site, err := url.Parse(strings.TrimSuffix(p.spec.URL, "/"))
	if err != nil {
		return Answer{}, errNoURL
	}

	site.Host = p.userHost()
	return Follow(site.String(), path, func(path, cookie string) (Answer, error) {
		a, err := p.test(ctx, path, c, cookie)
		return a, p.fail("probe", err)
	})
}
