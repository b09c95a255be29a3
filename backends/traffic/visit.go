package traffic

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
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

// Visitor requests a site's pages as a user's browser would, but at given ports, wherever DNS leads.
type Visitor struct {
	Site   string // scheme and host
	Header http.Header
	Dial   func(context.Context) (net.Conn, error)

	// DialHTTPS reaches the port that a redirect to HTTPS names. If it is nil or finds nothing, a proxy further
	// out ends TLS, and the request is repeated as that would pass it on.
	DialHTTPS func(ctx context.Context, port string) (net.Conn, error)
}

// Visited is where a visit has ended.
type Visited struct {
	Answer
	First  int // the status before any redirect
	Secure int // the first status after a redirect to HTTPS, or 0
}

// Visit follows the redirects within the site, and to HTTPS on the same host.
func (v Visitor) Visit(ctx context.Context, path string) (Visited, error) {
	plain, err := v.follow(ctx, path)
	if err != nil || plain.Status/100 != 3 {
		return plain, err
	}
	site, _ := url.Parse(v.Site)
	next, _ := url.Parse(plain.Header.Get("Location"))
	if site == nil || next == nil {
		return plain, nil
	}
	if isUpgrade := site.Scheme == "http" && next.Scheme == "https" && strings.EqualFold(next.Hostname(), site.Hostname()); !isUpgrade {
		return plain, nil
	}

	secure, hasOwnPort := v.overHTTPS(ctx, next)
	last, err := secure.follow(ctx, next.RequestURI())
	if !hasOwnPort && errors.Is(err, ErrLoop) { // it trusts that header only from its proxy
		return plain, nil
	}
	return Visited{Answer: last.Answer, First: plain.First, Secure: last.First}, err
}

func (v Visitor) overHTTPS(ctx context.Context, page *url.URL) (secure Visitor, hasOwnPort bool) {
	secure = Visitor{Site: "https://" + page.Host, Header: http.Header{}, Dial: v.Dial}
	maps.Copy(secure.Header, v.Header)

	if v.DialHTTPS != nil {
		dial := func(ctx context.Context) (net.Conn, error) { return v.DialHTTPS(ctx, redirects.Port(page)) }
		limited, cancel := context.WithTimeout(ctx, AskLimit)
		defer cancel()
		if conn, err := dial(limited); err == nil {
			conn.Close()
			secure.Dial = dial
			return secure, true
		}
	}
	secure.Header.Set("X-Forwarded-Proto", "https")
	return secure, false
}

func (v Visitor) follow(ctx context.Context, path string) (seen Visited, err error) {
	_, host, _ := strings.Cut(v.Site, "://")
	header := http.Header{}
	maps.Copy(header, v.Header)

	seen.Answer, err = Follow(v.Site, path, func(path, cookie string) (Answer, error) {
		a, err := At(v.Dial, host, WithCookie(header, cookie))(ctx, path)
		seen.First = cmp.Or(seen.First, a.Status)
		return a, err
	})
	return seen, err
}

// VisitorOf returns a visitor of one of the proxy's servers; see Direct.
func (p *Proxy) VisitorOf(address string) Visitor {
	return Visitor{
		Site: "http://" + cmp.Or(p.userHost(), address),
		Dial: func(ctx context.Context) (net.Conn, error) { return p.on.dial(ctx, "tcp", address) },
	}
}
