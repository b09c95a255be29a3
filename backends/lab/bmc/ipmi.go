package bmc

import (
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	ipmibmc "github.com/bougou/go-ipmi/pkg/bmc"
	"github.com/bougou/go-ipmi/pkg/clock"
	"github.com/bougou/go-ipmi/pkg/server"
	"github.com/bougou/go-ipmi/pkg/types"
)

// line is a BMC's UDP port. Its server (see life) is created on the first datagram and
// recreated after a BMC restart.
type line struct {
	bmc  *BMC
	conn *net.UDPConn
	done chan struct{} // closed when the port closes

	unread     []byte // a datagram saved for the next read; used only by the serving goroutine
	unreadFrom *net.UDPAddr

	mu   sync.Mutex
	life *life
}

// maxDatagram is larger than any IPMI message.
const maxDatagram = 1024

func listenIPMI(b *BMC, port int) (*line, error) {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	if err != nil {
		return nil, err
	}
	l := &line{bmc: b, conn: conn, done: make(chan struct{})}
	b.bmcs.wg.Go("lab BMC", l.serve)
	return l, nil
}

func (l *line) serve() {
	buf := make([]byte, maxDatagram)
	for {
		n, from, err := l.read(buf)
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case l.bmc.bmcs.ctx.Err() != nil: // a new server would end without taking the datagram
			return
		case err != nil:
			continue
		}
		l.putBack(buf[:n], from)
		l.mu.Lock() // do not miss a concurrent password change
		v := newLife(l)
		l.life = v
		l.mu.Unlock()
		v.serve()
	}
}

func (l *line) putBack(p []byte, from *net.UDPAddr) { l.unread, l.unreadFrom = slices.Clone(p), from }

// read returns the next datagram that reaches the BMC.
func (l *line) read(buf []byte) (int, *net.UDPAddr, error) {
	if from := l.unreadFrom; from != nil {
		l.unreadFrom = nil
		return copy(buf, l.unread), from, nil
	}
	for {
		n, from, err := l.conn.ReadFromUDP(buf)
		if err != nil {
			if errors.Is(err, os.ErrDeadlineExceeded) { // the end method was called
				_ = l.conn.SetReadDeadline(time.Time{})
			}
			return 0, nil, err
		}
		l.bmc.count.datagrams.Add(1)
		if l.bmc.wrong.has(Silent) || l.bmc.wrong.away() {
			continue
		}
		return n, from, nil
	}
}

func (l *line) close() {
	close(l.done)
	l.conn.Close()
	l.end()
}

// end stops the current server (see life), dropping all sessions.
func (l *line) end() {
	l.mu.Lock()
	v := l.life
	l.life = nil
	l.mu.Unlock()
	if v != nil {
		v.ended.Store(true)
		_ = l.conn.SetReadDeadline(time.Unix(1, 0)) // wake the reader
	}
}

// forgetIdle expires idle sessions. A BMC otherwise does this only when a new session is
// opened.
func (l *line) forgetIdle() {
	l.mu.Lock()
	v := l.life
	l.mu.Unlock()
	if v != nil {
		v.bmc.Sessions.EvictExpired()
	}
}

// life is one run of a BMC's firmware, from one restart to the next. It also acts as the
// server's transport, so it sees every datagram.
type life struct {
	line   *line
	bmc    *ipmibmc.BMC
	server *server.Server
	ended  atomic.Bool

	sessions sessions
	others   []uint32 // sessions held by the SessionsFull fault; used only by ReadFrom
}

func newLife(l *line) *life {
	b := l.bmc
	v := &life{line: l, sessions: sessions{count: &b.count}}
	v.bmc = ipmibmc.New(deviceInfo, *b.guid.Load(), &hardware{b, v}, ipmibmc.WithClock(sleepy{clock.Real}), ipmibmc.WithV15Disabled(), ipmibmc.WithKG([]byte(b.spec.Key)))
	v.bmc.Sessions = ipmibmc.NewSessionStoreWithOptions(v.bmc.Clock(), ipmibmc.WithMaxSessions(b.spec.Sessions))
	v.bmc.Sessions.SetOnRemove(v.removed)
	v.setUser()
	if len(b.spec.Suites) > 0 {
		ids := make([]types.CipherSuiteID, len(b.spec.Suites))
		for i, s := range b.spec.Suites {
			ids[i] = types.CipherSuiteID(s)
		}
		v.bmc.SetCipherSuites(ids)
	}
	v.server = server.NewServer(v.bmc, v, server.WithHandlerRegistry(commands()), server.WithServerBufferSize(maxDatagram))
	return v
}

