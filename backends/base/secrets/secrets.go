// Package secrets remembers every secret that Ringside has read and masks those secrets in
// text. Code that reads or receives a secret registers it with Add, Login or Token.
// sanitize.Line masks incoming text, and all output is masked again.
//
// Secrets are recognised as plain text, in base64 (alone or embedded), in hex, and under
// several layers of JSON, URL or HTML escaping.
//
// Not every occurrence can be masked: the password "a" would black out the screen, and the
// password "tokyo" would hide host names. A secret that is a word or a number, or is
// shorter than 6 characters, is masked only as a whole word near login-related text. A
// secret shorter than 4 characters is masked only together with its user name.
package secrets

import (
	"cmp"
	"maps"
	"slices"
	"sync"
)

// Masked is the text that replaces a secret.
const Masked = "********"

// Only the most recently used secrets are remembered, so that memory use does not grow in a
// process that gets a new token every minute for months.
const (
	mostKept   = 1000
	mostTokens = 2000
)

var (
	kept   = group{most: mostKept, twice: true, held: map[string]*entry{}}
	tokens = group{most: mostTokens, held: map[string]*entry{}}
	copied = group{most: mostKept, held: map[string]*entry{}}

	mu          sync.RWMutex // guards the groups and the indexes
	index       = newIndex()
	copiedIndex = newIndex()
)

// group holds the secrets of one kind, along with their patterns.
type group struct {
	most, tick int
	twice      bool // also match double base64, as used in Docker's auth headers
	held       map[string]*entry
}

type entry struct {
	tick     int // time of last use
	patterns []*pattern
}

// Add registers a user's secret and returns it.
func Add(secret string) string {
	kept.add(secret)
	return secret
}

// Login registers a secret, both alone and with its user name as sent in HTTP basic
// authentication. It returns the secret.
func Login(user, secret string) string {
	if user != "" && secret != "" {
		kept.add(user + ":" + secret)
	}
	return Add(secret)
}

// Token registers a temporary secret issued by a server and returns it.
func Token(secret string) string {
	tokens.add(secret)
	return secret
}

func (g *group) add(secret string) {
	if len(secret) < tiny {
		return
	}
	mu.Lock()
	defer mu.Unlock()
	g.tick++
	if e := g.held[secret]; e != nil {
		e.tick = g.tick
		return
	}
	if len(g.held) >= g.most {
		g.forget()
	}
	e := &entry{g.tick, patterns(secret, g.twice)}
	g.held[secret] = e
	g.table().add(e.patterns)
}

func (g *group) table() *table {
	if g == &copied {
		return copiedIndex
	}
	return index
}

// forget evicts the least recently used half.
func (g *group) forget() {
	old := slices.SortedFunc(maps.Keys(g.held), func(a, b string) int { return cmp.Compare(g.held[a].tick, g.held[b].tick) })
	for _, secret := range old[:len(old)/2] {
		delete(g.held, secret)
	}
	index = newIndex()
	copiedIndex = newIndex()
	for _, all := range []*group{&kept, &tokens, &copied} {
		for _, e := range all.held {
			all.table().add(e.patterns)
		}
	}
}
