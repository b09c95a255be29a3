package docker

import (
	"crypto/sha256"
	"slices"

	"github.com/moby/moby/api/types/image"

	"ringside/backends/base/lazyregexp"
)

// Layer is one layer of an image.
type Layer struct {
	Diff  string // digest of its content, as in RootFS.Layers
	Chain Chain
	Size  int64 // bytes; 0 unless the images were read with sizes
}

// Chain identifies a layer together with all layers below it. An engine stores each chain
// once, and an image is built on another if it contains the chain of that image's top layer.
type Chain [16]byte

// Stack returns the layers with the given content digests, lowest first.
func Stack(diffs []string) []Layer {
	out := make([]Layer, len(diffs))
	var below Chain
	for i, d := range diffs {
		sum := sha256.Sum256(append(below[:], d...))
		below = Chain(sum[:16])
		out[i] = Layer{Diff: d, Chain: below}
	}
	return out
}

// StartsWith reports whether the image's lowest layers are those in base.
func (i *Image) StartsWith(base []Layer) bool {
	n := len(base)
	return n > 0 && n <= len(i.Layers) && i.Layers[n-1].Chain == base[n-1].Chain
}

// emptyLayer is the digest of an empty tar archive.
const emptyLayer = "sha256:5f70bf18a086007016e948b04aed3b82103a36bea41755b6cddfaf10ace3c6ef"

// setting matches the build instructions that never add a layer.
var setting = lazyregexp.New(`^(.*#\(nop\))?\s*(ARG|CMD|ENTRYPOINT|ENV|EXPOSE|HEALTHCHECK|LABEL|MAINTAINER|ONBUILD|SHELL|STOPSIGNAL|USER|VOLUME)\b`)

// weigh fills in layer sizes from an image's history, which is sorted newest first. The
// history does not say which entries are layers. Entries with a size are layers; the
// remaining layers are matched to the earliest entries that could have added a layer. rough
// reports whether the history leaves more than 2% of the total unexplained. The containerd image
// store also counts each layer's archive, so such a rest is spread over the layers by their sizes.
func weigh(layers []Layer, history []image.HistoryResponseItem, total int64) (rough bool) {
	spare := len(layers)
	for _, h := range history {
		if h.Size > 0 {
			spare--
		}
	}
	at, left := 0, total
	for _, h := range slices.Backward(history) {
		for h.Size > 0 && spare > 0 && at < len(layers) && layers[at].Diff == emptyLayer {
			at, spare = at+1, spare-1
		}
		switch {
		case at == len(layers):
		case h.Size > 0:
			layers[at].Size = min(h.Size, left)
			at, left = at+1, left-layers[at].Size
		case spare > 0 && !setting.MatchString(h.CreatedBy):
			at, spare = at+1, spare-1
		}
	}
	if rough = left > total/50; rough && left < total {
		share := float64(left) / float64(total-left)
		for i := range layers {
			more := int64(float64(layers[i].Size) * share)
			layers[i].Size, left = layers[i].Size+more, left-more
		}
	}
	if len(layers) > 0 {
		layers[len(layers)-1].Size += left
	}
	return rough
}

// Frees returns the number of bytes that removing each image would free, if the images are
// removed in the given order. A layer is counted once, when the last image that uses it is
// removed.
func (f *Images) Frees(removed []*Image) []int64 {
	users := map[Chain]int{}
	for _, img := range f.List {
		for _, l := range img.Layers {
			users[l.Chain]++
		}
	}
	out := make([]int64, len(removed))
	for i, img := range removed {
		for _, l := range img.Layers {
			if users[l.Chain]--; users[l.Chain] == 0 {
				out[i] += l.Size
			}
		}
	}
	return out
}
