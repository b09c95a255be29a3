package docker

import (
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Parts of the names of an engine's further sources.
const (
	statsSuffix   = "/stats"
	imagesPrefix  = "images/"
	volumesPrefix = "volumes/"
)

// SourceOf names the source that reads an engine.
func SourceOf(engine string) string { return fleet.EngineSource(engine) }

// Latest returns an engine's last known containers, or nil, and how its reading went.
func Latest(s *watch.State, engine string) (*Facts, watch.Entry) {
	return watch.Get[*Facts](s, SourceOf(engine))
}

// LatestStats returns an engine's last known load, or nil, and how its reading went.
func LatestStats(s *watch.State, engine string) (*StatsFacts, watch.Entry) {
	return watch.Get[*StatsFacts](s, SourceOf(engine)+statsSuffix)
}

// LatestImages returns an engine's last known images, or nil, and how their reading went.
func LatestImages(s *watch.State, engine string) (*Images, watch.Entry) {
	return watch.Get[*Images](s, imagesPrefix+engine)
}

// LatestVolumes is like LatestImages, for volumes.
func LatestVolumes(s *watch.State, engine string) (*Volumes, watch.Entry) {
	return watch.Get[*Volumes](s, volumesPrefix+engine)
}
