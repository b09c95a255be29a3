package webserver

import (
	"cmp"
	"context"
	"net/url"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
)

// Pass is a server as one directive uses it.
type Pass struct {
	Member

	Sites     []string // by name
	Path      string   // what the server is asked for; "" for a pattern, or a single address such as a webhook's
	IsPartial bool     // the directive applies to less than a whole site
}

// PassesIn reads the text of all of a program's files, one after another, as "nginx -T" prints them.
func PassesIn(program, text string) []Pass {
	c := &config{Server: Server{Args: []string{"-f", "/"}}, known: map[string][]string{}}
	c.Files = func(context.Context, string) ([]string, error) {
		if isInclude := len(c.known) > 0; isInclude {
			return nil, nil
		}
		return []string{text}, nil
	}

	if read := readers[program]; read != nil {
		read(c)
	}
	return c.passes
}

func (c *config) addPass(p Pass, address string) {
	if m, ok := parseMember(address); ok {
		scheme, _, _ := strings.Cut(address, "://")
		impliedPort, _ := strconv.Atoi(usualPorts[scheme])
		p.Member = m
		p.Port = cmp.Or(m.Port, impliedPort)
		c.passes = append(c.passes, p)
	}
}

// subPath matches "/api", "/api/*" and "~ ^/api", but not "/" and "/*".
var subPath = lazyregexp.New(`^[=~*^ ]*/[^\s*]`)

func pathOf(address string) string {
	if to, err := url.Parse(address); err == nil {
		return to.Path
	}
	return ""
}
