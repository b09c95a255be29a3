package swift

import (
	"maps"
	"time"
)

// Each node is polled for its ring checksums once a minute, at staggered times. After a
// ring push, new checksums would therefore be compared with old ones, and the wrong nodes
// would be flagged. So at the first sign of a push, Ringside polls all nodes at once, then
// polls more often for a while.
const (
	pushEvery = 10 * time.Second
	pushLasts = 5 * time.Minute // measured from the last change
)

// pushing reports whether a ring file has changed recently, locally or on any server.
func (c *Cluster) pushing() bool {
	at := c.pushed.Load()
	return at != nil && time.Since(*at) < pushLasts
}

// compareSums detects a push by comparing two successive readings of one source's ring
// checksums.
func (c *Cluster) compareSums(before, now map[string]string) {
	if before == nil || maps.Equal(before, now) {
		return
	}
	began, at := !c.pushing(), time.Now()
	c.pushed.Store(&at)
	if began {
		c.Refresh()
	}
}

// sums returns the checksums of our own ring files, by ring name.
func (r *Rings) sums() map[string]string {
	out := map[string]string{}
	for _, n := range r.Rings {
		out[n.Name] = n.File().MD5
	}
	return out
}
