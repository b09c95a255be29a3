// Package instances implements the Instances page. It lists the virtual machines of all
// clouds together with the physical hosts, each with its owner, end date and cost.
package instances

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/actions/monitoring/rules/instancerules"
	"ringside/actions/problem"
	"ringside/actions/reading/vms"
	"ringside/backends/base/human"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// System returns the system for a fleet's clouds.
func System(clouds *cloud.Set) screen.System {
	y := screen.System{
		Name: "instances", Room: "machines", Kinds: []string{fleet.KindInstance, fleet.KindCloud},
		Screen:   func(func()) screen.Screen { return New(clouds) },
		Sources:  watch.Sources(clouds.Sources()),
		Problems: func(s *screen.Snapshot) []problem.Problem { return instancerules.Problems(s.Fleet, s.State, s.Now) },
		Line:     func(s *screen.Snapshot) (summary.Row, summary.Census, bool) { return homeLine(clouds, s) },
		Read: func(s *screen.Snapshot, scope func(string)) {
			for _, c := range clouds.All() {
				if list, e := vms.Instances(s.State, c.Spec.Name); e.Facts != nil && !stale(e) && list.Missing == "" {
					scope(e.Source)
				}
			}
		},
		Find: func(s *screen.Snapshot) (out []screen.Found) {
			for _, c := range clouds.All() {
				list, _ := vms.Instances(s.State, c.Spec.Name)
				for _, in := range list.Items {
					out = append(out, screen.Found{Name: in.Name, Note: strings.TrimSpace("instance " + c.Spec.Name + " " + in.Owner), Target: c.Target(in), Addresses: in.Addresses, Secondary: true})
				}
			}
			return out
		},
	}
	for _, c := range clouds.All() {
		y.Checks = append(y.Checks, screen.Check{Kind: fleet.KindCloud, Name: c.Spec.Name, Do: func(ctx context.Context) (string, error) {
			list, err := c.Whole(ctx)
			text := c.Kind + ", " + human.Count(len(list), "instance")
			if err != nil {
				return text, err
			}
			if emulation := c.DescribeEmulation(ctx); emulation != "" {
				text += "; " + emulation
			}
			if unseen := c.DescribeUnseen(ctx, list); unseen != "" {
				return text + "; " + unseen, screen.ErrCaveat
			}
			return text, nil
		}})
	}
	return y
}

// Metal is used as the kind, cloud and size of a physical host.
const Metal = "metal"

// Machine is an instance or a physical host.
type Machine struct {
	cloud.Instance
	Target      fleet.Target
	Kind, Cloud string
	Entry       watch.Entry
	Runs        []string // the workloads known to run on it
	Origin      vms.Origin
	PerDay      float64 // what it costs in its current state
	Unit        string
	Priced      bool
	Foreign     bool // of another project: it is only listed

	on string // the fleet's name for Host, as plans use it
}

// Key implements lists.Keyed.
func (m *Machine) Key() string { return m.Target.Key() }

// Stale reports whether the machine's facts may be out of date.
func (m *Machine) Stale() bool { return stale(m.Entry) }

func stale(e watch.Entry) bool {
	f, _ := e.Facts.(*cloud.Facts)
	return e.Err != nil || f != nil && f.Remembered
}

// Unowned reports whether the machine is an instance with no owner.
func (m *Machine) Unowned() bool {
	return instancerules.Unowned(m.Instance) && m.Kind != Metal && !m.Foreign
}

// Cost returns the daily cost, or "" if the machine has no price.
func (m *Machine) Cost() string {
	if !m.Priced {
		return ""
	}
	return Amount(m.PerDay, m.Unit)
}

// Amount formats a cost.
func Amount(n float64, unit string) string { return strings.TrimSpace(fmt.Sprintf("%.2f %s", n, unit)) }

var powerStates = map[bmcstate.Power][2]cloud.State{bmcstate.On: {cloud.Running}, bmcstate.Off: {cloud.Stopped},
	bmcstate.TurningOn: {cloud.Stopped, cloud.Running}, bmcstate.TurningOff: {cloud.Running, cloud.Stopped}}

