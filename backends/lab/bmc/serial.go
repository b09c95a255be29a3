package bmc

import (
	"bytes"
	"context"
	"sync"

	"github.com/bougou/go-ipmi/pkg/hal"
)

// serial is a host's serial port. As with most real BMCs, what the host prints while nobody
// listens is lost.
type serial struct {
	mu      sync.Mutex
	open    bool
	pending bytes.Buffer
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

// Write echoes the keys, and answers enter with a login prompt.
func (s *serial) Write(p []byte) (int, error) {
	s.print(bytes.ReplaceAll(p, []byte("\r"), []byte("\r\nlogin: ")))
	return len(p), nil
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
