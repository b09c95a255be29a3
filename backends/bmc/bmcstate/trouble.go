package bmcstate

import (
	"slices"

	"ringside/backends/fleet"
)

// Trouble is a kind of BMC failure.
type Trouble = fleet.Trouble

// Kinds of failure. None of them implies anything about the host's power state.
const (
	Silent        Trouble = "silent"         // no response at all
	Refused       Trouble = "refused"        // the port is closed
	WrongPassword Trouble = "wrong password" // wrong user name, password or role
	SessionsFull  Trouble = "sessions full"  // all the BMC's sessions are in use
	BadTLS        Trouble = "TLS"            // untrusted certificate, or no TLS on that port
	Booting       Trouble = "BMC starting"   // the BMC reports that it is not ready
	Unsupported   Trouble = "not offered"    // not supported by this BMC
	NoSecret      Trouble = "no secret"      // the credential could not be loaded
	Rejected      Trouble = "rejected"       // the BMC returned an error
	Other         Trouble = "trouble"
)

// Gap is why something that a BMC offers was not read. Hosts with the same gap have the same remedy.
type Gap string

// Gaps; "" if there is none.
const (
	GapUnpinned Gap = "certificate" // Pin closes it
	GapChanged  Gap = "certificate_changed"
	GapTLS      Gap = "tls"
	GapLogin    Gap = "login"
	GapRedfish  Gap = "redfish"
	GapTime     Gap = "time"
	GapParts    Gap = "parts"
	GapFirmware Gap = "firmware"
	GapOld      Gap = "old"
	GapOff      Gap = "off"
	GapDrives   Gap = "drives"
)

// IsBySetup reports whether Redfish is out of use for its certificate or its account, and not for a failure.
func (g Gap) IsBySetup() bool { return g == GapUnpinned || g == GapTLS || g == GapLogin }

// NeedsAttention reports whether a gap is a problem of the fleet. The others pass, or have no remedy.
func (g Gap) NeedsAttention() bool {
	return !slices.Contains([]Gap{"", GapTime, GapOld, GapOff, GapDrives}, g)
}
