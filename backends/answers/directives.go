package answers

import (
	"maps"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
)

var (
	comment           = lazyregexp.New(`(?m)(^|\s)#.*`)
	upstreamDirective = lazyregexp.New(`(?im)(?:^|[\s;{"])(?:server|\w+_pass|ProxyPass(?:Match)?|BalancerMember|reverse_proxy|php_fastcgi|to|url|dial)"?[ \t:=]+([^;{}\n]+)`)
	upstreamHost      = lazyregexp.New(`^"?(?:\w+://|ipv[46]@)?(?:\[([0-9a-f:]+)\]|([\w.-]+))(?:[:/"]|$)`)
	logDirective      = lazyregexp.New(`(?i)\b(?:access_log|CustomLog|TransferLog|output\s+file)\s+["']?((?:/|logs/|\$\{APACHE_LOG_DIR\})[^\s;"']+)`)
)

// findAll returns the argument of each matching directive, in all files that were read.
func (c *config) findAll(matches func(text string, n int) [][]string) (arguments []string) {
	for _, pattern := range slices.Sorted(maps.Keys(c.known)) {
		for _, text := range c.known[pattern] {
			for _, match := range matches(comment.ReplaceAllString(text, "$1"), -1) {
				arguments = append(arguments, match[1])
			}
		}
	}
	return arguments
}

// findUpstreams also returns words that are no hosts, such as "check". Callers look for hosts that they know.
func (c *config) findUpstreams() (hosts []string) {
	for _, arguments := range c.findAll(upstreamDirective.FindAllStringSubmatch) {
		for word := range strings.FieldsSeq(strings.ToLower(arguments)) {
			if match := upstreamHost.FindStringSubmatch(word); match != nil {
				hosts = append(hosts, match[1]+match[2])
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// usualLogs are those that a configuration need not name.
var usualLogs = map[string][]string{"nginx": {"/var/log/nginx/access.log"}, "haproxy": {"/var/log/haproxy.log"}}

func (c *config) findLogs() (files []string) {
	if c.Container != "" {
		return nil
	}

	for _, file := range append(c.findAll(logDirective.FindAllStringSubmatch), usualLogs[c.Program]...) {
		file = strings.Replace(file, "${APACHE_LOG_DIR}", "/var/log/apache2", 1)
		if name, isRelative := strings.CutPrefix(file, "logs/"); isRelative {
			file = path.Join("/var/log", c.Program, name)
		}
		if !strings.HasPrefix(file, "/dev/") && !slices.Contains(files, file) {
			files = append(files, file)
		}
	}
	return files
}
