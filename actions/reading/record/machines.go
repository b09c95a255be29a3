package record

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/cloud"
	"ringside/backends/fleet"
)

// A service of machines has its record in their tags, beside those that containers have as labels. Tags are
// stored, so their names never change.
const (
	TagCount      = "ringside.count" // of its group
	TagPort       = "ringside.port"
	TagDefinition = "ringside.definition" // a checksum of all that its group was created with, but the image
	TagInstance   = "ringside.instance"   // its own ID, which a copy does not have
	TagDisks      = "ringside.disks"      // a checksum of the name of each that it was created with
	tagProxies    = "ringside.proxies"    // a checksum of each of the service's entries in a proxy

	tagSwappedBy = "ringside.swapped-by"
	tagWatchedBy = "ringside.watched-by"
	tagHome      = "ringside.home"
	tagLastUsers = "ringside.last-users"
	tagOutcome   = "ringside.outcome." // followed by the trial
)

// Group is the machines of one release.
type Group struct {
	Release
	Count    int       // how many it should have
	Machines []Machine // by number
}

// Machine is an instance of a group.
type Machine struct {
	cloud.Instance
	Nth int // from 1
}

// MachineName returns the name of a group's nth machine.
func MachineName(service string, c fleet.Colour, run string, nth int) string {
	return fmt.Sprintf("%s-%s-%s-%d", service, c, run, nth)
}

// Checksum is short enough for a tag to hold several.
func Checksum(parts ...any) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%#v", parts))
	return hex.EncodeToString(sum[:4])
}

// Addresses returns each host:port at which a proxy may reach the machine. The first is the best: IPv4, and
// not one that can be moved to another machine.
func (m Machine) Addresses() []string {
	rank := func(host string) (n int) {
		if strings.Contains(host, ":") {
			n += 2
		}
		if slices.ContainsFunc(m.Parts, func(p cloud.Part) bool { return p.Name == host && p.Kept }) {
			n++
		}
		return n
	}

	var all []string
	for _, host := range slices.SortedStableFunc(slices.Values(m.Instance.Addresses), func(a, b string) int { return rank(a) - rank(b) }) {
		all = append(all, net.JoinHostPort(host, m.Tags[TagPort]))
	}
	return all
}

// Address returns the best of Addresses, or "".
func (m Machine) Address() string { return cmp.Or(m.Addresses()...) }

// Machine returns the nth machine, or nil. g may be nil.
func (g *Group) Machine(nth int) *Machine {
	for i := 0; g != nil && i < len(g.Machines); i++ {
		if g.Machines[i].Nth == nth {
			return &g.Machines[i]
		}
	}
	return nil
}

// Addresses returns the best address of each machine that has one.
func (g *Group) Addresses() (all []string) {
	for _, m := range g.Machines {
		if m.Address() != "" {
			all = append(all, m.Address())
		}
	}
	return all
}

// Source returns the image that the group was created from.
func (g *Group) Source() fleet.MachineImage {
	tags := g.Machines[0].Tags
	return fleet.MachineImage{Ref: tags[fleet.LabelImage], Build: tags[fleet.LabelBuild], Run: tags[fleet.LabelBuildRun], SHA256: strings.TrimPrefix(tags[fleet.LabelDigest], "sha256:")}
}

// OwnerTags returns the tags that make an instance one of a service's.
func OwnerTags(s fleet.Service) map[string]string {
	return map[string]string{fleet.LabelService: s.Name, fleet.LabelEnvironment: cmp.Or(s.Environment, "none"), tagProxies: strings.Join(sumProxies(s), " ")}
}

// OwnTags returns the tags that a machine gets once it runs: what tells it from a copy, and its disks from later ones.
func OwnTags(in cloud.Instance) map[string]string {
	var disks []string
	for _, p := range in.Parts {
		if p.Kind == "volume" {
			disks = append(disks, Checksum(p.Name))
		}
	}
	return map[string]string{TagInstance: in.ID, TagDisks: strings.Join(disks, " ")}
}

func sumProxies(s fleet.Service) (sums []string) {
	for _, t := range s.Traffic {
		sums = append(sums, Checksum(t.SSH, t.HAProxy.Map, t.HAProxy.Key))
	}
	return sums
}

// GatherMachines picks a service's groups from the instances of its cloud. Another configuration may have a service
// of the same name there, whose live group would look idle from here. So a machine is the service's own only if it
// was created for this environment and for one of these proxies. If just one of the two fits, or if it is a copy
// of a machine, it is Foreign.
func GatherMachines(s fleet.Service, all []cloud.Instance) (has Holdings) {
	own, proxies := OwnerTags(s), sumProxies(s)
	for _, in := range all {
		if in.Tags[fleet.LabelService] != s.Name || in.State == cloud.Deleted {
			continue
		}

		hasEnvironment := fleet.SameEnvironment(in.Tags[fleet.LabelEnvironment], own[fleet.LabelEnvironment])
		hasProxy := slices.ContainsFunc(strings.Fields(in.Tags[tagProxies]), func(sum string) bool { return slices.Contains(proxies, sum) })
		if m, isOriginal := machineOf(in); hasEnvironment && hasProxy && isOriginal {
			has.addMachine(m)
		} else if hasEnvironment || hasProxy {
			has.Foreign = append(has.Foreign, in)
		}
	}

	slices.SortFunc(has.Groups, func(a, b *Group) int { return cmp.Compare(b.Run, a.Run) })
	for _, g := range has.Groups {
		slices.SortFunc(g.Machines, func(a, b Machine) int { return a.Nth - b.Nth })
		g.Release = *has.History.Release(g.Run)
	}
	return has
}

