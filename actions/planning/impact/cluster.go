package impact

import (
	"time"

	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// Cluster returns the overview of one Swift cluster. memo caches work between calls and may
// be nil.
func Cluster(f *fleet.Fleet, c fleet.Cluster, s *watch.State, now time.Time, memo *swift.Memo) *swift.Overview {
	return swift.Join(swift.JoinInput{Fleet: f, Cluster: c, Now: now, Memo: memo, Read: func(source string) (swift.Entry, bool) {
		e, ok := s.Entry(source)
		return swift.Entry{Facts: e.Facts, At: e.At, Err: e.Err, Since: e.Since}, ok
	}})
}
