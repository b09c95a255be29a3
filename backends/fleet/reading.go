package fleet

import "time"

// Reading is the result of polling one source once. It is immutable once reported, so Facts
// may be shared by any number of readers.
type Reading struct {
	Source string        // "docker/tokyo-1", "bmc/sw-017"
	At     time.Time     // when the facts were read, not when they were stored
	Took   time.Duration // how long the poll took
	Facts  any           // backend-specific type; nil if Err is set
	Err    error         // why the poll failed
}
