package swift

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/swift/ring"
)

// Entry is the latest state of one source, as kept by the watch store.
type Entry struct {
	Facts any       // last good facts; nil if none
	At    time.Time // when they were read
	Err   error     // error from the latest attempt, if any
	Since time.Time // start of the current streak of failures

	Waited time.Duration // see watch.Entry.JudgedAt
}

// JoinInput is the input to Join.
type JoinInput struct {
	Fleet   *fleet.Fleet
	Cluster fleet.Cluster
	Read    func(source string) (Entry, bool)
	Now     time.Time
	Memo    *Memo // optional cache from the previous Join
}

// StaleAfter is the age at which a node's or proxy's facts become stale even if no poll has
// failed. A running source reports several times in this period.
const StaleAfter = 90 * time.Second

// State is the state of a node, proxy, server or device.
type State string

// States. Unknown means there has been no usable response; it is neither up nor down.
const (
	Up      State = "up"
	Down    State = "down"
	Unknown State = "unknown"
)

// Overview is a snapshot of one cluster: the rings joined with every node's reports. It
// includes everything in the rings, whether or not it answered. It is immutable.
type Overview struct {
	Cluster fleet.Cluster
	Now     time.Time

	Rings    *Rings // nil if never read, in which case there are no nodes
	RingsErr error
	RingsAt  time.Time // when the rings were last checked

	Placement *Placement // nil if never read

	API   *API // nil if never read
	APIAt time.Time
	// APIErr is the API's current error, and APISince is when it started failing.
	APIErr   error
	APISince time.Time

	Nodes   []*NodeView   // sorted by address
	Devices []*DeviceView // sorted by node, then name
	Proxies []*ProxyView
	Strays  []Stray
	// Unmatched lists the nodes that are no host of the fleet, if the fleet has any hosts.
	Unmatched []*NodeView
	Files     []Agreement // account, container, object rings, swift.conf

	// Policies has one entry per ring, account and container first.
	Policies []*PolicyView

	// NobodyAnswers is set if every node is unreachable. That suggests a problem with our own
	// network, so the nodes count as unknown, not down.
	NobodyAnswers bool

	Clock       ClockView
	Replication []ReplicationView // account, container, object; then reconstruction
	Victims     []Victim
	Recovery    Recovery
	Capacity    Capacity
	Quarantine  QuarantineView
	Async       AsyncView
	Versions    []VersionView // Swift versions, most common first

	hosts map[string]string // the fleet's, by address
}

// NodeView is one storage node.
type NodeView struct {
	Name         string // address in the rings
	Host         string // host name in the fleet; "" if no host has this address
	Region, Zone int    // taken from its first device
	State        State
	Why          string    // why it is not Up
	IsAtWork     bool      // it does not answer Ringside, but its peers or a login show that it works; it is Unknown
	Facts        *Node     // last known; nil if it never answered
	At           time.Time // when Facts were read
	Err          error
	Since        time.Time // when it stopped answering
	Devices      []*DeviceView
	Drift        time.Duration // clock offset from the median node
	DriftKnown   bool
	StaleRings   []string // rings that are missing or differ from the majority's
	ConfDiffers  bool     // its swift.conf differs from the right one; see Agreement.Right
	Accuser      bool     // replication to most nodes fails, so its own disks are suspect
	Skipping     []Kind   // replicators whose last pass looked at nothing, although there is data

	place *place
}

// Label returns the host name if known, or else the address.
func (n *NodeView) Label() string { return cmp.Or(n.Host, n.Name) }

// Target returns the node as a target, for use in plans and problems.
func (o *Overview) Target(n *NodeView) fleet.Target {
	return fleet.Target{Kind: fleet.KindNode, Scope: o.Cluster.Name, Name: n.Label(), Site: o.Cluster.Site, Environment: o.Cluster.Environment}
}

// ProxyView is one proxy.
type ProxyView struct {
	Address string
	State   State
	Why     string
	Facts   *Proxy // nil if it never answered
	At      time.Time
	Err     error
	Since   time.Time

	Disabled    bool          // it answers, but its health check fails
	ConfDiffers bool          // as for a node
	Drift       time.Duration // as for a node; 0 if unknown
}

// Count counts items by state. Total includes those that did not answer.
type Count struct{ Total, Up, Down, Unknown int }

func (c *Count) add(s State) {
	c.Total++
	switch s {
	case Up:
		c.Up++
	case Down:
		c.Down++
	default:
		c.Unknown++
	}
}

// NodeCount counts the storage nodes.
func (o *Overview) NodeCount() (c Count) {
	for _, n := range o.Nodes {
		c.add(n.State)
	}
	return c
}

// ProxyCount counts the proxies.
func (o *Overview) ProxyCount() (c Count) {
	for _, p := range o.Proxies {
		c.add(p.State)
	}
	return c
}

// DeviceCount counts the devices in the rings.
func (o *Overview) DeviceCount() (c Count) {
	for _, d := range o.Devices {
		c.add(d.State.up())
	}
	return c
}

