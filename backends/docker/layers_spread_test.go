package docker

import (
	"testing"

	"github.com/moby/moby/api/types/image"
)

// With the containerd image store, an image's size includes the archives of the layers that it shares.
func TestArchivesBelongToTheirLayers(t *testing.T) {
	layers := Stack([]string{"base", "own"})
	if rough := weigh(layers, []image.HistoryResponseItem{{Size: 100}, {Size: 900}}, 1500); !rough || layers[0].Size != 1350 || layers[1].Size != 150 {
		t.Errorf("got %+v, rough: %v", layers, rough)
	}
}