// machineOf reports whether Ringside has created this very instance. Until it has its ID as a tag, its name and
// the token of its request decide.
func machineOf(in cloud.Instance) (m Machine, isOriginal bool) {
	m.Instance = in
	m.Nth, _ = strconv.Atoi(in.Tags[fleet.LabelReplica])
	run, colour := in.Tags[fleet.LabelRun], fleet.Colour(in.Tags[fleet.LabelColour])

	switch id := in.Tags[TagInstance]; {
	case run == "" || colour.Other() == "" || m.Nth < 1:
		return m, false
	case id != "":
		return m, id == in.ID
	}
	return m, in.HasToken(run) && in.Name == MachineName(in.Tags[fleet.LabelService], colour, run, m.Nth)
}

func (h *Holdings) addMachine(m Machine) {
	own := historyOf(m)
	h.History = Merge(h.History, own)

	g := h.Group(own.Releases[0].Run)
	if g == nil {
		g = &Group{Release: own.Releases[0]}
		h.Groups = append(h.Groups, g)
	}
	count, _ := strconv.Atoi(m.Tags[TagCount])
	g.Count = max(g.Count, count)
	g.Machines = append(g.Machines, m)
}

// Group returns the one that a run has created, or nil.
func (h *Holdings) Group(run string) *Group {
	if i := slices.IndexFunc(h.Groups, func(g *Group) bool { return g.Run == run }); i >= 0 {
		return h.Groups[i]
	}
	return nil
}

// GroupsIn returns those of a colour. The first is the colour's release: the last to get users, or else the newest.
// Only runs that were not kept apart leave a second.
func (h *Holdings) GroupsIn(c fleet.Colour) []*Group {
	groups := slices.DeleteFunc(slices.Clone(h.Groups), func(g *Group) bool { return g.Colour != c })
	slices.SortStableFunc(groups, func(a, b *Group) int { return cmp.Compare(b.SwappedBy, a.SwappedBy) })
	return groups
}

var trials = []Trial{Gate, Canary, Watch, Rollback}

// historyOf reads the record in one machine's tags.
func historyOf(m Machine) (h History) {
	tags := m.Tags
	r := Release{
		Run:        tags[fleet.LabelRun],
		Colour:     fleet.Colour(tags[fleet.LabelColour]),
		Image:      tags[fleet.LabelImage],
		Version:    tags[fleet.LabelRelease],
		Digest:     tags[fleet.LabelDigest],
		By:         tags[fleet.LabelBy],
		At:         m.Created,
		Kept:       true,
		SwappedBy:  tags[tagSwappedBy],
		WatchedBy:  tags[tagWatchedBy],
		HomeWorked: tags[tagHome] != "",
	}
	_, _ = fmt.Sscan(tags[tagLastUsers], &r.LastFailures, &r.LastRequests) // most have no such tag
	h.Releases = []Release{r}

	for _, trial := range trials {
		// failed 1ma19wa4wxwbr 1799503123456|mika|the prices are wrong
		facts, person, _ := strings.Cut(tags[tagOutcome+string(trial)], "|")
		o := Outcome{Release: r.Run, Trial: trial}
		var result string
		if _, err := fmt.Sscan(facts, &result, &o.Run, &o.At); err == nil {
			o.Failed = result != "passed"
			o.By, o.Why, _ = strings.Cut(person, "|")
			h.Outcomes = append(h.Outcomes, o)
		}
	}
	return h
}

// TagsFor returns the tags that a machine needs to have what a history knows of its release. Of each trial, they
// keep the latest outcome.
func (h History) TagsFor(m Machine) map[string]string {
	r := h.Release(m.Tags[fleet.LabelRun])
	if r == nil {
		return nil
	}

	tags := map[string]string{tagSwappedBy: r.SwappedBy, tagWatchedBy: r.WatchedBy, tagHome: "", tagLastUsers: ""}
	if r.HomeWorked {
		tags[tagHome] = "worked"
	}
	if r.LastFailures > 0 {
		tags[tagLastUsers] = fmt.Sprint(r.LastFailures, r.LastRequests)
	}
	for _, o := range slices.Backward(h.Outcomes) {
		if o.Release != r.Run {
			continue
		}
		result := "passed"
		if o.Failed {
			result = "failed"
		}
		tags[tagOutcome+string(o.Trial)] = fmt.Sprintf("%s %s %d|%.64s|%s", result, o.Run, o.At, o.By, o.Why)
	}

	maps.DeleteFunc(tags, func(key, value string) bool { return m.Tags[key] == value })
	return tags
}
