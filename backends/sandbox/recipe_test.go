package sandbox

import (
	"testing"

	"ringside/backends/build"
	"ringside/backends/fleet"
)

func TestImageOfABuild(t *testing.T) {
	t.Parallel()
	s := &Set{Fleet: &fleet.Fleet{}, dir: t.TempDir()}
	fleet.Clouds.Set(s.Fleet, fleet.Cloud{Name: "c", AWS: "default"})
	fleet.Builds.Set(s.Fleet, fleet.Build{Name: "node"})
	fleet.Templates.Set(s.Fleet, fleet.Template{Name: "vm", Cloud: "c", Image: "build:node"})
	if r, err := s.Recipe(t.Context(), &Lease{Template: "vm"}); err == nil {
		t.Errorf("before the first build: %+v", r)
	}
	made := build.Record{Build: "node", Run: "1", State: build.Built, Machines: []build.Machine{{Builder: "amazon-ebs", ID: "west:ami-2"}}}
	if err := build.NewBook(s.Fleet, s.dir, nil).Put(made); err != nil {
		t.Fatal(err)
	}
	if r, err := s.Recipe(t.Context(), &Lease{Template: "vm"}); err != nil || r.Image != "ami-2" {
		t.Errorf("%+v, %v", r, err)
	}
}
