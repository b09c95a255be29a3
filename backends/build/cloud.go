package build

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// CloudImage returns the image that a build's newest successful run produced for the given cloud.
func (b *Store) CloudImage(name string, c fleet.Cloud) (fleet.MachineImage, error) {
	if _, err := b.Find(name); err != nil {
		return fleet.MachineImage{}, err
	}
	records, err := b.Records(name)
	if err != nil {
		return fleet.MachineImage{}, err
	}

	r, isBuilt := Newest(records)
	if !isBuilt {
		return fleet.MachineImage{}, advice.Errorf("%s has no machine image yet: run %s", name, advice.Action("build.run", fleet.Build{Name: name}.Target()))
	}
	return r.ImageFor(c)
}

// ImageFor returns the one of a run's machine images that fits a cloud.
func (r Record) ImageFor(c fleet.Cloud) (fleet.MachineImage, error) {
	var fitting []fleet.MachineImage
	var names []string
	for _, m := range r.Machines {
		for _, ref := range m.RefsIn(r.Build, c) {
			fitting = append(fitting, fleet.MachineImage{Ref: ref, Build: r.Build, Run: r.Run})
			names = append(names, cmp.Or(m.File, ref))
			if c.Libvirt != "" {
				fitting[len(fitting)-1].File = m.File
				fitting[len(fitting)-1].SHA256 = m.SHA256
			}
		}
	}

	switch {
	case len(fitting) == 0:
		return fleet.MachineImage{}, advice.Errorf("run %s of %s made no image for %s; see %s", r.Run, r.Build, c.Name, advice.Command("build images"))
	case len(fitting) > 1:
		return fleet.MachineImage{}, fmt.Errorf("%s made several images that may fit %s: name one of %s, or set region: for an EC2 cloud", r.Build, c.Name, strings.Join(names, ", "))
	case r.Environment != "" && fleet.Misplaced(r.Environment, c.Environment):
		return fleet.MachineImage{}, fmt.Errorf("%s is in production, and the image of %s was built for %s", c.Name, r.Build, r.Environment)
	}
	return fitting[0], nil
}

// RefsIn returns what a cloud calls the image of a build. On KVM, the name of its volume follows from its content.
func (m Machine) RefsIn(build string, c fleet.Cloud) (refs []string) {
	switch {
	case c.OpenStack != "" && m.Builder == "openstack":
		return []string{m.ID}
	case c.Libvirt != "" && m.Builder == "qemu" && m.File != "" && filepath.Base(m.File) != "efivars.fd":
		return []string{fmt.Sprintf("%s/ringside-%s-%.16s.qcow2", cmp.Or(c.Pool, "default"), build, m.SHA256)}
	case c.AWS != "" && strings.HasPrefix(m.Builder, "amazon-"):
		for one := range strings.SplitSeq(m.ID, ",") { // "eu-west-1:ami-1,us-east-1:ami-2"
			if region, id, ok := strings.Cut(one, ":"); ok && (c.Region == "" || c.Region == region) {
				refs = append(refs, id)
			}
		}
	}
	return refs
}
