package swift

import (
	"cmp"
	"slices"
	"time"
)

// DeviceState is the state of a disk listed in the rings.
type DeviceState string

// Device states. NotKnown means that there is no usable report on the disk.
const (
	DeviceOK  DeviceState = "ok"
	ReadOnly  DeviceState = "read-only" // Swift can read it, but cannot write to it
	Unmounted DeviceState = "unmounted" // the directory exists but nothing is mounted on it
	Faulty    DeviceState = "faulty"    // accessing it caused an I/O error
	Absent    DeviceState = "absent"    // the directory is missing, so recon never mentions it
	DeviceOff DeviceState = "silent"    // its node is down
	NotKnown  DeviceState = "unknown"
)

// up converts s to a State.
func (s DeviceState) up() State {
	switch s {
	case DeviceOK:
		return Up
	case NotKnown:
		return Unknown
	}
	return Down
}

// IsMounted reports whether Swift can read the disk.
func (d *DeviceView) IsMounted() bool { return d.State == DeviceOK || d.State == ReadOnly }

// whyIOError is the reason of Placement.Unwritable for a disk that cannot be read either.
const whyIOError = "its top directory gives an I/O error"

// setUnwritable applies what was seen over SSH. An empty reason means that Swift can write to the disk.
func (d *DeviceView) setUnwritable(reason string) {
	if !d.IsMounted() {
		return
	}
	d.State, d.Why = DeviceOK, reason
	switch reason {
	case "":
	case whyIOError:
		d.State = Faulty
	default:
		d.State = ReadOnly
	}
}

// DeviceView combines a disk's ring entries with its node's reports.
type DeviceView struct {
	Node   *NodeView
	Name   string   // "sdb1"
	In     []Member // shared; must not be modified
	State  DeviceState
	Why    string
	Usage  *Usage    // last known; nil if never read
	UsedAt time.Time // when Usage was read

	IsDirectory bool       // it works without a mount of its own, as mount_check = false allows
	FileSystem  FileSystem // zero if it was never read

	Weight   float64 // highest weight in any ring
	Parts    int     // replicas across all rings
	Draining bool    // weight 0 in every ring
	// Expected is how many bytes the disk should hold given its weight, estimated from the
	// other disks in the same rings, or 0 if unknown.
	Expected int64
	// Data is Up if the disk has the data the rings assign to it, Down if it is still
	// waiting for that data, and Unknown otherwise.
	Data    State
	Awaited int      // replicas that were seen to be on their way to it
	Damage  []string // the directories that were found unreadable, each with its error

	Absence *Absence // nil unless it has been seen unable to take writes, and not able since
	Lapse   *Lapse   // nil unless that has lasted for nearly reclaim_age
	Return  Return   // zero unless it has lately come back

	// Remains names the directories in which a disk without partitions still has something.
	Remains      []string
	RemainsKnown bool
}

// Member is a device's entry in one ring.
type Member struct {
	Ring   string // "account", "object-1"
	ID     int
	Port   int
	Kind   Kind
	Weight float64
	Parts  int // replicas in this ring
}

// ID returns the device's unique name in the cluster: "10.0.0.17/sdb1".
func (d *DeviceView) ID() string { return d.Node.Name + "/" + d.Name }

// Label returns the device's display name: "sw017/sdb1".
func (d *DeviceView) Label() string { return d.Node.Label() + "/" + d.Name }

// Fullness returns the fraction of the disk in use. ok is false if it is unknown.
func (d *DeviceView) Fullness() (part float64, ok bool) {
	if d.Usage == nil || !d.Usage.Mounted || d.Usage.Size <= 0 {
		return 0, false
	}
	return float64(d.Usage.Used) / float64(d.Usage.Size), true
}

// Full estimates the time until the disk is full at its current rate. There is no estimate
// for a disk that is being refilled, since it will stop filling once it has its share.
func (d *DeviceView) Full() (in time.Duration, ok bool) {
	if d.Usage == nil || !d.Usage.Mounted || d.Filling() {
		return 0, false
	}
	return d.Usage.Pace.Full(d.Usage.Avail)
}

// Leftover reports whether a zero-weight disk still has replicas or data.
func (d *DeviceView) Leftover() bool {
	if d.RemainsKnown {
		return d.Draining && len(d.Remains) > 0
	}
	part, ok := d.Fullness()
	return d.Draining && (d.Parts > 0 || ok && part > 0.02) // an empty XFS file system still uses some space
}

// Stray is an entry under /srv/node that is not in any ring: a leftover from a removed
// device, a system directory such as lost+found, or a mistake in a ring.
type Stray struct {
	Node    *NodeView
	Name    string
	Mounted bool // a file system is mounted there
}

// devices joins the rings' devices with their nodes' reports.
func (o *Overview) devices() {
	for i, f := range o.Rings.frameOf(o.Cluster).nodes {
		n := o.Nodes[i]
		views := make([]DeviceView, len(f.devices))
		n.Devices = make([]*DeviceView, len(f.devices))
		for j, d := range f.devices {
			views[j] = DeviceView{Node: n, Name: d.name, In: d.in, Weight: d.weight, Parts: d.parts, Draining: d.draining}
			views[j].join()
			n.Devices[j] = &views[j]
		}
		o.Devices = append(o.Devices, n.Devices...)
		o.strays(n)
	}
	o.expect()
}

