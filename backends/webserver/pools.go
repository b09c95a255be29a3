package webserver

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
)

// Pool is the servers among which a proxy shares some of its requests. It may have only one.
type Pool struct {
	Name    string
	Members []Member
}

// Member is one server of a pool.
type Member struct {
	Name    string // in HAProxy, with its backend: "shop/web1"
	Host    string
	Address string // its IP address, if HAProxy has reported one
	Port    int    // 0 if it is not given
	Off     bool   // the configuration sends it nothing

	Backup bool // it gets requests only while no ordinary server works

	// Interval is the time between the proxy's health checks, or 0. After Fall failed ones, it drops the server.
	Interval time.Duration
	Fall     int

	PlainHTTP    bool
	IsSticky     bool // HAProxy sends some visitors there even while it is drained
	EndsSessions bool // HAProxy closes its open sessions when it is disabled
}

var memberAddress = lazyregexp.New(`^(?:\w+://|ipv[46]@)?(?:\[([0-9a-f:]+)\]|([\w.-]*))(?::(\d+))?(?:[/$]|$)`)

// parseMember reads "app1", ":3000" or "http://[2001:db8::1]:80/x". ok is false for a socket or a variable.
func parseMember(address string) (m Member, ok bool) {
	match := memberAddress.FindStringSubmatch(strings.ToLower(address))
	if match == nil || match[1]+match[2]+match[3] == "" || match[2] == "unix" {
		return m, false
	}

	m.Host = cmp.Or(match[1], match[2], "localhost")
	m.Port, _ = strconv.Atoi(match[3])
	m.PlainHTTP = strings.HasPrefix(address, "http://")
	return m, true
}

func (c *config) findPool(name string) *Pool {
	if at := slices.IndexFunc(c.pools, func(p Pool) bool { return p.Name == sanitize.Line(name) }); at >= 0 {
		return &c.pools[at]
	}
	return nil
}

func (c *config) addMember(pool string, m Member) {
	if p := c.findPool(pool); p != nil {
		p.Members = append(p.Members, m)
	} else if len(c.pools) < mostSites {
		c.pools = append(c.pools, Pool{Name: sanitize.Line(pool), Members: []Member{m}})
	}
}

func (c *config) addAddress(pool, address string) {
	if m, ok := parseMember(address); ok {
		c.addMember(pool, m)
	}
}

// listLocalPorts returns the ports of the proxy's own machine that get plain HTTP.
func (c *config) listLocalPorts() (localPorts []int) {
	for _, p := range c.pools {
		for _, m := range p.Members {
			isLocal := slices.Contains([]string{"127.0.0.1", "0.0.0.0", "localhost", "::1"}, m.Host)
			if isLocal && m.PlainHTTP && m.Port != 0 {
				localPorts = append(localPorts, m.Port)
			}
		}
	}

	slices.Sort(localPorts)
	return slices.Compact(localPorts)
}
