package webserver

import (
	"cmp"
	"context"
	"net/url"
	"path"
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
	names, texts := splitDump(text)
	if names != nil {
		c.Args = []string{"-c", names[0]}
	}
	c.Files = func(_ context.Context, pattern string) (found []string, _ error) {
		if isMain := len(c.known) == 0; isMain && names == nil {
			return []string{text}, nil
		}
		for i, name := range names {
			if isIncluded, _ := path.Match(pattern, name); isIncluded {
				found = append(found, texts[i])
			}
		}
		return found, nil
	}

	if read := readers[program]; read != nil {
		read(c)
	}
	return c.passes
}

// splitDump returns the files of "nginx -T", each of which begins with "# configuration file /etc/nginx/nginx.conf:".
func splitDump(text string) (names, texts []string) {
	for _, part := range strings.Split("\n"+text, "\n# configuration file ")[1:] {
		name, content, _ := strings.Cut(part, ":\n")
		names = append(names, name)
		texts = append(texts, content)
	}
	return names, texts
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
