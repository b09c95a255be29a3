// Package docker talks to Docker Engines with API 1.40 (Docker 19.03) or later. It is the
// only package that imports the Engine API client, and it strips control sequences from
// every string that an engine returns.
package docker

import (
	"net/netip"
	"strings"
	"time"

	"ringside/backends/docker/routes"
)

// Facts is a snapshot of one engine, reported as *Facts by the source "docker/NAME". It is
// immutable and shared between readers.
type Facts struct {
	Engine, Site, Environment string // from the fleet configuration

	ID            string // the engine's own ID, stable across names and addresses
	Hostname      string
	Version       string // engine version: "20.10.24"
	API           string // negotiated: "1.41"
	OS, Arch      string
	Kernel        string
	CgroupVersion string
	CPUs          int
	Memory        int64  // bytes
	Insecure      string // why the connection is not verified; "" if verified or local

	DataDirs   []string      `json:"-"` // where it keeps images, containers and volumes
	ClockAhead time.Duration `json:"-"` // of this machine's, in whole minutes; negative if it is behind

	Containers []*Container // sorted by name, then ID
	Records    []Record     // of the releases of services
}

// Identity returns the ID that the engine reports.
func (f *Facts) Identity() string { return f.ID }

// State is a container's state, as named by the engine.
type State string

// Container states in the Engine API.
const (
	Created    State = "created"
	Running    State = "running"
	Paused     State = "paused"
	Restarting State = "restarting"
	Removing   State = "removing"
	Exited     State = "exited"
	Dead       State = "dead"
)

// Health is the status of a container's health check, or "" if it has none.
type Health string

// Health states in the Engine API.
const (
	Healthy   Health = "healthy"
	Unhealthy Health = "unhealthy"
	Starting  Health = "starting"
)

// Container is one entry in an engine's container list.
type Container struct {
	Engine, Site, Environment string

	ID      string // 64 hex digits
	Name    string // without the leading slash
	Image   string // repository without a tag: "registry.tyo.example:5000/team/web"
	Tag     string // "1.9.1"; "" if the image was specified by digest or ID
	ImageID string // "sha256:…"
	Digest  string // the image's repository digest, or fleet.LabelDigest; "" if it has neither
	Pinned  bool   // the name of its image has a digest, perhaps besides the tag
	Command string

	Project, Service string // Compose labels
	Labels           map[string]string

	State   State
	Health  Health
	Status  string // the engine's status text: "Up 3 hours (healthy)"
	Created time.Time

	Ports     []Port
	Networks  []string
	Mounts    int
	Storage   []Storage `json:"-"`
	Addresses []string  `json:"-"` // one for each of Networks; "" where it has none
	Joins     Joins     // only its Network, unless Known is set

	// The following fields come from inspecting the container. Known is false until then.
	Known    bool
	Started  time.Time     // zero if it never ran
	Finished time.Time     // zero if it never exited
	ExitCode int           // code from the last exit
	OOM      bool          // the last exit was an OOM kill
	Restarts int           // restarts triggered by the restart policy since creation
	Recycled int           `json:"-"` // those of them up to its last clean exit, as far as the engine remembers
	Policy   string        // restart policy: "no", "always", "unless-stopped", "on-failure:3"
	Fleeting bool          // started with --rm, so it is removed when it stops
	Grace    time.Duration // its own stop timeout; 0 for the engine's default, negative for no limit
	TTY      bool          // its log is one raw stream
	NanoCPUs int64         // CPU limit, 1e9 = one core, 0 = none
	MemLimit int64         // memory limit in bytes, 0 = none
	Links    []string      // the containers that --link ties it to on the default bridge, by their present names

	StartError  string        `json:"-"` // why the engine could not start it the last time
	StartPeriod time.Duration `json:"-"` // of its health check
	HostPorts   []uint16      `json:"-"` // those that it is set to publish; Ports has none while it is down

	Routes   []routes.Route  `json:"-"` // from its variables and aliases; its labels may have more
	Mentions routes.Mentions `json:"-"`
}

// LabelSerial has a value only on the container that holds a sandbox's lease.
const LabelSerial = LabelSandbox + ".serial"

// LeaseImage is the empty image of the containers that hold leases.
const LeaseImage = "ringside-lease:1"

// LockImage is the empty image of the containers that hold the locks of services.
const LockImage = "ringside-lock:1"

// IsEmptyImage reports whether a tag names an image that Ringside makes whenever it needs it.
func IsEmptyImage(tag string) bool { return tag == LeaseImage || tag == LockImage }

// IsOwnTag reports whether Ringside has given an image that name, for its own use.
func IsOwnTag(tag string) bool { return IsEmptyImage(tag) || strings.HasPrefix(tag, KeptImages+":") }

// IsLease reports whether a container only holds a sandbox's lease, and never runs.
func (c *Container) IsLease() bool { return c.State == Created && c.Labels[LabelSerial] != "" }

// Port is an exposed port. Public is 0 if it is not published.
type Port struct {
	IP       netip.Addr
	Public   uint16
	Private  uint16
	Protocol string // tcp, udp, sctp
}

// StatsFacts holds stats for the containers on screen. The source "docker/NAME" reports it
// as *StatsFacts under the name "docker/NAME/stats".
type StatsFacts struct {
	Engine string
	Stats  map[string]*Stats // by container ID
}

// Stats is a container's resource usage, computed from two polls.
type Stats struct {
	At               time.Time
	CPU              float64 // percent of one core: 250 is two and a half cores; NaN before the second poll
	Memory, MemLimit int64   // bytes, excluding reclaimable page cache
	NetRx, NetTx     float64 // bytes per second; NaN before the second poll
	DiskRd, DiskWr   float64 // bytes per second; NaN before the second poll
	PIDs             int
}
