package answers

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/lazyregexp"
)

var (
	localAddress  = lazyregexp.New(`(?:\s|http://)(?:127\.0\.0\.1|0\.0\.0\.0|localhost|\[::1\])?:(\d+)\b`)
	httpDirective = lazyregexp.New(`(?i)\b(?:proxy_pass|ProxyPass\w*|BalancerMember|reverse_proxy)\s[^;{}\n]+`)
	nginxUpstream = lazyregexp.New(`\bupstream\s+([^\s{]+)\s*\{([^}]*)`)
)

// findLocalPorts returns the ports of its own machine to which a server speaks plain HTTP.
func (c *config) findLocalPorts() (ports []int) {
	var texts []string
	for _, pattern := range slices.Sorted(maps.Keys(c.known)) {
		texts = append(texts, c.known[pattern]...)
	}
	text := comment.ReplaceAllString(strings.Join(texts, "\n"), "$1")

	find := findHTTPDirectives
	if c.Program == "haproxy" {
		find = findHTTPServers
	}
	for _, match := range localAddress.FindAllStringSubmatch(strings.Join(find(text), "\n"), -1) {
		port, _ := strconv.Atoi(match[1])
		ports = append(ports, port)
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

// findHTTPDirectives leaves out nginx's streams, whose proxy_pass has no scheme.
func findHTTPDirectives(text string) (found []string) {
	pools := map[string]string{}
	for _, match := range nginxUpstream.FindAllStringSubmatch(text, -1) {
		pools[match[1]] = match[2]
	}

	for _, directive := range httpDirective.FindAllString(text, -1) {
		if _, target, isHTTP := strings.Cut(directive, "http://"); isHTTP || strings.HasPrefix(directive, "reverse_proxy") {
			name := target[:strings.IndexAny(target+"/", "/$ ")]
			found = append(found, cmp.Or(pools[name], directive))
		}
	}
	return found
}

// findHTTPServers returns the "server" lines of HAProxy's sections that are in HTTP mode.
func findHTTPServers(text string) (found []string) {
	var section, usualMode, mode string
	var servers []string
	isWrapped := func(word string) bool {
		return word == "ssl" || word == "proto" || strings.HasPrefix(word, "send-proxy")
	}

	for _, words := range splitLines(text + "\nglobal") {
		switch keyword := words[0]; {
		case keyword == "defaults", keyword == "frontend", keyword == "listen", slices.Contains(otherHAProxySections, keyword):
			if section == "defaults" {
				usualMode = mode
			}
			if mode == "http" {
				found = append(found, servers...)
			}

			section, mode, servers = keyword, usualMode, nil
			if keyword == "defaults" || slices.Contains(words, "from") {
				mode = ""
			}
		case keyword == "mode":
			mode = wordAfter(words, keyword)
		case keyword == "server" && !slices.ContainsFunc(words, isWrapped):
			servers = append(servers, strings.Join(words, " "))
		}
	}
	return found
}
