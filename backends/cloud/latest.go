package cloud

import (
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// SourceOf names the source that reads a cloud.
func SourceOf(cloud string) string { return fleet.KindCloud + "/" + cloud }

// Latest returns a cloud's last known facts, or nil, and how its reading went.
func Latest(s *watch.State, cloud string) (*Facts, watch.Entry) {
	return watch.Get[*Facts](s, SourceOf(cloud))
}
