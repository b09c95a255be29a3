package bmc

import "time"

// Power is a host's power state, independent of protocol and vendor. A state that could not
// be read is Unknown, never Off.
type Power string

// Power states. TurningOn and TurningOff come from the BMC itself (Redfish "PoweringOn",
// "PoweringOff"); IPMI has only on and off.
const (
	On         Power = "on"
	Off        Power = "off"
	TurningOn  Power = "turning_on"
	TurningOff Power = "turning_off"
	Unknown    Power = "unknown"
)

// Health is the host's health as reported by its BMC.
type Health string

// Health values; "" if not reported.
const (
	OK       Health = "ok"
	Warning  Health = "warning"
	Critical Health = "critical"
)

// Facts is the immutable result of one cheap status poll.
type Facts struct {
	Host     string
	Driver   string // the protocol in use: "ipmi" or "redfish"
	Suite    int    // IPMI cipher suite, 0 for Redfish
	Power    Power
	Health   Health
	Faults   []string   // "cooling fault", "main power fault", "chassis intrusion"
	Parts    *Condition `json:",omitempty"` // nil until read; Health and Faults include it
	Summary  Health     `json:",omitempty"` // the BMC's own, without the parts
	Identify bool       // the identify light is on
	Lights   bool       // the BMC reports the identify light's state
	Insecure string     // why the connection is not verified, or ""
	Watts    float64    // recent power draw; 0 if unknown

	// Changed is when this process last saw the power state change, and Was is the previous
	// state. Both are zero until the first change, so Changed is zero for a host that was
	// already off.
	Was     Power
	Changed time.Time

	inSelfTest bool
}

// Verb is a power command for a BMC.
type Verb string

// Verbs, from IPMI v2.0 section 28.3 (Chassis Control) and Redfish DSP0268
// ComputerSystem.Reset. Drivers map them to each vendor's terms.
const (
	TurnOn   Verb = "on"
	SoftOff  Verb = "soft"    // ask the OS to shut down (ACPI); may never finish
	ForceOff Verb = "off"     // cut the power
	Cycle    Verb = "cycle"   // power off, pause, power on; refused when off
	Reset    Verb = "reset"   // hard reset without cutting power; refused when off
	Restart  Verb = "restart" // ask the OS to restart; refused when off
)

// needsPower lists the verbs that require the host to be on.
var needsPower = map[Verb]bool{Cycle: true, Reset: true, Restart: true}

// Device is a boot device.
type Device string

// Boot devices. NoDevice means that the BIOS boot order is not overridden.
const (
	NoDevice Device = "none"
	PXE      Device = "pxe"
	Disk     Device = "disk"
	CDROM    Device = "cdrom"
	BIOS     Device = "bios" // the BIOS or UEFI setup
)

// Boot is a boot override.
type Boot struct {
	Device     Device
	Persistent bool // for every boot, not just the next
	EFI        bool // UEFI rather than legacy
	// These fields record whether the BMC reported each flag; some BMCs store only the
	// device.
	EFIKnown, PersistentKnown bool

	Native  string `json:",omitempty"` // the BMC's name for the device, if Ringside would choose another
	Lingers bool   `json:",omitempty"` // the override is marked invalid, but still names a device that some BMCs obey
}

// Sensor is one reading of a sensor.
type Sensor struct {
	Name   string
	Kind   string  // "temperature", "fan", "power", "voltage", "current", "other"
	Value  float64 // in Unit
	Unit   string  // "C", "RPM", "W", "V", "A", "%", "" for a state
	State  string  // "ok", "warning", "critical" or a discrete state; "" if not reported
	Health Health  // what State means; "" if it says nothing about health
	Absent bool    // no reading is available; ignore Value
}

// Event is one entry of the system event log.
type Event struct {
	ID       string
	At       time.Time // zero if the BMC's clock was not set
	Sensor   string
	Text     string
	Raw      string // the record as the BMC sent it: hexadecimal for IPMI, JSON for Redfish
	Severity Health // "" if not reported
}

// Info identifies a BMC and its host.
type Info struct {
	Vendor, Model, Serial, AssetTag string
	Firmware                        string // BMC firmware version
	BIOS                            string
	Protocol                        string // "IPMI 2.0", "Redfish 1.6.0"
	GUID                            string
	Sessions                        string // "2 of 4"; "" if not reported
	Policy                          Policy // power restore policy
}
