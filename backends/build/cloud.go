package build

import (
	"fmt"
	"strings"

	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// CloudImage returns the ID of the image that a build's newest successful run produced for
// the given cloud.
func (b *Store) CloudImage(name string, c fleet.Cloud) (string, error) {
	if _, err := b.Find(name); err != nil {
		return "", err
	}
	records, err := b.Records(name)
	r, built := Newest(records)
	var ids []string
	for _, m := range r.Machines {
		switch {
		case c.OpenStack != "" && m.Builder == "openstack":
			ids = append(ids, m.ID)
		case c.AWS != "" && strings.HasPrefix(m.Builder, "amazon-"):
			for one := range strings.SplitSeq(m.ID, ",") { // "eu-west-1:ami-1,us-east-1:ami-2"
				if region, id, ok := strings.Cut(one, ":"); ok && (c.Region == "" || c.Region == region) {
					ids = append(ids, id)
				}
			}
		}
	}
	switch {
	case err != nil:
		return "", err
	case c.Libvirt != "":
		return "", advice.Errorf("%s is a KVM cloud: copy the file (see %s) into a pool, and specify it as POOL/VOLUME", c.Name, advice.Command("build images"))
	case !built:
		return "", advice.Errorf("%s has no machine image yet: run %s", name, advice.Action("build.run", fleet.Build{Name: name}.Target()))
	case len(ids) == 0:
		return "", advice.Errorf("the newest run of %s made no image for %s; see %s", name, c.Name, advice.Command("build images"))
	case len(ids) > 1:
		return "", fmt.Errorf("%s made several images that may fit %s: name one of %s, or set region: for an EC2 cloud", name, c.Name, strings.Join(ids, ", "))
	case r.Environment != "" && fleet.Misplaced(r.Environment, c.Environment):
		return "", fmt.Errorf("%s is in production, and the image of %s was built for %s", c.Name, name, r.Environment)
	}
	return ids[0], nil
}
