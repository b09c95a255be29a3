package docker

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/moby/moby/client"

	"ringside/backends/base/sanitize"
)

// Built is the repository of the images that are built for sandboxes. Its host keeps an
// engine from looking for them on Docker Hub.
const Built = "localhost/ringside-sandbox"

// Build is a command line for docker build, which runs in its context.
type Build struct {
	Context    string
	Flags      []string
	Env        []string  // secrets that the flags refer to
	Dockerfile string    // its text, if the flags name no file
	Siblings   []Sibling `json:",omitempty"`

	SecretFiles, EnvFiles []string `json:"-"` // those of its Compose project
}

// IsFromURL reports whether the context is not a directory of this machine.
func (b Build) IsFromURL() bool { return !filepath.IsAbs(b.Context) }

// Sibling is another part of a Compose file, whose image a build reads.
type Sibling struct {
	Name    string // by which the Dockerfile refers to it
	Service string
	Image   string // the name that Compose gives it
	Build   Build
}

// NoteBuild reports that another program has built an image on the engine.
func (e *Engine) NoteBuild() { e.stock.changed() }

// HasBuildArgument reports whether an image's history is known to have an argument.
func (e *Engine) HasBuildArgument(ctx context.Context, image, name string) bool {
	cl, err := e.open()
	if _, invalid := imageName(image); err != nil || invalid != nil {
		return false
	}

	history, _ := cl.ImageHistory(ctx, image)
	for _, layer := range history.Items {
		if strings.Contains(layer.CreatedBy, " "+name+"=") || strings.HasSuffix(layer.CreatedBy, "ARG "+name) {
			return true
		}
	}
	return false
}

// Untag removes a name of an image, and the image if that was its last name. The engine
// refuses if a container uses the image.
func (e *Engine) Untag(ctx context.Context, tag string) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	if _, err = imageName(tag); err == nil {
		defer e.stock.changed()
		_, err = cl.ImageRemove(ctx, tag, client.ImageRemoveOptions{PruneChildren: true})
	}
	return e.fail("remove image "+sanitize.Line(tag), err)
}
