// Package swift monitors OpenStack Swift clusters: their ring files, their storage nodes and
// proxies (through recon), and their API. It strips control sequences from every string it
// receives from a cluster.
//
// A Cluster is a watch.Source that reports these readings:
//
//	swift/CLUSTER/rings        *Rings   the ring files and swift.conf
//	swift/CLUSTER/node/NODE    *Node    one storage node; NODE is its address in the rings
//	swift/CLUSTER/proxy/ADDR   *Proxy   one proxy
//	swift/CLUSTER/placement    *Placement  where the data was seen
//	swift/CLUSTER/api          *API     the login's account, policies, capabilities
//
// Recon knows nothing about what the rings expect. Join combines the two into an Overview,
// which screens, guards and commands use. In an Overview, a silent node still counts toward
// every total, and missing data is unknown, never zero.
package swift

import (
	"time"

	"ringside/backends/swift/ring"
)

// Timed holds the result of one check and the time it was read. A failed attempt keeps the
// previous value.
type Timed[T any] struct {
	Value T
	At    time.Time // when it was read; zero if never
	Null  bool      // the node returned null: the daemon never ran, or its cache file is broken
	Err   error     // error from the latest attempt, if any
}

// IsKnown reports whether Value is valid. Timed has no methods, since each package that uses a Node would
// compile them again for every T.
func IsKnown[T any](s Timed[T]) bool { return !s.At.IsZero() && !s.Null }

// WhyUnknown returns the reason the value is unknown, or "" if it is known.
func WhyUnknown[T any](s Timed[T]) string {
	switch {
	case IsKnown(s):
		return ""
	case s.Null:
		return "never ran, or its cache file is broken"
	case s.Err != nil:
		return s.Err.Error()
	}
	return "not read yet"
}

// Kind is the type of a server or ring. All policies' rings are of kind Object.
type Kind = ring.Kind

// The kinds of servers.
const (
	Account   = ring.Account
	Container = ring.Container
	Object    = ring.Object
)

// Kinds lists the kinds in display order.
var Kinds = []Kind{Account, Container, Object}

// PerKind holds one result per kind of server.
type PerKind[T any] struct{ Account, Container, Object Timed[T] }

// Of returns the result for kind k.
func (p *PerKind[T]) Of(k Kind) *Timed[T] {
	switch k {
	case Account:
		return &p.Account
	case Container:
		return &p.Container
	}
	return &p.Object
}

// Node holds one storage node's reports. Each field is polled on its own schedule and has
// its own age. A Node is immutable once reported.
type Node struct {
	Cluster string
	Node    string // ring address: the IP, or IP:port if "nodes_by: port" is set
	Servers []Server
	// Unserved lists the replication addresses that refuse connections, with their ports.
	Unserved []string

	Version     Timed[string] // "2.30.1"
	Clock       Timed[Clock]
	Directories Timed[Directories] // contents of /srv/node
	Unmounted   Timed[[]Mount]
	Usage       Timed[[]Usage]        // sorted by device
	Disks       map[string]DiskAnswer // by name, of those that recon does not show to be mounted
	Quarantined Timed[Quarantine]
	Async       Timed[Async]
	RingMD5     Timed[map[string]string] // by ring name, such as "object-1"; "" if the node cannot read the file
	Arrived     map[string]Arrival       // by ring name
	RingDir     string                   // where it keeps the rings
	SwiftConf   Timed[string]            // MD5 of swift.conf
	Load        Timed[Load]
	Memory      Timed[Memory]
	Sockets     Timed[Sockets]
	DriveErrors Timed[int64] // counted by swift-drive-audit

	Replication    PerKind[Replication]  // the Object field covers only replicated policies
	Reconstruction Timed[Reconstruction] // for erasure-coded policies
	Updater        PerKind[Updater]      // Container, Object
	Auditor        PerKind[Auditor]
	Sharding       Timed[Sharding]
	Relinker       Timed[Relinker]
	Expirer        Timed[Expirer]
}

// Arrival records when a node was first seen with its current copy of a ring.
type Arrival struct {
	MD5     string    `json:"MD5"`
	At      time.Time `json:"At"`
	Changed bool      `json:"Changed"` // it was seen without this copy before
}

// Server is a port on a node where the rings expect a server.
type Server struct {
	Port  int
	Kinds []Kind        // what the rings expect there
	Up    Timed[string] // its self-reported type, such as "object-server"; Err is set if unreachable
}

// Clock compares a node's clock with ours.
type Clock struct {
	Skew  time.Duration // the node's time minus ours
	Round time.Duration // round-trip time; Skew is accurate to half of this
}

// Directories lists the entries of the directory where the data disks are mounted.
type Directories struct {
	Root     string // "/srv/node"
	Names    []string
	Readable bool // false if the node cannot list Root
}

// Mount is a directory under Root that recon reports as unmounted. It might not be a disk at
// all: only the rings define which devices should exist.
type Mount struct {
	Device string
	Fault  string // the OS error, or "" if it is simply not mounted
}

// Usage is a disk's usage in bytes, from statvfs. Used includes the space reserved for root.
type Usage struct {
	Device  string
	Mounted bool
	Fault   string // the OS error, if any
	Size    int64
	Used    int64
	Avail   int64

	WasMounted bool // it is not mounted, but was at an earlier reading

	Pace  Pace      // rate of change of Used
	Since time.Time // when this disk was first seen
	Anew  bool      // it was replaced or emptied at Since
	Began int64     // the value of Used at Since
}