// join sets the device's usage and state from its node's reports.
func (d *DeviceView) join() {
	n := d.Node
	if f := n.Facts; f != nil {
		if i := slices.IndexFunc(f.Usage.Value, func(u Usage) bool { return u.Device == d.Name }); i >= 0 {
			u := f.Usage.Value[i]
			d.Usage, d.UsedAt = &u, f.Usage.At
		}
	}
	switch {
	case n.State == Down:
		d.State, d.Why = DeviceOff, n.Why
	case n.State == Unknown:
		d.State, d.Why = NotKnown, n.Why
	default:
		d.State, d.Why = d.said()
	}
}

// said returns the disk's state as reported by its node, which must be up. The latest report
// that mentions the disk wins.
func (d *DeviceView) said() (DeviceState, string) {
	f := d.Node.Facts
	dirs := f.Directories
	switch {
	case !IsKnown(dirs) && !IsKnown(f.Unmounted) && !IsKnown(f.Usage):
		return NotKnown, cmp.Or(WhyUnknown(dirs), "not read yet")
	case IsKnown(dirs) && !dirs.Value.Readable:
		return NotKnown, "the node cannot list " + dirs.Value.Root
	case IsKnown(dirs) && !slices.Contains(dirs.Value.Names, d.Name):
		return Absent, "missing directory " + dirs.Value.Root + "/" + d.Name
	}
	var at time.Time
	state, why := NotKnown, cmp.Or(WhyUnknown(f.Unmounted), "not read yet")
	if IsKnown(f.Unmounted) {
		at, state, why = f.Unmounted.At, DeviceOK, ""
		if i := slices.IndexFunc(f.Unmounted.Value, func(m Mount) bool { return m.Device == d.Name }); i >= 0 {
			state, why = mountState(f.Unmounted.Value[i].Fault)
		}
	}
	if u := d.Usage; u != nil && d.UsedAt.After(at) {
		state, why = DeviceOK, ""
		if !u.Mounted {
			state, why = mountState(u.Fault)
		}
	}
	state, why = d.applyAnswer(state, why)
	if doubt := d.doubtReports(); state == DeviceOK && doubt != "" {
		return NotKnown, doubt
	}
	return state, why
}

// doubtReports says why the node's reports do not show that the disk works, or returns "". The list of
// unmounted disks leaves out those whose directory is missing.
func (d *DeviceView) doubtReports() string {
	f := d.Node.Facts
	isOld := func(at time.Time) bool { return d.Node.At.Sub(at) > StaleAfter }
	switch {
	case d.Usage == nil && !IsKnown(f.Directories):
		return "its node has not listed its disks"
	case f.Unmounted.Err != nil && isOld(f.Unmounted.At) && isOld(d.UsedAt):
		return "its node no longer reports its disks: " + why(f.Unmounted.Err)
	}
	return ""
}

func mountState(fault string) (DeviceState, string) {
	if fault != "" {
		return Faulty, fault
	}
	return Unmounted, "nothing is mounted there"
}

// strays records the entries under a node's /srv/node that are not in any ring.
func (o *Overview) strays(n *NodeView) {
	if n.Facts == nil || !IsKnown(n.Facts.Directories) {
		return
	}
	for _, name := range n.Facts.Directories.Value.Names {
		if slices.ContainsFunc(n.Devices, func(d *DeviceView) bool { return d.Name == name }) {
			continue
		}
		mounted := slices.ContainsFunc(n.Facts.Usage.Value, func(u Usage) bool { return u.Device == name && u.Mounted })
		o.Strays = append(o.Strays, Stray{Node: n, Name: name, Mounted: mounted})
	}
}

// expect sets each disk's Expected to its weight times the median usage per unit of weight
// among its peers. It needs at least four of them for a meaningful median.
func (o *Overview) expect() {
	perWeight := map[string][]float64{}
	peers, weights := make([]string, len(o.Devices)), make([]float64, len(o.Devices))
	for i, d := range o.Devices {
		peers[i], weights[i] = d.peers()
		if _, ok := d.Fullness(); ok && weights[i] > 0 && d.IsMounted() {
			perWeight[peers[i]] = append(perWeight[peers[i]], float64(d.Usage.Used)/weights[i])
		}
	}
	for _, list := range perWeight {
		slices.Sort(list)
	}
	for i, d := range o.Devices {
		if list := perWeight[peers[i]]; len(list) >= 4 {
			d.Expected = int64(list[len(list)/2] * weights[i])
		}
	}
}

// peers names the rings that fill a disk, and returns its highest weight in them. A weight
// means nothing outside its ring, so only disks in the same rings can be compared. Next to
// objects, the databases take too little room to matter.
func (d *DeviceView) peers() (rings string, weight float64) {
	objects := slices.ContainsFunc(d.In, func(m Member) bool { return m.Kind == Object && m.Weight > 0 })
	for _, m := range d.In {
		if m.Weight > 0 && (m.Kind == Object) == objects {
			rings, weight = rings+m.Ring+" ", max(weight, m.Weight)
		}
	}
	return rings, weight
}

// HasSpareDisk reports whether a node has a mounted disk that is in no ring.
func (o *Overview) HasSpareDisk(n *NodeView) bool {
	return slices.ContainsFunc(o.Strays, func(s Stray) bool { return s.Node == n && s.Mounted })
}