// Node finds a node by ring address or host name.
func (o *Overview) Node(name string) (*NodeView, bool) {
	i := slices.IndexFunc(o.Nodes, func(n *NodeView) bool { return n.Name == ring.Canonical(name) || n.Host == name && name != "" })
	if i < 0 {
		return nil, false
	}
	return o.Nodes[i], true
}

// NodesOf returns a host's nodes. There can be several if the host has several addresses in
// the rings.
func (o *Overview) NodesOf(host string) (out []*NodeView) {
	for _, n := range o.Nodes {
		if n.Host == host && host != "" {
			out = append(out, n)
		}
	}
	return out
}

// Policy finds a ring by its own name, such as "account", or by its policy's name.
func (o *Overview) Policy(name string) (*PolicyView, bool) {
	for _, p := range o.Policies {
		if p.Ring.Name == name || p.Ring.Title() == name {
			return p, true
		}
	}
	return nil, false
}

// Join builds an Overview. It is deterministic and does no I/O.
func Join(in JoinInput) *Overview {
	o := &Overview{Cluster: in.Cluster, Now: in.Now}
	if e, ok := in.Read(RingsSource(in.Cluster.Name)); ok {
		o.Rings, _ = e.Facts.(*Rings)
		o.RingsErr, o.RingsAt = e.Err, e.At
	}
	if e, ok := in.Read(APISource(in.Cluster.Name)); ok {
		o.API, _ = e.Facts.(*API)
		o.APIAt, o.APIErr, o.APISince = e.At, e.Err, e.Since
	}
	if e, ok := in.Read(PlacementSource(in.Cluster.Name)); ok {
		o.Placement, _ = e.Facts.(*Placement)
	}
	o.proxies(in)
	if o.Rings == nil {
		return o
	}
	o.nodes(in)
	o.devices()
	o.skipped()
	o.hold()
	o.policies(in.Memo)
	o.agreements()
	o.clocks()
	o.replication()
	o.findLapses()
	o.Capacity = o.capacity()
	o.recovery()
	o.quarantine()
	o.async()
	o.versions()
	return o
}

// judge derives a node's or proxy's state from its entry.
func judge(e Entry, known bool, now time.Time) (State, string) {
	switch {
	case !known || e.Facts == nil && e.Err == nil:
		return Unknown, "not polled yet"
	case gone(e.Err):
		return Down, why(e.Err)
	case e.Err != nil:
		return Unknown, why(e.Err)
	case now.Sub(e.At)-e.Waited > StaleAfter:
		return Unknown, "no report since " + e.At.Format(time.TimeOnly)
	}
	return Up, ""
}

// why returns an error's reason without its location, which is shown separately.
func why(err error) string {
	if e, ok := err.(*fleet.Error); ok {
		return e.Why
	}
	return sanitize.Line(err.Error())
}

func (o *Overview) proxies(in JoinInput) {
	for _, url := range in.Cluster.Proxies {
		source := ProxySource(in.Cluster.Name, url)
		e, known := in.Read(source)
		_, address, _ := strings.Cut(url, "://")
		p := &ProxyView{Address: address, At: e.At, Err: e.Err, Since: e.Since}
		p.State, p.Why = judge(e, known, in.Now)
		if p.Facts, _ = e.Facts.(*Proxy); p.Facts != nil && p.State == Up && !p.Facts.Healthy.Value {
			p.Disabled, p.State, p.Why = true, Down, "reports itself unhealthy; it may have been taken out of service"
		}
		o.Proxies = append(o.Proxies, p)
	}
}

func (o *Overview) nodes(in JoinInput) {
	hosts := in.Fleet.Addresses()
	o.hosts = hosts
	tried := 0
	for _, f := range o.Rings.frameOf(in.Cluster).nodes {
		p := f.place
		e, known := in.Read(NodeSource(in.Cluster.Name, p.node))
		n := &NodeView{Name: p.node, Host: cmp.Or(hosts[p.node], hosts[p.address]), Region: f.region, Zone: f.zone, At: e.At, Err: e.Err, Since: e.Since, place: p}
		n.State, n.Why = judge(e, known, in.Now)
		n.Facts, _ = e.Facts.(*Node)
		if n.State == Down {
			tried++
		}
		if o.Nodes = append(o.Nodes, n); n.Host == "" && len(hosts) > 0 {
			o.Unmatched = append(o.Unmatched, n)
		}
	}
	if tried > 1 && tried == len(o.Nodes) {
		o.NobodyAnswers = true
		for _, n := range o.Nodes {
			n.State, n.Why = Unknown, n.Why+"; no node answers: check this machine's network"
		}
	}

	for _, n := range o.Nodes {
		if evidence := o.Placement.findEvidenceOfWork(n.Name, o.Now); evidence != "" && n.State == Down {
			n.State = Unknown
			n.IsAtWork = true
			n.Why += ", but " + evidence
		}
	}
}
