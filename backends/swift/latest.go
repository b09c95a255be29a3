package swift

import (
	"time"

	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Latest returns the overview of one Swift cluster. memo caches work between calls and may
// be nil.
func Latest(f *fleet.Fleet, c fleet.Cluster, s *watch.State, now time.Time, memo *Memo) *Overview {
	return Join(JoinInput{Fleet: f, Cluster: c, Now: now, Memo: memo, Read: func(source string) (Entry, bool) {
		e, ok := s.Entry(source)
		return Entry{Facts: e.Facts, At: e.At, Err: e.Err, Since: e.Since, Waited: e.Waited}, ok
	}})
}

// LatestOfAll returns the overview of each Swift cluster.
func LatestOfAll(f *fleet.Fleet, s *watch.State, now time.Time) (all []*Overview) {
	for _, c := range f.Clusters {
		all = append(all, Latest(f, c, s, now, nil))
	}
	return all
}
