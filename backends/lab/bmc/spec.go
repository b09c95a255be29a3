package bmc

import (
	"fmt"
	"time"
)

// Protocol is the protocol that a BMC speaks.
type Protocol string

// Protocols.
const (
	IPMI    Protocol = "ipmi"
	Redfish Protocol = "redfish"
	Both    Protocol = "both" // UDP and TCP, on the same port number
)

// Spec describes one host and its BMC.
type Spec struct {
	Name        string
	Site        string
	Environment string
	Rack        string
	Tags        []string

	Protocol  Protocol      // default IPMI
	Plain     bool          // Redfish without TLS
	Driver    string        // driver in the fleet configuration; default is the protocol, or auto for Both
	Model     int           // server model, 1 to 3; 0 picks one from the seed
	Off       bool          // the host starts powered off
	Sessions  int           // session slots; default 4
	Suites    []int         // IPMI cipher suites; default 3 and 17
	Operator  bool          // the account has operator rather than administrator privilege
	Nameless  bool          // the IPMI account has no user name
	Key       string        // optional IPMI K_G key
	Faults    []Fault       // faults enabled from the start
	CutAfter  time.Duration // if non-zero, the power is cut unexpectedly after this long
	BootsIn   time.Duration // time from power-on until the OS is running; default 20 to 40 s
	Events    int           // initial log entries; default is a few
	Deleted   []uint16      // IDs of initial log entries that were deleted since
	Clockless bool          // the BMC's clock was never set, so events have no date
}

// Many returns n healthy, powered-on IPMI hosts named sw001, sw002 and so on.
func Many(n int) []Spec {
	out := make([]Spec, n)
	for i := range out {
		out[i] = Spec{Name: fmt.Sprintf("sw%03d", i+1), Site: "tokyo", Environment: "development"}
	}
	return out
}
