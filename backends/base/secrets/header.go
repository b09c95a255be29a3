package secrets

import (
	"net/http"
	"net/url"
	"strings"
)

// Proxies registers the HTTP proxy credentials found in the environment.
func Proxies(getenv func(string) string) {
	for _, name := range []string{"HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY"} {
		Proxy(getenv(name))
		Proxy(getenv(strings.ToLower(name)))
	}
}

// Proxy registers the credentials in a proxy's address, which may lack its scheme.
func Proxy(address string) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	if u, err := url.Parse(address); err == nil && u.User != nil {
		secret, _ := u.User.Password()
		Login(u.User.Username(), secret)
	}
}

// maxToken limits a token's length. A longer value is not a token, and storing it would
// waste memory.
const maxToken = 8 << 10

// Headers registers the logins, tokens and cookies in request or response headers.
func Headers(h http.Header) {
	for _, name := range []string{"Authorization", "Proxy-Authorization", "X-Auth-Token", "X-Auth-Key", "X-Storage-Token", "X-Subject-Token", "X-Registry-Auth", "Cookie", "Set-Cookie"} {
		for _, v := range h.Values(name) {
			if _, after, ok := strings.Cut(v, " "); ok && strings.HasSuffix(name, "Authorization") {
				v = after
			}
			if len(v) <= maxToken {
				Token(v)
			}
		}
	}
}
