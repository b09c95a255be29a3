package proxies

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/secrets"
	"ringside/backends/webserver"
)

// configuration is the text of all of a proxy's files, without comments. A search in it errs on the safe side,
// and also serves for Varnish and for Caddy's JSON.
type configuration string

var comment = lazyregexp.New(`(?m)^\s*#.*`)

// passesTo reports whether one of the hosts may be an upstream.
func (c configuration) passesTo(hosts ...string) bool {
	return slices.ContainsFunc(hosts, func(host string) bool {
		const upstream = `(?i)(://|_(pass|proxy)\s+([/@*]\S*\s+)?|\b(server|set)\s+(\S+\s+)?|\.host\s*=\s*)["']?`
		return host != "" && regexp.MustCompile(upstream+regexp.QuoteMeta(host)+`([^\w.-]|$)`).MatchString(string(c))
	})
}

// mayPassTo also counts a name that was masked, since a password is the same word.
func (c configuration) mayPassTo(names []string) bool {
	return c.passesTo(names...) || c.passesTo(secrets.Masked)
}

func (c configuration) hasAddress(host string, port int) bool {
	return host != "" && regexp.MustCompile(fmt.Sprintf(`[\s/"']%s:%d\b`, regexp.QuoteMeta(host), port)).MatchString(string(c))
}

// findPasses returns the directives that use one of the hosts.
func (x Examination) findPasses(hosts []string) []webserver.Pass {
	return slices.DeleteFunc(slices.Clone(x.passes), func(p webserver.Pass) bool {
		return !slices.ContainsFunc(hosts, func(host string) bool { return strings.EqualFold(host, p.Host) })
	})
}

// passesToPort reports whether that port of one of the hosts is an upstream.
func (x Examination) passesToPort(hosts []string, port int) bool {
	return slices.ContainsFunc(x.findPasses(hosts), func(p webserver.Pass) bool { return p.Port == port }) ||
		slices.ContainsFunc(hosts, func(host string) bool { return x.config.hasAddress(host, port) })
}

func (x Examination) sitesPassingTo(hosts []string) (names []string) {
	for _, p := range x.findPasses(hosts) {
		names = append(names, p.Sites...)
	}
	return names
}

func (x Examination) passesOnlyPathsTo(hosts []string) bool {
	passes := x.findPasses(hosts)
	return len(passes) > 0 && !slices.ContainsFunc(passes, func(p webserver.Pass) bool { return !p.IsPartial })
}
