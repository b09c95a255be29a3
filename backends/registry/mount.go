package registry

import "sync"

// mounting tracks whether mounts work on a registry. If they do, mounting a blob from its
// own repository is a shortcut: one request either confirms that the blob exists or opens
// an upload.
type mounting struct {
	mu    sync.Mutex
	state mountState
}

type mountState uint8

const (
	mountsUnknown mountState = iota
	mountsWork               // a mount succeeded
	mountsFail               // a mount of an existing blob was refused
)

func (m *mounting) get() mountState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state
}

func (m *mounting) learn(s mountState) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state = s
}

// probe reports whether the caller should test whether mounts work.
func (m *mounting) probe() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.state != mountsUnknown {
		return false
	}
	m.state = mountsFail // assume failure for now, so that no other caller probes
	return true
}
