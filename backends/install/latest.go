package install

import "ringside/backends/watch"

// Latest returns the last known installs, or nil, and how its reading went.
func Latest(s *watch.State) (*Facts, watch.Entry) {
	return watch.Get[*Facts](s, Source)
}
