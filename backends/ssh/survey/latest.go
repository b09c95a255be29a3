package survey

import "ringside/backends/watch"

// SourceOf names the source that reads a host.
func SourceOf(host string) string { return Name + "/" + host }

// Latest returns a host's last known facts, or nil, and how its reading went.
func Latest(s *watch.State, host string) (*Facts, watch.Entry) {
	return watch.Get[*Facts](s, SourceOf(host))
}
