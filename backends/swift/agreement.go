package swift

import (
	"cmp"
	"slices"
	"strings"
)

// Agreement records which members have which version of a file that must be identical
// everywhere: a ring or swift.conf. Members are node addresses or "proxy ADDRESS".
type Agreement struct {
	Name       string // "object-1", "swift.conf"
	Ours       string // MD5 of our copy; "" if we have none
	Groups     []Group
	Right      int      // index of the group that the others should match; -1 if none is trusted
	Missing    []string // need the file but lack it; swift-recon counts these as matching
	Unreadable []string // have the file but cannot read it
	Unknown    []string // did not report
	Uncompared []string // the proxies whose copy cannot be read, for lack of recon and a login, or since they are down
}

// Group is a set of members with identical copies of the file.
type Group struct {
	MD5     string
	Version int // ring version; 0 if unknown
	Members []string
	// Behind is how many versions the group is behind the majority, if both versions are
	// known. It is negative if the group is ahead. Each builder change counts as one version.
	Behind int
}

// Majority returns the largest group, or nil if no member reported.
func (a Agreement) Majority() *Group {
	if len(a.Groups) == 0 {
		return nil
	}
	return &a.Groups[0]
}

// OursDiffers reports whether our copy differs from the majority's.
func (a Agreement) OursDiffers() bool {
	return a.Ours != "" && len(a.Groups) > 0 && a.Groups[0].MD5 != a.Ours
}

// IsOursServed reports whether any member has our copy.
func (a Agreement) IsOursServed() bool {
	return slices.ContainsFunc(a.Groups, func(g Group) bool { return g.MD5 == a.Ours })
}

// ListWithoutOurs returns the members that report another copy than ours, or none.
func (a Agreement) ListWithoutOurs() []string {
	members := slices.Clone(a.Missing)
	for _, g := range a.Groups {
		if g.MD5 != a.Ours {
			members = append(members, g.Members...)
		}
	}
	return members
}

// agreements compares the rings and swift.conf across all nodes and proxies. A node needs
// only the rings it has devices in; a proxy needs them all.
func (o *Overview) agreements() {
	nodes := o.Rings.frameOf(o.Cluster).nodes
	for _, r := range o.Rings.Rings {
		a := Agreement{Name: r.Name, Ours: r.File().MD5}
		by := map[string][]string{}
		for i, n := range o.Nodes {
			a.take(by, n.Name, slices.Contains(nodes[i].rings, r.Name), n.ringMD5(r.Name))
		}
		for _, p := range o.Proxies {
			if p.Facts != nil && IsKnown(p.Facts.RingMD5) && p.State != Down {
				a.take(by, ProxyMember+p.Address, true, sumOf(p.Facts.RingMD5, r.Name))
			} else {
				a.Uncompared = append(a.Uncompared, ProxyMember+p.Address)
			}
		}
		a.group(by, o.Rings.Versions[r.Name])
		o.Files = append(o.Files, a)
	}
	a := Agreement{Name: confName, Ours: o.Rings.ConfMD5}
	by := map[string][]string{}
	for _, n := range o.Nodes {
		s := sum{}
		if n.Facts != nil && n.State == Up && IsKnown(n.Facts.SwiftConf) {
			s = sum{n.Facts.SwiftConf.Value, true, true}
		}
		a.take(by, n.Name, true, s)
	}
	for _, p := range o.Proxies {
		if p.Facts != nil && IsKnown(p.Facts.SwiftConf) && p.State != Down {
			a.take(by, ProxyMember+p.Address, true, sum{p.Facts.SwiftConf.Value, true, true})
		} else {
			a.Uncompared = append(a.Uncompared, ProxyMember+p.Address)
		}
	}
	a.group(by, nil)
	a.Right = o.rightConf(a)
	o.Files = append(o.Files, a)
	o.markNodes()
}

// massQuarantine is more new quarantined items than a bad sector explains.
const massQuarantine = 10

