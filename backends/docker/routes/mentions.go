package routes

import (
	"hash/fnv"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
)

// Mentions are the hosts that a container's variables and arguments name. They are kept as hashes,
// since a secret may look like a host.
type Mentions []uint32

var (
	userInURL    = lazyregexp.New(`://[^/\s]*@`)
	hostInText   = lazyregexp.New(`(?i)(?:://|@tcp\(|\b(?:host|server)=|(?:^|\s)(?:-h|--[a-z.-]*host)\s+)([\w.-]+)|([\w.-]+):\d{2,5}\b`)
	hostVariable = lazyregexp.New(`(?i)(HOST|_HOSTNAME|ADDR|ADDRESS|SERVER|UR[LI]|ENDPOINT|BROKER|UPSTREAM)S?$|^(DB|REDIS|CACHE|QUEUE|BACKEND)$`)
	ownVariable  = lazyregexp.New(`(?i)(ALLOWED|TRUSTED|VIRTUAL|LETSENCRYPT)_HOSTS?$|^NO_PROXY$`)
)

// MentionsIn finds the hosts in URLs, in HOST:PORT, after options such as --host, and in variables such as DB_HOST.
func MentionsIn(env, command []string) (found Mentions) {
	search := func(text string) {
		if !strings.ContainsAny(text, ":=-(") {
			return
		}
		for _, m := range hostInText.FindAllStringSubmatch(userInURL.ReplaceAllString(text, "://"), -1) {
			found = append(found, hashOf(m[1]+m[2]))
		}
	}

	search(strings.Join(command, " "))
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		if name == "PATH" || ownVariable.MatchString(name) {
			continue
		}
		search(value)
		if hostVariable.MatchString(name) {
			for host := range strings.FieldsSeq(strings.ReplaceAll(value, ",", " ")) {
				found = append(found, hashOf(host))
			}
		}
	}

	slices.Sort(found)
	return slices.Compact(found)
}

// Has reports whether a name or an address is among them.
func (m Mentions) Has(host string) bool {
	return len(m) > 0 && host != "" && slices.Contains(m, hashOf(host))
}

func hashOf(host string) uint32 {
	h := fnv.New32a()
	h.Write([]byte(strings.ToLower(host)))
	return h.Sum32()
}
