package bmc

import (
	"bytes"
	"cmp"
	"context"
	"strings"
	"sync"

	"github.com/bougou/go-ipmi/pkg/hal"
)

// serial is a host's serial port. As with most real BMCs, output is lost while no client is
// connected.
type serial struct {
	mu      sync.Mutex
	open    bool
	pending bytes.Buffer
	stalled string // last line printed by a host with no OS running
}

func (s *serial) Open(context.Context) (hal.ConsoleConn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = true
	s.pending.Reset()
	return s, nil
}

func (s *serial) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = false
	return nil
}

// Write echoes keystrokes and responds to Enter with a login prompt. If an installer is
// running, its last line is repeated instead.
func (s *serial) Write(p []byte) (int, error) {
	s.mu.Lock()
	prompt := cmp.Or(s.stalled, "login: ")
	s.mu.Unlock()
	s.print(bytes.ReplaceAll(p, []byte("\r"), []byte("\r\n"+prompt)))
	return len(p), nil
}

// show prints the console output of one boot event.
func (s *serial) show(m Moment) {
	s.print([]byte(m.Console + "\r\n"))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stalled = ""; !m.Up {
		s.stalled = m.Console[strings.LastIndexByte(m.Console, '\n')+1:]
	}
}

func (s *serial) print(p []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open {
		s.pending.Write(p)
	}
}

func (s *serial) ReadAvailable(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return copy(p, s.pending.Next(len(p))), nil
}

func (*serial) SendBreak(context.Context) error { return hal.ErrNotSupported }
