package trace_test

import (
	"strings"
	"testing"

	"ringside/actions/planning/impact/trace"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func TestAContainerWithoutItsImageIsUnknown(t *testing.T) {
	t.Parallel()
	base := &docker.Image{ID: "sha256:1", Tags: []string{"debian:12"}, Layers: docker.Stack([]string{"a"})}
	gone := &docker.Image{ID: "sha256:2", Users: []*docker.Container{{Engine: "a", Name: "shop", State: docker.Running}}}
	w := &trace.World{Fleet: &fleet.Fleet{}, Engines: []*docker.Images{{List: []*docker.Image{base}, Gone: []*docker.Image{gone}}}}
	fleet.FlawedBases.Set(w.Fleet, fleet.Base{Name: "flaw", Image: "debian:12"})
	if tr := w.Trace("debian:12"); tr.Summary() != "no container is known to use this image" || !strings.Contains(tr.Gap(), "a/shop is unknown") {
		t.Errorf("%s; %s", tr.Summary(), tr.Gap())
	}
	if all := w.Containers(); len(all) != 1 || w.Row(all[0]).Base != "unknown" {
		t.Errorf("all containers: %v", all)
	}
	if p := w.Problems(nil); len(p) != 1 || p[0].ID != "images/unknown/flaw" {
		t.Errorf("problems: %v", p)
	}
	gone.Labels = map[string]string{fleet.LabelBaseName: "debian:12"}
	if tr := w.Trace("debian:12"); len(tr.Containers) != 1 || tr.Gap() != "" {
		t.Errorf("with a label: %s; %s", tr.Summary(), tr.Gap())
	}
}

func TestAFlawInAKeptContainerIsCuredByItsRemoval(t *testing.T) {
	t.Parallel()
	kept := &docker.Container{Engine: "a", ID: "b7ec5f0123456789", State: docker.Exited}
	kept.Name = docker.KeptName("crm", kept.ID)
	base := &docker.Image{ID: "sha256:1", Tags: []string{"debian:12"}, Layers: docker.Stack([]string{"a"}), Users: []*docker.Container{kept}}
	w := &trace.World{Fleet: &fleet.Fleet{}, Engines: []*docker.Images{{List: []*docker.Image{base}}}}
	fleet.FlawedBases.Set(w.Fleet, fleet.Base{Name: "flaw", Image: "debian:12"})

	p := w.Problems(func(*trace.Trace) []fleet.Target { return nil })
	if len(p) != 1 || !strings.Contains(p[0].Do, "containers remove a/"+kept.Name) {
		t.Errorf("got %+v, want the command that removes the kept container", p)
	}
}
