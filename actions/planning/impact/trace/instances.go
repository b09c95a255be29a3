package trace

import (
	"slices"
	"strings"

	"ringside/actions/reading/vms"
	"ringside/backends/build"
	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Machine is a virtual machine, and the build of its image.
type Machine struct {
	cloud.Instance
	Target fleet.Target
	Origin vms.Origin
}

// addInstances also notes the clouds that may have more.
func (w *World) addInstances(s *watch.State) {
	origins := vms.IndexOrigins(w.Fleet, s)
	for _, c := range fleet.Clouds.Of(w.Fleet) {
		list, entry := vms.Instances(s, c.Name)
		if entry.Facts == nil || entry.Err != nil || list.Missing != "" {
			w.unreadClouds = append(w.unreadClouds, c.Name)
		}
		for _, in := range list.Items {
			w.Instances = append(w.Instances, Machine{in, cloud.TargetOf(c, in), origins.Of(c.Name, in)})
		}
	}
}

// traceInstances adds those that run the image, by any of its names, and the builds that made it.
func (t *Trace) traceInstances() {
	isOf := func(in Machine, r build.Record) bool { return in.Origin == vms.Origin{Build: r.Build, Run: r.Run} }
	for _, in := range t.world.Instances {
		isNamed := t.Ref == in.Image || t.Ref == in.Tags[fleet.LabelDigest]
		isBuilt := slices.ContainsFunc(t.Builds, func(r build.Record) bool { return isOf(in, r) })
		if !isNamed && !isBuilt {
			continue
		}

		t.Instances = append(t.Instances, in)
		if i := slices.IndexFunc(t.world.Builds, func(r build.Record) bool { return isOf(in, r) }); i >= 0 && !isBuilt {
			t.Builds = append(t.Builds, t.world.Builds[i])
		}
	}
}

// IsOfMachines reports whether the trace follows a machine image.
func (t *Trace) IsOfMachines() bool {
	return t.Instances != nil || slices.ContainsFunc(t.Builds, func(r build.Record) bool { return len(r.Machines) > 0 })
}

// FindInstances returns those that are called NAME or CLOUD/NAME.
func (w *World) FindInstances(name string) []Machine {
	return slices.DeleteFunc(slices.Clone(w.Instances), func(in Machine) bool { return in.Name != name && in.Target.String() != name })
}

// InstanceRow returns the row of an instance.
func (w *World) InstanceRow(in Machine) Row {
	r := Row{
		Kind:        fleet.KindInstance,
		Name:        in.Name,
		Where:       in.Target.Scope,
		Note:        string(in.State),
		Digest:      in.Tags[fleet.LabelDigest],
		Image:       in.Image,
		Build:       in.Origin.String(),
		Host:        in.Host,
		Environment: in.Target.Environment,
		Service:     in.Tags[fleet.LabelService],
		State:       string(in.State),
		Live:        in.State == cloud.Running && !isIdle(w.Services, in.Tags),
	}
	if colour := in.Tags[fleet.LabelColour]; colour != "" {
		r.Note += ", " + strings.ToUpper(colour)
	}
	if r.Build != "" {
		r.Note += ", from build " + r.Build
	}
	return r
}
