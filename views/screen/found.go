package screen

import "ringside/backends/fleet"

// Found is an item that the palette and "ringside open" can find.
type Found struct {
	Name   string
	Note   string // kind and location: "host tokyo r12"
	Target fleet.Target

	// RealName is set if Name is only what screens call it.
	RealName string
	// Addresses are other ways to refer to it: host names, IP addresses, host:port
	// pairs or URLs. Empty strings are ignored.
	Addresses []string
	// Secondary marks an alternative view of an item that a different system lists, such as
	// the storage node on a host. When both match, "ringside open" picks the primary one.
	Secondary bool
}

// Word is a synonym that operators use for an action's verb, such as "reboot" for
// "power.restart". The palette accepts both.
type Word struct {
	Say    string
	Action string // its ID
}
