package bmcstate

import "ringside/backends/watch"

// SourceOf names the source that reads a host's BMC.
func SourceOf(host string) string { return "bmc/" + host }

// Latest returns what a host's BMC last reported, or nil, and how its reading went.
func Latest(s *watch.State, host string) (*Facts, watch.Entry) {
	return watch.Get[*Facts](s, SourceOf(host))
}