// rightConf picks the group whose swift.conf is taken as right. A bad file is often rolled out
// to most nodes, so numbers decide last: a group that is quarantining its data is wrong, and
// of the others, the one with our copy is right.
func (o *Overview) rightConf(a Agreement) int {
	losing := map[string]bool{} // has every node
	for _, n := range o.Nodes {
		losing[n.Name] = n.Facts != nil && n.Facts.Quarantined.Value.New() >= massQuarantine
	}
	sound := func(g Group) bool {
		nodes, bad := 0, 0
		for _, m := range g.Members {
			if loses, node := losing[m]; node {
				nodes++
				if loses {
					bad++
				}
			}
		}
		return 2*bad <= nodes
	}
	ours := slices.IndexFunc(a.Groups, func(g Group) bool { return g.MD5 == a.Ours })
	if ours >= 0 && sound(a.Groups[ours]) {
		return ours
	}
	if i := slices.IndexFunc(a.Groups, sound); i >= 0 {
		return i
	}
	if a.Ours == "" {
		return 0
	}
	return ours
}

// Conf returns the comparison of swift.conf.
func (o *Overview) Conf() Agreement {
	if i := slices.IndexFunc(o.Files, func(a Agreement) bool { return a.Name == confName }); i >= 0 {
		return o.Files[i]
	}
	return Agreement{}
}

// sum is a member's report on one file: whether the member answered, whether it has the
// file, and the MD5.
type sum struct {
	md5       string
	told, has bool
}

func sumOf(s Timed[map[string]string], name string) sum {
	md5, has := s.Value[name]
	return sum{md5, true, has}
}

func (n *NodeView) ringMD5(name string) sum {
	if n.Facts == nil || n.State != Up || !IsKnown(n.Facts.RingMD5) {
		return sum{}
	}
	return sumOf(n.Facts.RingMD5, name)
}

func (a *Agreement) take(by map[string][]string, member string, needed bool, s sum) {
	switch {
	case !s.told && needed:
		a.Unknown = append(a.Unknown, member)
	case !s.told, !s.has && !needed:
	case !s.has:
		a.Missing = append(a.Missing, member)
	case s.md5 == "":
		a.Unreadable = append(a.Unreadable, member)
	default:
		by[s.md5] = append(by[s.md5], member)
	}
}

// group builds the groups, largest first. In a tie, our copy comes first, then the newest
// version.
func (a *Agreement) group(by map[string][]string, versions map[string]int) {
	for md5, members := range by {
		a.Groups = append(a.Groups, Group{MD5: md5, Version: versions[md5], Members: members})
	}
	ours := func(g Group) int {
		if g.MD5 == a.Ours {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(a.Groups, func(x, y Group) int {
		return cmp.Or(len(y.Members)-len(x.Members), ours(x)-ours(y), y.Version-x.Version, strings.Compare(x.MD5, y.MD5))
	})
	for i := range a.Groups {
		if g := &a.Groups[i]; g.Version > 0 && a.Groups[0].Version > 0 {
			g.Behind = a.Groups[0].Version - g.Version
		}
	}
}

// markNodes flags the nodes and proxies whose files differ from the right ones.
func (o *Overview) markNodes() {
	for _, a := range o.Files {
		odd := map[string]bool{}
		for i, g := range a.Groups {
			for _, m := range g.Members {
				odd[m] = odd[m] || i != a.Right
			}
		}
		for _, m := range append(slices.Clone(a.Missing), a.Unreadable...) {
			odd[m] = true
		}
		for _, p := range o.Proxies {
			p.ConfDiffers = p.ConfDiffers || a.Name == confName && odd[ProxyMember+p.Address]
		}
		for _, n := range o.Nodes {
			switch {
			case !odd[n.Name]:
			case a.Name == confName:
				n.ConfDiffers = true
			default:
				n.StaleRings = append(n.StaleRings, a.Name)
			}
		}
	}
}

// ProxyMember, followed by its address, stands for a proxy among the members of a group.
const ProxyMember = "proxy "

// FindOddProxy returns a proxy whose ring or swift.conf is not the cluster's, or "". It looks for data
// on other disks than the figures assume.
func (o *Overview) FindOddProxy() string {
	isProxy := func(member string) bool { return strings.HasPrefix(member, ProxyMember) }
	for _, file := range o.Files {
		for i, group := range file.Groups {
			if at := slices.IndexFunc(group.Members, isProxy); at >= 0 && file.Right >= 0 && i != file.Right {
				return group.Members[at]
			}
		}
	}
	return ""
}