// setUser creates the account. User 1 is IPMI's anonymous user.
func (v *life) setUser() {
	b := v.line.bmc
	id, name := uint8(2), Username
	if b.spec.Nameless {
		id, name = 1, ""
	}
	u, err := v.bmc.Users.Add(id, name)
	if err != nil {
		panic("lab: BMC user: " + err.Error()) // cannot happen: the store is empty
	}
	u.SetPassword([]byte(b.password()))
	u.Enabled = true
	privilege := ipmibmc.PrivilegeLevelAdministrator
	if b.spec.Operator {
		privilege = ipmibmc.PrivilegeLevelOperator
	}
	u.ChannelAccess[1] = ipmibmc.UserChannelAccess{MaxPrivilege: privilege, Enabled: true}
}

func (v *life) serve() {
	_ = v.server.Serve(v.line.bmc.bmcs.ctx) // returns when ReadFrom reports a closed port
	_ = v.server.Close()
	v.sessions.lose()
}

// removed is called by the session store when a session ends.
func (v *life) removed(id uint32) {
	v.bmc.SOL.DeactivateBySession(id)
	v.sessions.remove(id)
}

// ReadFrom returns the next datagram to the server.
func (v *life) ReadFrom(buf []byte) (int, net.Addr, error) {
	for !v.ended.Load() {
		n, from, err := v.line.read(buf)
		if errors.Is(err, net.ErrClosed) {
			break
		}
		if err == nil && v.ended.Load() { // do not respond from a session that has ended
			v.line.putBack(buf[:n], from)
		} else if err == nil {
			v.in(buf[:n], from)
			return n, from, nil
		}
	}
	return 0, nil, net.ErrClosed
}

// in inspects a datagram before the server sees it.
func (v *life) in(p []byte, from *net.UDPAddr) {
	if v.line.bmc.wrong.has(SessionsFull) {
		v.occupy()
	}
	v.sessions.in(p, from)
}

// occupy takes every free session slot and keeps those sessions alive.
func (v *life) occupy() {
	for _, id := range v.others {
		v.bmc.Sessions.Touch(id)
	}
	for {
		s, err := v.bmc.Sessions.Allocate(0, types.AuthAlg_HMAC_SHA1, types.IntegrityAlg_HMAC_SHA1_96, types.CryptAlg_AES_CBC_128, ipmibmc.PrivilegeLevelUser, 1)
		if err != nil || v.bmc.Sessions.Activate(s.BMCID) != nil {
			return
		}
		v.others = append(v.others, s.BMCID)
	}
}

// WriteTo sends a response, delayed if the BMC is slow.
func (v *life) WriteTo(p []byte, to net.Addr) (int, error) {
	wrong := &v.line.bmc.wrong
	if d := wrong.delay(); d > 0 {
		t := time.NewTimer(d)
		defer t.Stop()
		select {
		case <-t.C:
		case <-v.line.done:
			return 0, net.ErrClosed
		}
	}
	if wrong.has(Silent) || wrong.away() {
		return len(p), nil
	}
	v.sessions.out(p, to)
	n, err := v.line.conn.WriteToUDP(p, to.(*net.UDPAddr))
	if v.line.bmc.dying.CompareAndSwap(true, false) {
		v.line.bmc.Restart(0)
	}
	return n, err
}

// Close leaves the port open, because the port outlives the server.
func (v *life) Close() error { return nil }

// sleepy is a clock that keeps hundreds of idle BMCs from waking up. It disables the
// 3-second session sweep, since sessions are expired when a new one is opened. An open
// serial console sends output ten times a second.
type sleepy struct{ clock.Clock }

func (s sleepy) NewTicker(d time.Duration) clock.Ticker {
	if d == ipmibmc.DefaultSessionEvictInterval {
		return never{}
	}
	return s.Clock.NewTicker(100 * time.Millisecond)
}

type never struct{}

func (never) C() <-chan time.Time { return nil }
func (never) Stop()               {}
