package lab

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	apiimage "github.com/moby/moby/api/types/image"
)

// imageLayer is one layer of an image.
type imageLayer struct {
	diff string
	size int64
}

// ImageSpec describes an image that is built on another.
type ImageSpec struct {
	Volume   string // a path that it declares as a volume
	Ref      string
	Base     string // added to the engine if it is missing; "" for none
	Size     int64  // bytes added on top of the base; 0 for the default
	Age      time.Duration
	Dangling bool // its tag has moved to a newer image
	Unpushed bool // it was built on the engine, and has no digest
}

// AddImage adds an image to the engine or, if it already exists, changes its layers.
func (e *Engine) AddImage(spec ImageSpec) {
	e.mu.Lock()
	defer e.mu.Unlock()
	img := e.images.add(spec.Ref)
	if spec.Unpushed {
		img.digest = ""
	}

	own := img.stack()[len(img.stack())-1]
	if spec.Size > 0 {
		own.size = spec.Size
	}
	img.layers, img.size = []imageLayer{own}, own.size
	if spec.Base != "" {
		base := e.images.add(spec.Base)
		img.layers, img.size = append(slices.Clone(base.stack()), own), base.size+own.size
	}
	if spec.Volume != "" {
		img.volumes = map[string]struct{}{spec.Volume: {}}
	}
	if spec.Age > 0 {
		img.made = e.now().Add(-spec.Age)
	}
	if spec.Dangling {
		delete(e.images.tags, spec.Ref)
	}
}

// stack returns the image's layers, lowest first. By default it has one.
func (img *image) stack() []imageLayer {
	if img.layers != nil {
		return img.layers
	}
	return []imageLayer{{digestOf("layer", img.id), img.size}}
}

func (img *image) diffs() (out []string) {
	for _, l := range img.stack() {
		out = append(out, l.diff)
	}
	return out
}

// imageHistory lists an image's build steps, newest first.
func (e *Engine) imageHistory(a *answer, ref string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	img := e.images.find(ref)
	if img == nil {
		a.fail(http.StatusNotFound, "No such image: "+ref)
		return
	}
	out := []apiimage.HistoryResponseItem{{ID: img.id, Created: img.made.Unix(), CreatedBy: `CMD ["run"]`, Tags: e.images.tagsOf(img)}}
	for i, l := range slices.Backward(img.stack()) {
		out = append(out, apiimage.HistoryResponseItem{ID: "<missing>", Created: img.made.Unix(), CreatedBy: fmt.Sprintf("COPY part%d / # buildkit", i), Size: l.size})
	}
	a.json(http.StatusOK, out)
}
