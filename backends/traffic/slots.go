package traffic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Machines get their addresses from their cloud, so HAProxy's configuration has only slots for them. HAProxy
// forgets an address that is set at run time, unless somebody writes its state to a file that it loads.

// SpareHost is the address of a slot without a machine. Such a slot is in maintenance.
const SpareHost = "127.0.0.2"

// slot is a line of "show servers state" (management guide).
type slot struct {
	backend, name string
	host, port    string
	isNamed       bool // the configuration gives it a host name
	isChecked     bool
	isDisabled    bool
}

func (s slot) address() string { return net.JoinHostPort(s.host, s.port) }

// parseSlot reads a line such as
//
//	3 web_blue 1 vm1 192.0.2.10 2 4 1 1 7 15 3 4 6 0 0 0 unset.invalid 80 - 0 0 - - 0
func parseSlot(line string) (_ slot, isSlot bool) {
	f := strings.Fields(line)
	if len(f) < 19 || strings.HasPrefix(f[0], "#") {
		return slot{}, false
	}

	const forcedMaintenance, checkConfigured = 0x01, 0x02
	return slot{
		backend:    f[1],
		name:       f[3],
		host:       f[4],
		port:       f[18],
		isNamed:    f[17] != "-",
		isChecked:  count(f[13])&checkConfigured != 0,
		isDisabled: count(f[6])&forcedMaintenance != 0,
	}, true
}

func parseSlots(text, backend string) (slots []slot) {
	for line := range strings.Lines(text) {
		if s, isSlot := parseSlot(line); isSlot && s.backend == backend {
			slots = append(slots, s)
		}
	}
	return slots
}

// readSlots returns those of a colour in the running process, also as text.
func (h *haproxy) readSlots(ctx context.Context, c fleet.Colour) (slots []slot, text string, err error) {
	text, err = h.command(ctx, "show servers state "+h.Backend(c))
	return parseSlots(text, h.Backend(c)), text, err
}

// keptSlots is the state file. An error must not keep a rollback from reading the proxy.
type keptSlots struct {
	text string
	err  error
}

func (h *haproxy) readKeptSlots(ctx context.Context) keptSlots {
	if h.State == "" {
		return keptSlots{}
	}
	text, isStale, err := h.state.readAndCheck(ctx)
	if isStale {
		err = errors.New("it was replaced, and the proxy's mount still has the old file")
	}
	return keptSlots{string(text), err}
}

// sortSlots takes the spare slots out of the servers, and compares all with the state file.
func (h *haproxy) sortSlots(v *View, kept keptSlots) {
	if h.State == "" {
		return
	}

	for _, c := range fleet.Colours {
		side := v.side(c)
		side.Unsaved = h.describeUnsaved(*side, kept)
		for _, s := range side.Servers {
			if s.isSpare() {
				side.Spare = append(side.Spare, s.Name)
			}
		}
		side.Servers = slices.DeleteFunc(side.Servers, Server.isSpare)
	}
}

func (s Server) isSpare() bool { return s.State == Off && strings.HasPrefix(s.Address, SpareHost+":") }

func (h *haproxy) describeUnsaved(side Side, kept keptSlots) string {
	if kept.err != nil {
		return sanitize.Line(fmt.Sprintf("cannot use %s: %v", h.State, kept.err))
	}

	slots := parseSlots(kept.text, side.Name)
	for _, s := range side.Servers {
		i := slices.IndexFunc(slots, func(saved slot) bool { return saved.name == s.Name })
		switch {
		case s.isSpare() && i >= 0 && slots[i].host != SpareHost:
			return sanitize.Line(fmt.Sprintf("%s still has %s for %s", h.State, slots[i].address(), s.Name))
		case s.isSpare():
		case i < 0, slots[i].address() != s.Address, slots[i].isDisabled && s.State != Off:
			return fmt.Sprintf("%s lacks %s for %s", h.State, s.Address, s.Name)
		}
	}
	return ""
}

// HasOnly reports whether the servers are at exactly these addresses, now and after a restart, and none is disabled.
func (s Side) HasOnly(addresses []string) bool {
	isOff := func(server Server) bool { return server.State == Off }
	return sameSet(s.addresses(), addresses) && s.Unsaved == "" && !slices.ContainsFunc(s.Servers, isOff)
}

