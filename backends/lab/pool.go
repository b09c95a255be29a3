package lab

import (
	"fmt"
	"strings"
)

// setServer answers "set server BACKEND/sN state|health VALUE". The caller holds p.mu.
func (p *Proxy) setServer(name, what, value string) string {
	backend, server, _ := strings.Cut(name, "/")
	b := p.backends[backend]
	if b == nil {
		return "No such backend.\n"
	}
	if p.refusal != "" {
		return p.refusal + "\n"
	}
	for i, address := range b.servers {
		switch {
		case server != fmt.Sprint("s", i+1):
			continue
		case what != "state" || p.deaf: // health is checked on demand
		case value == "ready":
			b.out.Delete(address)
		default:
			b.out.Store(address, strings.ToUpper(value))
		}
		return ""
	}
	return "No such server.\n"
}

// Out returns the addresses of the servers that are drained or in maintenance.
func (p *Proxy) Out() (addresses []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.backends {
		for address := range b.out.Range {
			addresses = append(addresses, address.(string))
		}
	}
	return addresses
}
