package actions

import (
	"time"

	"ringside/backends/fleet"
)

// MissedSwitch is a proxy that missed a switch because it was unreachable. Its users may still be on
// the previous colour. It is corrected once it responds again.
type MissedSwitch struct {
	Proxy fleet.Target `json:"proxy"` // Scope is the proxy's service
	Want  fleet.Colour `json:"want"`  // the colour its users should be on
	Why   string       `json:"why"`   // why it was unreachable
	Since time.Time    `json:"since"`
}
