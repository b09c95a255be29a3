package swift

import (
	"maps"
	"time"
)

// Nodes are asked for their ring checksums once a minute, each at its own time. After a
// ring push that would compare new answers with old ones and blame the wrong nodes. So the
// first sign of a push makes Ringside ask everybody at once, and then more often for a while.
const (
	pushEvery = 10 * time.Second
	pushLasts = 5 * time.Minute // after the last change
)

// pushing reports whether a ring file has changed lately, here or on any server.
func (c *Cluster) pushing() bool {
	at := c.pushed.Load()
	return at != nil && time.Since(*at) < pushLasts
}

// compareSums takes two successive readings of one place's ring checksums.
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
