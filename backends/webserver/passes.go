package webserver

import (
	"cmp"
	"context"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
)

// Pass is a server as one directive uses it.
type Pass struct {
	Member

	Sites     []string // by name
	Path      string   // what the server is asked for; "" if that is unknown, or a single address such as a webhook's
	IsPartial bool     // the directive applies to less than a whole site
}

// PassesIn reads the text of all of a program's files, one after another, as "nginx -T" prints them.
func PassesIn(program, text string) []Pass {
	read := readers[program]
	if read == nil {
		return nil
	}
	names, texts := splitDump(text)
	unread := slices.Clone(texts)

	c := &config{Server: Server{Args: []string{"-f", "/"}}, known: map[string][]string{}, hasAllFiles: true}
	if names != nil {
		c.Args = []string{"-c", names[0]}
	}
	c.Files = func(_ context.Context, pattern string) (found []string, _ error) {
		if isMain := len(c.known) == 0; isMain && names == nil {
			return []string{text}, nil
		}
		for i, name := range names {
			if isIncluded, _ := path.Match(strings.ReplaceAll(pattern, "[!", "[^"), path.Clean(name)); isIncluded || pattern == name {
				found = append(found, texts[i])
				unread[i] = ""
			}
		}
		return found, nil
	}
	read(c)

	// nginx has included every file that it prints. One whose include was not understood still has its passes.
	if rest := strings.Join(unread, ""); rest != "" {
		return append(c.passes, PassesIn(program, rest)...)
	}
	return c.passes
}

var fileHeader = lazyregexp.New(`(?m)^# configuration file (/.*):\n`)

// splitDump returns the files of "nginx -T".
func splitDump(text string) (names, texts []string) {
	for _, header := range fileHeader.FindAllStringSubmatch(text, -1) {
		names = append(names, header[1])
	}
	return names, fileHeader.Split(text, -1)[1:]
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
