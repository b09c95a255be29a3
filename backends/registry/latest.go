package registry

import "ringside/backends/watch"

// SourceOf names the source that reads a sync.
func SourceOf(sync string) string { return "registry/" + sync }

// Latest returns a sync's last comparison, or nil, and how its reading went.
func Latest(s *watch.State, sync string) (*Facts, watch.Entry) {
	return watch.Get[*Facts](s, SourceOf(sync))
}

// LatestActivity returns a sync's transfers, or nil, and how its reading went.
func LatestActivity(s *watch.State, sync string) (*Activity, watch.Entry) {
	return watch.Get[*Activity](s, SourceOf(sync)+activitySuffix)
}

const activitySuffix = "/activity"