// Pace is the rate at which a disk fills. Over is the measurement period; zero means there
// is no estimate yet.
type Pace struct {
	BytesPerSecond float64
	Over           time.Duration
}

// horizon limits extrapolation to this multiple of the measurement period, because a
// one-hour burst cannot predict next week's usage.
const horizon = 12

// Full estimates the time until avail bytes are used up. ok is false if the disk is not
// filling or there is no reliable estimate.
func (p Pace) Full(avail int64) (in time.Duration, ok bool) {
	if p.Over <= 0 || p.BytesPerSecond <= 0 {
		return 0, false
	}
	s := float64(avail) / p.BytesPerSecond
	if s > horizon*p.Over.Seconds() {
		return 0, false
	}
	return time.Duration(s * float64(time.Second)), true
}

// Quarantined counts the items in quarantine. The counts drop only when someone clears the
// quarantine.
type Quarantined struct {
	Accounts   int64         `json:"Accounts"`
	Containers int64         `json:"Containers"`
	Objects    int64         `json:"Objects"`
	Policies   map[int]int64 `json:"Policies"` // objects, by policy index
}

// Total returns the sum of the counts for all kinds.
func (q Quarantined) Total() int64 { return q.Accounts + q.Containers + q.Objects }

// Quarantine holds the current count and a baseline from 12 to 24 hours ago. Clearing the
// quarantine resets the baseline.
type Quarantine struct {
	Quarantined
	Before Quarantined // at Since
	Since  time.Time
	Rose   time.Time // when it last increased; zero if never
}

// New returns the number of items added after q.Since.
func (q Quarantine) New() int64 { return q.Total() - q.Before.Total() }

// Async counts the container updates pending on disk. A cron job writes the count, so it is
// only as recent as Counted.
type Async struct {
	Pending int64
	Counted time.Time // by our clock; zero if not reported
	Before  int64     // the count 12 to 24 hours ago, or the first one seen
	Earlier time.Time // when Before was counted; zero if there is none
}

// Replication describes the last completed replication pass.
type Replication struct {
	Took      time.Duration
	Last      time.Time // when it ended, by our clock
	Attempted int64
	Idle      bool // it reported that it attempted nothing, and that nothing failed
	Success   int64
	Failure   int64
	Synced    int64                       // partitions or databases for which data had to be sent
	Handoffs  int64                       // transfers beyond those that repair a primary: at least this many came from handoffs
	Removed   int64                       // handoffs that were deleted after their transfer
	Failing   map[string]map[string]int64 // failures by remote address and device
}

// Reconstruction describes the last completed pass over erasure-coded policies.
type Reconstruction struct {
	Took time.Duration
	Last time.Time // by our clock
}

// Updater describes an updater's last sweep. Failures, Oldest and Last require Swift 2.35 or
// later.
type Updater struct {
	Took     time.Duration
	Last     time.Time // by our clock; zero if not reported
	Failures int64
	Oldest   time.Duration // age of the oldest failed update
	Told     bool          // whether the three fields above were reported
}

// Auditor holds an auditor's statistics. They cover the time since its last log line, not
// the whole pass. See Quarantined for the corruption that it found.
type Auditor struct {
	Took        time.Duration // duration of the last pass; zero if not reported
	Started     time.Time     // by our clock; zero if not reported
	Latest      time.Time     // like Started, but the latest start if each disk has its own auditor
	Errors      int64
	Quarantined int64
	Bytes       int64
}

// Sharding describes the container sharder's last cycle.
type Sharding struct {
	Took       time.Duration
	Last       time.Time // by our clock
	Failure    int64
	Candidates int64 // containers large enough to be sharded
}

// Relinker describes the progress of a partition power change.
type Relinker struct {
	Step        string // "relink", "cleanup"
	Done, Total int64  // partitions
	Errors      int64
	Finished    []Relinked
}

// Relinked is a step that the relinker finished without errors for one policy on one disk.
type Relinked struct {
	Device           string
	Policy           int
	Power, NextPower int // equal for the cleanup
}

// Load is the load average.
type Load struct{ One, Five, Fifteen float64 }

// Memory is a node's memory, in bytes.
type Memory struct{ Total, Available int64 }

// Sockets counts a node's TCP sockets.
type Sockets struct{ InUse, TimeWait, Orphan int64 }

// Expirer describes the object expirer's last pass.
type Expirer struct {
	Took    time.Duration
	Expired int64
}

// Proxy holds one proxy's reports. Its other recon data is ignored: a proxy has no storage,
// so that data always looks healthy.
type Proxy struct {
	Cluster   string
	Address   string // "proxy.tyo.example:8080"
	Healthy   Timed[bool]
	Version   Timed[string]            // Swift version, from /info
	Clock     Timed[Clock]             // this field and the next two require recon in the proxy's pipeline
	RingMD5   Timed[map[string]string] // by ring name
	SwiftConf Timed[string]
	Insecure  string // why TLS is unverified; "" if verified or plain HTTP

	SSHFailure string // why its rings could not be read over SSH, if its host has a login
}
