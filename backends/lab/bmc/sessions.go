package bmc

import (
	"encoding/binary"
	"net"
	"sync"
)

// sessions tracks a BMC's RMCP+ sessions between restarts. It watches the datagrams,
// because the server does not report when a session becomes active (IPMI v2.0 sections
// 13.22 to 13.24).
type sessions struct {
	count *counters

	mu      sync.Mutex
	wanted  map[string]uint32 // BMC session ID from RAKP message 3, by console address
	active  map[uint32]bool   // by the BMC's session ID
	closing map[uint32]bool   // sessions being closed by their client
}

// Offsets in RMCP+ session setup datagrams (section 13.6).
const (
	atClass       = 3
	atFormat      = 4
	atPayloadType = 5
	atPayload     = 16

	classIPMI    = 0x07
	formatRMCP   = 0x06
	payloadRAKP3 = 0x14
	payloadRAKP4 = 0x15
)

// setup returns the payload of a session setup datagram of the given type, or nil. The
// payload starts with the message tag, the status, two more bytes and the receiver's
// session ID.
func setup(p []byte, kind byte) []byte {
	if len(p) < atPayload+8 || p[atClass] != classIPMI || p[atFormat] != formatRMCP || p[atPayloadType] != kind {
		return nil
	}
	return p[atPayload:]
}

// in inspects an incoming datagram.
func (s *sessions) in(p []byte, from net.Addr) {
	m := setup(p, payloadRAKP3)
	if m == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.wanted == nil {
		s.wanted = map[string]uint32{}
	}
	s.wanted[from.String()] = binary.LittleEndian.Uint32(m[4:])
}

// out inspects an outgoing datagram.
func (s *sessions) out(p []byte, to net.Addr) {
	m := setup(p, payloadRAKP4)
	if m == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	id := s.wanted[to.String()]
	delete(s.wanted, to.String())
	if m[1] != 0 || id == 0 || s.active[id] {
		return
	}
	if s.active == nil {
		s.active, s.closing = map[uint32]bool{}, map[uint32]bool{}
	}
	s.active[id] = true
	s.count.add(&s.count.opened, 1)
}

// close records that a client is closing a session.
func (s *sessions) close(id uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.active[id] {
		s.closing[id] = true
	}
}

// remove records that a session has ended.
func (s *sessions) remove(id uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closing[id]:
		s.count.add(&s.count.closed, 1)
	case s.active[id]:
		s.count.add(&s.count.lost, 1)
	}
	delete(s.active, id)
	delete(s.closing, id)
}

// lose drops all sessions.
func (s *sessions) lose() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count.add(&s.count.lost, len(s.active))
	clear(s.active)
}
