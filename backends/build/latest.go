package build

import "ringside/backends/watch"

// Latest returns the last known builds, or nil, and how its reading went.
func Latest(s *watch.State) (*Facts, watch.Entry) {
	return watch.Get[*Facts](s, Source)
}