// FillSlots makes the addresses the only servers of a colour, and saves that. One that is in a slot already stays
// there. Any other gets no user before it has passed its health check.
func (p *Proxy) FillSlots(ctx context.Context, c fleet.Colour, addresses []string) error {
	return p.withSlots(ctx, "set the servers of "+string(c), func(h *haproxy) error {
		slots, _, err := h.readSlots(ctx, c)
		if err != nil {
			return err
		}
		if len(slots) < len(addresses) {
			return &reason{why: fmt.Sprintf("%s has %s for %s", h.Backend(c), human.Count(len(slots), "slot"), human.Count(len(addresses), "machine"))}
		}

		side := nothing(h.Backend(c))
		if err := h.stat(ctx, &side); err != nil {
			return err
		}
		for i, address := range assignSlots(slots, addresses) {
			now, _ := side.Server(slots[i].name)
			if isInPlace := now.Address == address && now.State != Off; isInPlace || (address == "" && now.isSpare()) {
				continue
			}
			if err := p.fillSlot(ctx, h, c, slots[i], address); err != nil {
				return err
			}
		}
		return h.saveSlots(ctx, c)
	})
}

// assignSlots returns the address for each slot, or "".
func assignSlots(slots []slot, addresses []string) []string {
	assigned := make([]string, len(slots))
	var rest []string
	for _, address := range addresses {
		if i := slices.IndexFunc(slots, func(s slot) bool { return s.address() == address }); i >= 0 {
			assigned[i] = address
		} else {
			rest = append(rest, address)
		}
	}
	for _, address := range rest {
		assigned[slices.Index(assigned, "")] = address
	}
	return assigned
}

func (p *Proxy) fillSlot(ctx context.Context, h *haproxy, c fleet.Colour, s slot, address string) error {
	wanted := cmp.Or(address, net.JoinHostPort(SpareHost, s.port))
	at, err := netip.ParseAddrPort(wanted)
	if err != nil {
		return err
	}
	if err := p.TakeOut(ctx, c, s.name); err != nil {
		return err
	}

	// HAProxy answers in prose, whether it agrees or not.
	answer, err := h.command(ctx, fmt.Sprintf("set server %s/%s addr %s port %d", s.backend, s.name, at.Addr(), at.Port()))
	if err != nil {
		return err
	}
	now, err := h.readServer(ctx, c, s.name)
	switch {
	case err != nil:
		return err
	case now.Address != wanted:
		return &reason{why: fmt.Sprintf("HAProxy did not give %s the address %s: %s", s.name, wanted, sanitize.Line(answer))}
	case address == "":
		return nil
	}
	return p.PutBack(ctx, c, s.name, s.isChecked)
}

// SaveSlots writes the state of a colour's slots to the file. That includes their health, so once they are up, a
// new process gives them users at once.
func (p *Proxy) SaveSlots(ctx context.Context, c fleet.Colour) error {
	return p.withSlots(ctx, "save the servers of "+string(c), func(h *haproxy) error { return h.saveSlots(ctx, c) })
}

// saveSlots leaves the lines of all other backends as they are.
func (h *haproxy) saveSlots(ctx context.Context, c fleet.Colour) error {
	slots, running, err := h.readSlots(ctx, c)
	if err != nil {
		return err
	}
	if slots == nil {
		return &reason{why: "HAProxy reports no server in " + h.Backend(c)}
	}

	_, _, err = h.state.edit(ctx, func(before []byte) ([]byte, error) {
		after := running + "\n" // begins with the version of the format
		for line := range strings.Lines(string(before)) {
			if s, isSlot := parseSlot(line); isSlot && s.backend != h.Backend(c) {
				after += strings.TrimSpace(line) + "\n"
			}
		}
		return []byte(after), nil
	})
	return err
}

func (p *Proxy) withSlots(ctx context.Context, op string, do func(*haproxy) error) error {
	p.mu.Lock()
	defer p.mu.Unlock()

	h, isHAProxy := p.drv.(*haproxy)
	if !isHAProxy || h.State == "" {
		return p.fail(op, &reason{why: "it has no slots for machines"})
	}
	if err := p.logIn(ctx); err != nil {
		return p.fail(op, err)
	}
	return p.fail(op, do(h))
}
