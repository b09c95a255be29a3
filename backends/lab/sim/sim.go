// Package sim holds what the simulated systems share: repeatable random values, and a way
// to hang.
package sim

import (
	"context"
	"sync"
)

// Mix is a fast hash of two numbers (the SplitMix64 finalizer), for random values needed
// thousands of times per read.
func Mix(a, b uint64) uint64 {
	x := a ^ (b+1)*0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// Unit maps a hash to [0, 1).
func Unit(h uint64) float64 { return float64(h>>11) / (1 << 53) }

// Hang blocks a server's requests while it is set. The zero value blocks nothing.
type Hang struct {
	mu   sync.Mutex
	over chan struct{}
}

// Set starts or ends the hang.
func (h *Hang) Set(on bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case on && h.over == nil:
		h.over = make(chan struct{})
	case !on && h.over != nil:
		close(h.over)
		h.over = nil
	}
}

// Over returns a channel that is closed when the hang ends, or nil if there is no hang.
func (h *Hang) Over() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.over
}

// Wait blocks during a hang. It returns an error if ctx is done.
func (h *Hang) Wait(ctx context.Context) error {
	for over := h.Over(); over != nil && ctx.Err() == nil; over = h.Over() {
		select {
		case <-over:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// Mutex is a lock that may be held while time passes. Waiting for a sync.Mutex would stop the
// clock of testing/synctest. The zero value is unlocked.
type Mutex struct {
	once sync.Once
	held chan struct{}
}

// Lock waits for the lock.
func (m *Mutex) Lock() {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	m.held <- struct{}{}
}

// Unlock releases the lock.
func (m *Mutex) Unlock() { <-m.held }
