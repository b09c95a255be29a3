package endpoint

import "ringside/backends/watch"

// Latest returns an endpoint's last report, or nil, and how its reading went.
func Latest(s *watch.State, t Target) (*Report, watch.Entry) {
	return watch.Get[*Report](s, t.Source())
}