// Machines returns the instances of all clouds and, if metal is set, the physical hosts. A
// host without a BMC counts as physical once every cloud has been read and none has it.
func Machines(clouds *cloud.Set, s *screen.Snapshot, metal bool) (out []*Machine) {
	places, runs := vms.IndexAddresses(s.Fleet), running(s)
	add := func(m *Machine, keys ...string) {
		for _, key := range keys {
			m.Runs = append(m.Runs, runs[key]...)
		}
		if m.PerDay, m.Unit, m.Priced = cloud.Price(s.Fleet, m.Cloud, m.Size); m.State == cloud.Running {
			m.PerDay *= 24
		} else {
			m.PerDay, m.Priced = 0, m.Priced && m.State != cloud.Unknown
		}
		out = append(out, m)
	}
	origins := vms.IndexOrigins(s.Fleet, s.State)
	placeGuest := vms.PlaceGuests(s.Fleet, func(string) bool { return true })
	seenByOperator := indexOtherProjects(s)
	virtual, unread := map[string]bool{}, false
	for _, c := range clouds.All() {
		list, e := vms.Instances(s.State, c.Spec.Name)
		unread = unread || e.Facts == nil || list.Missing != ""
		for _, in := range list.Items {
			if seen := seenByOperator[in.ID]; seen != nil { // a member's login sees no hosts, dead or alive
				in.Host = seen.Host
				if seen.State == cloud.Unknown && in.State == cloud.Running {
					in.State, in.Fault = seen.State, seen.Fault
				}
			}

			on := placeGuest(c.Spec, in.Host)
			in.Host = cmp.Or(in.Host, on)

			keys := slices.Clone(in.Addresses)
			for _, t := range places.Of(&in, c.Spec.Site) {
				keys, virtual[t.Key()] = append(keys, t.Key()), true
			}
			add(&Machine{Instance: in, Target: c.Target(in), Kind: c.Kind, Cloud: c.Spec.Name, Entry: e, Origin: origins.Of(c.Spec.Name, in), on: on}, keys...)
		}
	}
	for _, h := range s.Fleet.Hosts {
		if !metal || h.BMC == nil && (unread || virtual[h.Target().Key()]) {
			continue
		}
		m := &Machine{Instance: cloud.Instance{Name: h.Name, State: cloud.Unknown, Size: Metal, Zone: h.Rack, Addresses: h.IPs}, Target: h.Target(), Kind: Metal, Cloud: Metal}
		if _, m.Entry = bmcstate.Latest(s.State, h.Name); h.BMC == nil {
			if _, m.Entry = survey.Latest(s.State, h.Name); m.Entry.Facts != nil {
				m.State = cloud.Running
			}
		}
		if f, _ := bmcstate.Latest(s.State, h.Name); f != nil && powerStates[f.Power][0] != "" {
			m.State, m.Requested = powerStates[f.Power][0], powerStates[f.Power][1]
		}
		for _, tag := range h.Tags {
			if key, value, _ := strings.Cut(tag, "="); key == "owner" {
				m.Owner = value
			} else if key == cloud.TagProject {
				m.Project = value
			}
		}
		add(m, m.Key())
	}
	return out
}

// indexOtherProjects returns, by ID, the instances that logins now see beyond their own projects.
func indexOtherProjects(s *screen.Snapshot) map[string]*cloud.Instance {
	byID := map[string]*cloud.Instance{}
	for _, c := range fleet.Clouds.Of(s.Fleet) {
		if p := vms.PlacementOf(s.State, c.Name); p.Whole {
			for i := range p.Others {
				byID[p.Others[i].ID] = &p.Others[i]
			}
		}
	}
	return byID
}

// WithOtherProjects adds the instances of the projects that are not among the fleet's clouds.
func WithOtherProjects(own []*Machine, s *screen.Snapshot) []*Machine {
	all, listed := slices.Clone(own), map[string]bool{}
	for _, m := range own {
		listed[m.ID] = true
	}

	placeGuest := vms.PlaceGuests(s.Fleet, func(string) bool { return true })
	for _, c := range fleet.Clouds.Of(s.Fleet) {
		_, e := vms.Instances(s.State, c.Name)
		for _, in := range vms.PlacementOf(s.State, c.Name).Others {
			if !listed[in.ID] {
				all = append(all, &Machine{Instance: in, Target: cloud.TargetOf(c, in), Kind: cloud.OpenStack, Cloud: c.Name, Entry: e, Foreign: true, on: placeGuest(c, in.Host)})
			}
			listed[in.ID] = true
		}
	}
	return all
}

