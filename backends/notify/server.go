package notify

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
)

const telegramAPI = "https://api.telegram.org"

// server is a destination whose secrets have been read, for one delivery.
type server struct {
	url                *url.URL
	username, password string
	tls                *tls.Config
	secretWords        []string // of its URL and its password
}

var longWord = lazyregexp.New(`[\pL\pN]{4,}`)

// joinedWords matches a secret such as "my-k3y-9x", whose words are all short.
var joinedWords = lazyregexp.New(`[\pL\pN]+([-_][\pL\pN]+)+`)

func findServer(ctx context.Context, f *fleet.Fleet, to fleet.Receiver) (*server, error) {
	roots, err := ownfile.ReadCA(to.CA)
	if err != nil {
		return nil, err
	}
	s := &server{tls: &tls.Config{RootCAs: roots}}

	if login, isSet := f.Credentials[to.Credential]; isSet {
		s.username = login.Username
		if s.password, err = login.Secret(ctx); err != nil {
			return nil, err
		}
		s.secretWords = longWord.FindAllString(s.password, -1)
	}

	switch {
	case to.URLFrom != "":
		err = s.readSecretURL(ctx, f.Credentials[to.URLFrom])
	case to.URL == "" && to.Type == fleet.ReceiverTelegram:
		s.url, err = url.Parse(telegramAPI)
	default:
		s.url, err = url.Parse(to.URL)
	}
	return s, err
}

func (s *server) readSecretURL(ctx context.Context, from fleet.Credential) error {
	text, err := from.Secret(ctx)
	if err != nil {
		return err
	}
	text = secrets.Add(strings.TrimSpace(ownfile.Text([]byte(text))))

	s.url, err = url.Parse(text)
	isHTTP := err == nil && (s.url.Scheme == "https" || s.url.Scheme == "http")
	if !isHTTP || s.url.Hostname() == "" {
		return fmt.Errorf("credential %q is not a URL; its password must be one line that starts with https:// or http://", from.Name)
	}

	s.secretWords = append(s.secretWords, longWord.FindAllString(text[len(s.url.Scheme):], -1)...)
	s.secretWords = append(s.secretWords, joinedWords.FindAllString(s.url.RequestURI(), -1)...)
	return nil
}

// quote shortens a server's words. An error page often repeats a part of the URL, such as its path.
func (s *server) quote(text string) string {
	mask := func(word string) string {
		if slices.ContainsFunc(s.secretWords, func(secret string) bool { return strings.Contains(word, secret) }) {
			return secrets.Masked
		}
		return word
	}

	text = joinedWords.ReplaceAllStringFunc(sanitize.Line(text), mask)
	text = longWord.ReplaceAllStringFunc(text, mask)
	return fmt.Sprintf("%.200s", strings.TrimSpace(text))
}
