package rings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
	"ringside/backends/swift"
	"ringside/backends/swift/ring"
)

// joiner describes new disks after the example of those in the rings. Where they differ, it asks.
type joiner struct {
	cluster *swift.Cluster
	fleet   *fleet.Fleet
	now     *swift.Overview
	earlier earlierRuns
	args    actions.Args
}

// diskName has no underscore, at which the builder would cut the name.
var diskName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9.-]*$`)

func parseZone(text string) (region, zone int, err error) {
	_, err = fmt.Sscanf(text, "r%dz%d", &region, &zone)
	if err != nil || min(region, zone) < 0 || text != fmt.Sprintf("r%dz%d", region, zone) {
		return 0, 0, errors.New("it must be a region and a zone, such as r1z3")
	}
	return region, zone, nil
}

// chooseDisks returns the devices by ring, and a reading that includes them.
func (j joiner) chooseDisks(ctx context.Context, names []string) (map[string][]ring.Device, *swift.Outlook, error) {
	disks := map[string][]ring.Device{}
	for _, name := range names {
		if err := j.addNamed(ctx, disks, name); err != nil {
			return nil, nil, err
		}
	}

	outlook, err := j.cluster.Survey(ctx, disks)
	if err != nil {
		return nil, nil, err
	}
	for _, v := range outlook.After.Policies {
		own := disks[v.Ring.Name]
		for i := range own {
			own[i].Weight = j.chooseWeight(v, own, own[i])
		}
	}
	return disks, outlook, nil
}

func (j joiner) addNamed(ctx context.Context, disks map[string][]ring.Device, name string) error {
	node, disk, isDisk := strings.Cut(name, "/")
	address, err := j.findAddress(node)
	if err != nil {
		return err
	}
	if isDisk {
		return j.addDisk(disks, address, disk)
	}

	names, err := j.listDirectories(ctx, address)
	for _, disk := range names {
		err = cmp.Or(err, j.addDisk(disks, address, disk))
	}
	return err
}

func (j joiner) findAddress(node string) (string, error) {
	for _, n := range j.now.Nodes {
		if n.Label() == node || n.Name == node {
			return n.Name, nil
		}
	}

	address := node
	h, isHost := j.fleet.Host(node)
	switch {
	case !isHost && j.fleet.Addresses()[node] == "":
		return "", usagef("the fleet has no host %q: add it to hosts, with ssh: and ip:", node)
	case len(h.IPs) == 1:
		address = h.IPs[0]
	case len(h.IPs) == 0 && h.SSH != nil:
		address = h.SSH.Address
	}
	if _, err := netip.ParseAddr(address); err != nil {
		return "", usagef("the ring address of %s is unknown: give the host one ip:, or name the node by that address", node)
	}
	return ring.Canonical(address), nil
}

// listDirectories includes the unmounted ones, so that no disk is left out unnoticed.
func (j joiner) listDirectories(ctx context.Context, address string) ([]string, error) {
	n, known := j.now.Node(address)
	if !known {
		standIns := map[string][]ring.Device{}
		for _, v := range j.now.Policies {
			d := *v.Ring.Devices()[0]
			d.IP, d.ReplicationIP = address, address
			standIns[v.Ring.Name] = []ring.Device{d}
		}
		outlook, err := j.cluster.Survey(ctx, standIns)
		if err != nil {
			return nil, err
		}
		n, _ = outlook.After.Node(address)
	}

	if n.Facts == nil || len(n.Facts.Directories.Value.Names) == 0 {
		return nil, fmt.Errorf("%s reports no disks: %s; mount them, and start its servers with recon", n.Label(), cmp.Or(n.Why, "their directory is empty"))
	}
	return slices.Sorted(slices.Values(n.Facts.Directories.Value.Names)), nil
}

func (j joiner) addDisk(disks map[string][]ring.Device, address, name string) error {
	rings, err := j.chooseRings(address, name)
	for _, v := range rings {
		d, err := j.describeDevice(v.Ring, address, name)
		if err != nil {
			return err
		}
		if !slices.Contains(disks[v.Ring.Name], d) {
			disks[v.Ring.Name] = append(disks[v.Ring.Name], d)
		}
	}
	return err
}

func (j joiner) chooseRings(address, disk string) (rings []*swift.PolicyView, err error) {
	if j.args["ring"] != "" {
		for name := range strings.SplitSeq(j.args["ring"], ",") {
			v, ok := j.now.Policy(name)
			if !ok {
				return nil, usagef("%s has no ring or policy %q", j.now.Cluster.Name, name)
			}
			rings = append(rings, v)
		}
		return rings, nil
	}

	rings = slices.DeleteFunc(slices.Clone(j.now.Policies), func(v *swift.PolicyView) bool { return v.Ring.FindDisk(address, disk) == nil })
	if len(rings) > 0 {
		return rings, nil
	}
	if slices.ContainsFunc(j.now.Devices, func(d *swift.DeviceView) bool { return len(d.In) != len(j.now.Policies) }) {
		return nil, usagef("not all disks of %s are in the same rings: choose with --ring", j.now.Cluster.Name)
	}
	return j.now.Policies, nil
}

const addByHand = "add it with swift-ring-builder at weight 0, push that ring, and run this again"

func (j joiner) describeDevice(r ring.Named, address, name string) (ring.Device, error) {
	if d := r.FindDisk(address, name); d != nil {
		return *d, nil
	}
	d := ring.Device{IP: address, Name: name}
	if !diskName.MatchString(name) {
		return d, usagef("the disk %q has more than letters, digits, dots and dashes in its name: %s", name, addByHand)
	}

	peers := r.Devices()
	d.Port, d.ReplicationPort = peers[0].Port, peers[0].ReplicationPort
	if slices.ContainsFunc(peers, func(p *ring.Device) bool { return p.Port != d.Port || p.ReplicationPort != d.ReplicationPort }) {
		return d, usagef("the disks of %s use several ports, so that of %s is unknown: %s", r.Name, name, addByHand)
	}

	zone := j.args["zone"]
	if n, known := j.now.Node(address); known {
		zone = cmp.Or(zone, fmt.Sprintf("r%dz%d", n.Region, n.Zone))
	}
	d.ReplicationIP = j.args["replication-ip"]
	if i := slices.IndexFunc(peers, func(p *ring.Device) bool { return ring.Canonical(p.IP) == address }); i >= 0 {
		zone = fmt.Sprintf("r%dz%d", peers[i].Region, peers[i].Zone)
		if given := j.args["zone"]; given != "" && given != zone {
			return d, usagef("%s is in %s, not in %s", address, zone, given)
		}
		d.ReplicationIP = cmp.Or(d.ReplicationIP, peers[i].ReplicationIP)
	}

	var err error
	if d.Region, d.Zone, err = parseZone(zone); err != nil {
		return d, usagef("a new node needs --zone, such as r1z3")
	}
	if d.ReplicationIP == "" && slices.ContainsFunc(peers, func(p *ring.Device) bool { return p.ReplicationIP != p.IP }) {
		return d, usagef("%s has a replication network: a new node needs --replication-ip", r.Name)
	}
	d.ReplicationIP = cmp.Or(d.ReplicationIP, address)
	return d, nil
}

// chooseWeight prefers --weight, and then the weight that the disk had.
func (j joiner) chooseWeight(v *swift.PolicyView, joining []ring.Device, d ring.Device) float64 {
	if given, err := strconv.ParseFloat(j.args["weight"], 64); err == nil {
		return given
	}

	present, _ := j.now.Policy(v.Ring.Name)
	if earlier := j.earlier.recallWeight(v.Ring.Name, d); earlier > 0 && present.Ring.FindDisk(d.IP, d.Name) != nil {
		return earlier
	}
	return weighBySize(v, joining, d)
}

// weighBySize goes by the median weight per byte of the other disks. It returns 0 if a size is unknown.
func weighBySize(v *swift.PolicyView, joining []ring.Device, d ring.Device) float64 {
	var perByte []float64
	for _, peer := range v.Ring.Devices() {
		joins := slices.ContainsFunc(joining, func(x ring.Device) bool { return x.IP == peer.IP && x.Name == peer.Name })
		if _, known := v.At[peer.ID].Fullness(); known && peer.Weight > 0 && !joins {
			perByte = append(perByte, peer.Weight/float64(v.At[peer.ID].Usage.Size))
		}
	}

	disk := v.At[v.Ring.FindDisk(d.IP, d.Name).ID]
	if _, known := disk.Fullness(); !known || perByte == nil {
		return 0
	}
	slices.Sort(perByte)
	return math.Round(100*perByte[len(perByte)/2]*float64(disk.Usage.Size)) / 100
}
