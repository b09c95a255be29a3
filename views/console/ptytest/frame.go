//go:build unix

package ptytest

import (
	"slices"
	"time"
)

// Frame copies the screen with its colours, to be shown for the given time. It waits
// for a gap in the output, so that it does not catch the screen half drawn.
func (s *Session) Frame(shown time.Duration) Frame {
	for seen := -1; ; time.Sleep(15 * time.Millisecond) {
		s.mu.Lock()
		if s.total == seen {
			defer s.mu.Unlock()
			f := Frame{shown: shown}
			for _, line := range s.vt.cells {
				f.cells = append(f.cells, slices.Clone(line))
			}
			return f
		}
		seen = s.total
		s.mu.Unlock()
	}
}
