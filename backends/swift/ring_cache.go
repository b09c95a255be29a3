package swift

import (
	"crypto/sha256"
	"sync"

	"ringside/backends/swift/ring"
)

// ringCache keeps the last ring of each file, since a run reads them all several times in a wave.
// It goes by content, so it never hides a push.
type ringCache struct {
	mu     sync.Mutex
	byFile map[string]cachedRing
}

type cachedRing struct {
	sum  [sha256.Size]byte
	ring *ring.Ring
	data []byte
}

func newRingCache() *ringCache { return &ringCache{byFile: map[string]cachedRing{}} }

// parse is like ring.Parse.
func (c *ringCache) parse(file string, data []byte) (*ring.Ring, error) {
	sum := sha256.Sum256(data)

	c.mu.Lock()
	defer c.mu.Unlock()
	if last := c.byFile[file]; last.sum == sum {
		return last.ring, nil
	}

	parsed, err := ring.Parse(file, data)
	if err == nil {
		c.byFile[file] = cachedRing{sum, parsed, data}
	}
	return parsed, err
}

// contentOf returns the file that a ring was parsed from, or nil if it has changed since.
func (c *ringCache) contentOf(r *ring.Ring) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if last := c.byFile[r.File().Name]; last.ring == r {
		return last.data
	}
	return nil
}
