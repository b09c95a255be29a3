package power

import "time"

// Shorten the delays for tests.
func init() { pace, settle = 40*time.Millisecond, 200*time.Millisecond }
