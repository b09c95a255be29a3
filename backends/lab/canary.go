package lab

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// canary is an entry of a proxy's second map, which a reload empties.
type canary struct {
	backend string
	percent int
	owed    int // grows by percent with each request, so that the share is exact
}

func (p *Proxy) canaryMap() string { return filepath.Join(filepath.Dir(p.mapFile), "canary.map") }

// Canary returns the backend that gets a share of a host's users, and that share in percent.
func (p *Proxy) Canary(host string) (backend string, percent int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.canaries[host].backend, p.canaries[host].percent
}

// backendFor returns the backend for a request. The cookie sid pins a user. The lock must be held.
func (p *Proxy) backendFor(host string, r *http.Request) string {
	c := p.canaries[host]
	chosen := false
	if sid, err := r.Cookie("sid"); err == nil {
		chosen = int(crc32.ChecksumIEEE([]byte(sid.Value))%100) < c.percent
	} else if c.percent > 0 {
		c.owed += c.percent
		chosen, c.owed = c.owed >= 100, c.owed%100
		p.canaries[host] = c
	}
	if chosen {
		return c.backend
	}
	return p.colours[host]
}

// canaryCommand answers "show map" and "set map" for the second map. The lock must be held.
func (p *Proxy) canaryCommand(verb, host, value string) string {
	switch _, known := p.colours[host]; {
	case verb == "show":
		var b strings.Builder
		for i, host := range slices.Sorted(maps.Keys(p.colours)) {
			fmt.Fprintf(&b, "%#x %s %s/%d\n", 0x5d0ca7a0+i*16, host, cmp.Or(p.canaries[host].backend, "none"), p.canaries[host].percent)
		}
		return b.String()
	case p.refusal != "":
		return p.refusal + "\n"
	case !known:
		return "entry not found.\n"
	case !p.deaf:
		backend, number, _ := strings.Cut(value, "/")
		percent, _ := strconv.Atoi(number)
		p.canaries[host] = canary{backend: backend, percent: percent}
	}
	return ""
}
