package machines

import (
	"fmt"
	"path"
	"strings"

	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/reading/vms"
	"ringside/actions/services"
	"ringside/backends/base/ownfile"
	"ringside/backends/build"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// chooseImage returns the image that a deploy's argument names.
func (x Strategy) chooseImage(st services.Present, c fleet.Cloud, name string) (fleet.MachineImage, error) {
	m := st.Machines
	switch {
	case name == deployed.LiveImage:
		if live := st.Colour(st.Live).Group(); live != nil {
			return live.Source(), nil
		}
		return fleet.MachineImage{}, fmt.Errorf("%s has no live machines", st.Name)
	case name == deployed.NewestImage && m.Build != "":
		return x.Builds().CloudImage(m.Build, c)
	case name == deployed.NewestImage:
		return fleet.MachineImage{Ref: m.Image}, nil
	case m.Build != "":
		return x.findBuilt(m.Build, c, name)
	case strings.ContainsAny(name, "@:"):
		return fleet.MachineImage{}, fmt.Errorf("%q is no image of a machine", name)
	case c.Libvirt != "" && !strings.Contains(name, "/"):
		pool, _, _ := strings.Cut(m.Image, "/")
		return fleet.MachineImage{Ref: pool + "/" + name}, nil
	}
	return fleet.MachineImage{Ref: name}, nil
}

// findBuilt returns the image of a build by the name of its release, or by its run.
func (x Strategy) findBuilt(buildName string, c fleet.Cloud, name string) (fleet.MachineImage, error) {
	records, err := x.Builds().Records(buildName)
	if err != nil {
		return fleet.MachineImage{}, err
	}
	for _, r := range records {
		isNamed := r.Run == name || vms.Origin{Run: r.Run}.Name() == name
		if isNamed && r.State == build.Built {
			return r.ImageFor(c)
		}
	}
	return fleet.MachineImage{}, advice.Errorf("this computer has no image %q of the build %s; see %s", name, buildName, advice.Command("build images"))
}

// nameRelease returns what people call the releases of an image.
func nameRelease(image fleet.MachineImage) string {
	if image.Build != "" {
		return vms.Origin{Run: image.Run}.Name()
	}
	return path.Base(image.Ref)
}

// readUserData returns that of a service's machines.
func readUserData(m *fleet.Machines) (string, error) {
	if m.UserData == "" {
		return "", nil
	}
	text, err := ownfile.Read(m.UserData)
	if err != nil {
		return "", fmt.Errorf("cannot read the user data: %w", err)
	}
	return string(text), nil
}

// sumDefinition changes with all that makes a group another one, apart from its image.
func sumDefinition(m *fleet.Machines, userData string) string {
	return record.Checksum(m.Count, m.Size, m.Port, m.Network, userData, strings.Join(m.SecurityGroups, " "), m.KeyPair, m.DiskGB)
}
