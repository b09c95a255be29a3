package traffic

import "ringside/backends/watch"

// SourceOf names the source that reads one of a service's proxies.
func SourceOf(service, proxy string) string { return "traffic/" + service + "/" + proxy }

// Latest returns a proxy's last known state, or nil, and how its reading went.
func Latest(s *watch.State, service, proxy string) (*Facts, watch.Entry) {
	return watch.Get[*Facts](s, SourceOf(service, proxy))
}
