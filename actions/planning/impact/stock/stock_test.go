package stock_test

import (
	"testing"

	"ringside/actions/planning/impact/stock"
	"ringside/backends/docker"
)

func TestChildrenGoFirstAndKeepTheirParent(t *testing.T) {
	t.Parallel()
	image := func(id, parent string, size int64, diffs ...string) *docker.Image {
		img := &docker.Image{ID: id, Parent: parent, Tags: []string{id}, Size: size, Layers: docker.Stack(diffs)}
		for i := range img.Layers {
			img.Layers[i].Size = 10
		}
		return img
	}
	// The child only changes a setting, so it is no larger than its parent.
	items := stock.Images(&docker.Images{Sized: true, List: []*docker.Image{image("parent", "", 20, "a", "b"), image("child", "parent", 20, "a", "b"), image("other", "", 20, "a", "c")}}, nil)
	if r := stock.Remove(items[:2]); len(r.Items) != 2 || r.Items[0].Target.Name != "child" || r.Frees[0] != 0 || r.Total != 10 {
		t.Errorf("both: %+v", r)
	}
	if r := stock.Remove(items[:1]); len(r.Items) != 0 || len(r.Parents) != 1 {
		t.Errorf("the parent alone: %+v", r)
	}
	if n := stock.Stored(items); n != 30 || stock.Remove(items).Total != n {
		t.Errorf("stored %d, freed %d; want 30", n, stock.Remove(items).Total)
	}
}
