package change

import "ringside/backends/watch"

// Latest returns what was last known of a change, or nil, and how its reading went.
func Latest(s *watch.State, store *Store) (*Facts, watch.Entry) {
	return watch.Get[*Facts](s, store.Name())
}
