package sitecheck

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// protocols lists what a server may speak, most common first. h2c is HTTP/2 without TLS.
var protocols = []string{"http", "https", "h2c"}

// directRequest verifies no certificate, since proxies rarely verify those of their servers either.
func directRequest(dial DialFunc, protocol, host, path string, header http.Header) Request {
	q := Request{URL: "http://" + host + path, Header: header, Dial: dial, isH2C: protocol == "h2c"}
	if protocol == "https" {
		name, _, _ := strings.Cut(host, ":")
		q.URL = "https://" + host + path
		q.TLS = &tls.Config{MinVersion: tls.VersionTLS12, ServerName: name, InsecureSkipVerify: true}
	}
	return q
}

// Direct returns a function that sends requests to the server behind dial, past any proxy, in the first protocol
// that works. Pass a secret header only if you know whose port it is.
func Direct(dial DialFunc, host string, header http.Header) func(ctx context.Context, path string) (Response, error) {
	candidates := protocols
	return func(ctx context.Context, path string) (first Response, firstErr error) {
		for i, protocol := range candidates {
			response, err := directRequest(dial, protocol, host, path, header).Send(ctx)
			if err == nil && response.Status != http.StatusBadRequest { // TLS servers answer plain HTTP with 400
				candidates = []string{protocol}
				return response, nil
			}
			if i == 0 {
				first, firstErr = response, Explain(err)
			}
		}
		return first, firstErr
	}
}

// StatusOf returns the status that the server behind dial gives, in any protocol. It reads no body.
func StatusOf(ctx context.Context, dial DialFunc, host, path string) (int, error) {
	var firstErr error
	for _, protocol := range protocols {
		q := directRequest(dial, protocol, host, path, nil)
		q.SkipsBody = true

		response, err := q.Send(ctx)
		if err == nil {
			return response.Status, nil
		}
		firstErr = cmp.Or(firstErr, Explain(err))
		if IsTimeout(err) { // another protocol would only wait as long
			break
		}
	}
	return 0, firstErr
}

// Server is one server of a site. It is reached at given ports, wherever DNS leads.
type Server struct {
	Site   string // scheme and host
	Header http.Header
	Dial   DialFunc

	// DialHTTPS reaches the port that a redirect to HTTPS names. If it is nil or finds nothing, a proxy further
	// out ends TLS, and the request is repeated as that would pass it on.
	DialHTTPS func(ctx context.Context, port string) (net.Conn, error)
}

// Visit follows the redirects within the site, and to HTTPS on the same host.
func (s Server) Visit(ctx context.Context, path string) (Response, error) {
	plain, err := s.visitWithin(ctx, path)
	if err != nil || plain.Status/100 != 3 {
		return plain, err
	}
	site, badSite := url.Parse(s.Site)
	next, badLocation := url.Parse(plain.Header.Get("Location"))
	if badSite != nil || badLocation != nil {
		return plain, nil
	}
	if site.Scheme != "http" || !isUpgrade(site, next) {
		return plain, nil
	}

	secure, hasOwnPort := s.overHTTPS(ctx, next)
	last, err := secure.visitWithin(ctx, next.RequestURI())
	if !hasOwnPort && errors.Is(err, ErrLoop) { // it trusts X-Forwarded-Proto only from its proxy
		return plain, nil
	}
	last.HTTPSStatus = last.FirstStatus
	last.FirstStatus = plain.FirstStatus
	return last, err
}

func (s Server) overHTTPS(ctx context.Context, page *url.URL) (secure Server, hasOwnPort bool) {
	secure = Server{Site: "https://" + page.Host, Header: http.Header{}, Dial: s.Dial}
	maps.Copy(secure.Header, s.Header)

	if s.DialHTTPS != nil {
		dial := func(ctx context.Context) (net.Conn, error) { return s.DialHTTPS(ctx, Port(page)) }
		limited, cancel := context.WithTimeout(ctx, Timeout)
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

func (s Server) visitWithin(ctx context.Context, path string) (Response, error) {
	_, host, _ := strings.Cut(s.Site, "://")
	firstStatus := 0
	return VisitWithin(s.Site, path, func(path, cookie string) (Response, error) {
		response, err := Direct(s.Dial, host, WithCookie(s.Header, cookie))(ctx, path)
		firstStatus = cmp.Or(firstStatus, response.Status)
		response.FirstStatus = firstStatus
		return response, err
	})
}
