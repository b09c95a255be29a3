package deployed

import (
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// Picture is one reading of hosts, and of the clusters and services that they are part of.
type Picture struct {
	Fleet    *fleet.Fleet
	State    *watch.State
	Services []Service
	Clusters []*swift.Overview
}
