package trace_test

import (
	"testing"
	"time"

	"ringside/actions/planning/impact/trace"
	"ringside/backends/docker"
)

func TestImageIsNotBuiltOnItself(t *testing.T) {
	t.Parallel()
	image := func(id, tag string, created int64) *docker.Image {
		return &docker.Image{ID: id, Tags: []string{tag}, Created: time.Unix(created, 0), Layers: docker.Stack([]string{"a"})}
	}
	first, again, child := image("1", "app:1", 1), image("2", "app:1", 2), image("3", "app:debug", 3)
	w := &trace.World{Engines: []*docker.Images{{List: []*docker.Image{first}}, {List: []*docker.Image{again, child}}}}
	if w.Base(again) != "" || w.Base(child) != "app:1" {
		t.Errorf("the bases are %q and %q", w.Base(again), w.Base(child))
	}
}
