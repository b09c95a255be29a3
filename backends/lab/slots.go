package lab

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
)

// slot is a server of a Proxy that gets its address at run time. The caller of each method here holds p.mu.
type slot struct {
	name, host, port string
	isReady          bool
}

const slotsPerBackend = 4

func (p *Proxy) stateFile() string { return strings.TrimSuffix(p.mapFile, ".map") + ".state" }

// loadSlots gives the slots what the state file says, as a new process does.
func (p *Proxy) loadSlots() {
	text, _ := os.ReadFile(p.stateFile()) // HAProxy starts without it too
	for name := range p.slots {
		slots := make([]slot, slotsPerBackend)
		for i := range slots {
			slots[i] = slot{name: fmt.Sprint("vm", i+1), host: "127.0.0.2", port: "80"}
			for line := range strings.Lines(string(text)) {
				if f := strings.Fields(line); len(f) > 18 && f[1] == name && f[3] == slots[i].name {
					slots[i] = slot{name: f[3], host: f[4], port: f[18], isReady: f[6] == "4"}
				}
			}
		}
		p.useSlots(name, slots)
	}
}

// useSlots replaces the backend, since requests read its servers without a lock.
func (p *Proxy) useSlots(name string, slots []slot) {
	b := &backend{name: name}
	for _, s := range slots {
		if s.isReady {
			b.servers = append(b.servers, net.JoinHostPort(s.host, s.port))
			b.names = append(b.names, s.name)
		}
	}
	b.up = make([]bool, len(b.servers))
	p.slots[name] = slots
	p.backends[name] = b
}

// setSlot answers "set server BACKEND/NAME state|health VALUE" and "set server BACKEND/NAME addr HOST port PORT".
func (p *Proxy) setSlot(server, what, value, port string) string {
	backend, name, _ := strings.Cut(server, "/")
	slots := p.slots[backend]
	i := slices.IndexFunc(slots, func(s slot) bool { return s.name == name })
	switch {
	case i < 0:
		return "No such server.\n"
	case p.refusal != "":
		return p.refusal + "\n"
	case what == "addr":
		slots[i].host, slots[i].port = value, port
	case what == "state":
		slots[i].isReady = value == "ready"
	}
	p.useSlots(backend, slots)
	return ""
}

// showSlots answers "show servers state BACKEND".
func (p *Proxy) showSlots(backend string) string {
	text := "1\n# be_id be_name srv_id srv_name srv_addr\n"
	for i, s := range p.slots[backend] {
		state := "0 5" // stopped, and in maintenance
		if s.isReady {
			state = "2 4"
		}
		text += fmt.Sprintf("3 %s %d %s %s %s 1 1 7 15 3 4 6 0 0 0 unset.invalid %s - 0 0 - - 0\n", backend, i+1, s.name, s.host, state, s.port)
	}
	return text
}