// running returns the workloads on each machine. The map key is a host or engine key, or
// the address of a storage node that is not a host in the fleet.
func running(s *screen.Snapshot) map[string][]string {
	out := map[string][]string{}
	host := func(name string) string { return fleet.Target{Kind: fleet.KindHost, Name: name}.Key() }
	for _, e := range s.Fleet.Engines {
		key, text := host(e.Host), "engine "+e.Name
		if e.Host == "" {
			key = e.Target().Key()
		}
		for _, svc := range s.Services {
			if svc.Live != "" && slices.Contains(svc.Colour(svc.Live).Serving(), e.Name) {
				out[key] = append(out[key], svc.Name+" "+strings.ToUpper(string(svc.Live))+" live")
			}
		}
		f, entry := docker.Latest(s.State, e.Name)
		if f != nil && entry.Err == nil {
			text += " (" + human.Count(len(f.Containers), "container") + ")"
		}
		out[key] = append(out[key], text)
	}
	for _, o := range s.Clusters {
		for _, n := range o.Nodes {
			key := n.Name
			if n.Host != "" {
				key = host(n.Host)
			}
			out[key] = append(out[key], human.Count(len(n.Devices), "Swift disk"))
		}
	}
	for _, c := range fleet.Clouds.Of(s.Fleet) {
		out[host(c.Host)] = append(out[host(c.Host)], "hypervisor "+c.Name)
	}
	return out
}

// Total returns the machines' daily cost in each unit, or "" if none has a price.
func Total(machines []*Machine) string {
	sums := map[string]float64{}
	for _, m := range machines {
		if m.Priced {
			sums[m.Unit] += m.PerDay
		}
	}
	var parts []string
	for _, unit := range slices.Sorted(maps.Keys(sums)) {
		parts = append(parts, Amount(sums[unit], unit))
	}
	return strings.Join(parts, " + ")
}

func homeLine(clouds *cloud.Set, s *screen.Snapshot) (r summary.Row, c summary.Census, ok bool) {
	var all, on, unowned, silent, partial, impaired, interrupted int
	c = summary.Census{Source: "cloud", All: len(clouds.All())}
	for _, client := range clouds.All() {
		list, e := vms.Instances(s.State, client.Spec.Name)
		if c.Add(e, s.Now); e.Err != nil {
			silent++
		} else if list.Missing != "" {
			partial++
		}
		for _, in := range list.Items {
			if all++; in.State == cloud.Running {
				on++
			}
			if instancerules.Unowned(in) {
				unowned++
			}
			if in.Impaired != "" {
				impaired++
			}
			if in.IsInterrupted() {
				interrupted++
			}
		}
	}
	c.Counted = human.Count(all, "instance")
	r = summary.Row{Key: "instances", Target: fleet.Target{Kind: fleet.KindCloud}, Cells: []string{"instances"}, Line: fmt.Sprintf("instances  %d of %d running", on, all)}
	switch {
	case silent > 0:
		r.Sign, r.Line = summary.Unknown, "instances  "+human.Count(silent, "cloud")+" not answering"
	case partial > 0:
		r.Sign, r.Line = summary.Unknown, "instances  "+human.Count(partial, "cloud")+" partly listed"
	case c.Unread > 0:
		r.Sign, r.Line = summary.Off, "instances  not read yet"
	case impaired > 0:
		r.Sign = summary.Warn
		r.Line += fmt.Sprintf(", %d impaired", impaired)
	case unowned > 0:
		r.Sign, r.Line = summary.Warn, fmt.Sprintf("instances  %d, %d without an owner", all, unowned)
	}
	if interrupted > 0 {
		r.Line += fmt.Sprintf(", %d Spot interrupted", interrupted)
	}
	return r, c, c.All > 0
}
