package console

import (
	"net"
	"net/netip"
	"slices"
	"strings"
)

// subject is the parsed form of text pasted from an alert or a chat.
type subject struct {
	text    string // without label, quotes, scheme and user
	address string // text without a path: host or host:port
	host    string // address without the port
	short   string // first label of the host; "" for an IP address
}

// parseSubject accepts a name, an ID, host:port, a URL, or a Prometheus label such as
// instance="sw089:9100".
func parseSubject(text string) subject {
	text = strings.ToLower(strings.TrimSpace(text))
	if label, value, ok := strings.Cut(text, "="); ok && !strings.Contains(label, "/") {
		text = value
	}
	text = strings.Trim(text, "\"'`<>(){},;#. ")
	if _, rest, ok := strings.Cut(text, "://"); ok {
		text = rest
	}
	if user, rest, ok := strings.Cut(text, "@"); ok && !strings.Contains(user, "/") {
		text = rest
	}
	s := subject{text: text}
	s.address, _, _ = strings.Cut(text, "/")
	s.host = strings.Trim(s.address, "[]")
	if host, _, err := net.SplitHostPort(s.address); err == nil {
		s.host = strings.TrimSuffix(host, ".")
	}
	if ip, err := netip.ParseAddr(s.host); err == nil {
		s.host = ip.Unmap().String()
	} else {
		s.short, _, _ = strings.Cut(s.host, ".")
	}
	return s
}

// A fit describes how an entry matches a subject. Lower is better.
type fit int

const (
	byName      fit = iota // "sw089", "tokyo-1/web"
	byID                   // the ID of a container or a run, or a prefix of it
	byAddress              // host and port
	byHost                 // a host name or IP address, on any port
	byShortName            // sw089 for sw089.tyo.example
	noFit
)

// minIDPrefix keeps ordinary words from matching an ID by chance.
const minIDPrefix = 6

func (s subject) fit(e *entry) fit {
	switch {
	case s.text == "" || e.target.Kind == "":
		return noFit
	case strings.EqualFold(e.title, s.text), strings.EqualFold(e.realName, s.text):
		return byName
	case s.text != s.address && strings.EqualFold(e.target.String(), s.text):
		return byName
	case len(s.text) >= minIDPrefix && strings.HasPrefix(e.target.ID, s.text):
		return byID
	case s.address != s.host && slices.ContainsFunc(e.addresses, func(a subject) bool { return a.address == s.address }):
		return byAddress
	case s.host == "":
		return noFit
	case strings.EqualFold(e.title, s.host) || slices.ContainsFunc(e.addresses, func(a subject) bool { return a.host == s.host }):
		return byHost
	case strings.EqualFold(e.title, s.short) && s.short != "":
		return byShortName
	}
	return noFit
}

// resolve returns the indexes of the entries that best match text, and the kind of match.
func resolve(entries []entry, text string) (found []int, best fit) {
	s := parseSubject(text)
	best = noFit
	for i := range entries {
		switch f := s.fit(&entries[i]); {
		case f < best:
			found, best = []int{i}, f
		case f == best && f != noFit:
			found = append(found, i)
		}
	}
	return found, best
}

// namesWhole reports whether a match used all of the text. What a loose match drops may name a
// part of the target, as in sw021/swiftd and sw021:6200, or another target, as in sw021.osaka.
func namesWhole(text string, how fit) bool {
	s, text := parseSubject(text), strings.ToLower(strings.TrimSpace(text))
	switch how {
	case byName:
		return text == s.text
	case byID:
		return true
	case byHost:
		return text == s.host
	}
	return false
}
