package ringpush

import (
	"time"

	"ringside/backends/swift"
)

// Alert thresholds for a Swift cluster. The replication and clock limits match the alert
// rules published for large clusters.
const (
	PassLimit   = 3 * time.Hour      // age of the oldest completed replication pass
	FullWithin  = 3 * 24 * time.Hour // projected time until a disk is full
	FillingFrom = 0.5                // the part of a disk from which that counts; below it, a rebalance looks the same
	FullLimit   = swift.FullLimit    // fraction of a disk's size
	DriftLimit  = 5 * time.Second    // clock drift on a node; Swift orders writes by timestamp
)
