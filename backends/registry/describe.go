package registry

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/regclient/regclient/types/descriptor"
	"github.com/regclient/regclient/types/manifest"
	v1 "github.com/regclient/regclient/types/oci/v1"

	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
)

// Digests resolves tags concurrently, with one HEAD request each. Tags that no longer exist
// are omitted.
func (r *Registry) Digests(ctx context.Context, repository string, tags []string) (map[string]string, error) {
	out := make(map[string]string, len(tags))
	var mu sync.Mutex
	var failed error
	safe.Each("registry", tags, max(1, r.spec.Concurrency), func(_ int, tag string) {
		ctx, cancel := context.WithTimeout(ctx, lookLimit)
		defer cancel()
		d, err := r.Digest(ctx, repository, tag)
		mu.Lock()
		defer mu.Unlock()
		switch {
		case err == nil:
			out[tag] = d
		case !IsMissing(err):
			failed = err
		}
	})
	return out, failed
}

// Described holds the details of a tag in a registry.
type Described struct {
	Digest    string    `json:"digest"`
	MediaType string    `json:"media_type"`
	Size      int64     `json:"size"` // total bytes of blobs and manifests on all platforms; shared blobs count once
	Platforms []string  `json:"platforms,omitempty"`
	Read      time.Time `json:"read"`
}

// Describe returns the platforms and size of a tag or digest.
func (r *Registry) Describe(ctx context.Context, repository, reference string) (Described, error) {
	m, err := r.manifestOf(ctx, repository, reference, reading(nil))
	if err != nil {
		return Described{}, err
	}
	d := m.GetDescriptor()
	out := Described{Digest: string(d.Digest), MediaType: d.MediaType, Size: d.Size, Read: time.Now()}
	images := []manifest.Manifest{m}
	if index, ok := m.(manifest.Indexer); ok {
		images = nil
		children, _ := index.GetManifestList()
		for _, c := range children[:min(len(children), maxManifests)] {
			if c.Platform != nil && c.Platform.OS != "unknown" {
				out.Platforms = append(out.Platforms, sanitize.Line(c.Platform.String()))
			}
			if !isManifest(c.MediaType) {
				continue
			}
			child, err := r.manifestOf(ctx, repository, string(c.Digest), reading(nil))
			if err != nil {
				return out, err
			}
			out.Size += child.GetDescriptor().Size
			images = append(images, child)
		}
	}
	if len(images) == 1 && len(out.Platforms) == 0 {
		out.Platforms = r.platformOf(ctx, repository, m)
	}
	seen := map[string]bool{}
	for _, image := range images {
		for _, b := range blobsOf(image) {
			if len(b.URLs) == 0 && !seen[string(b.Digest)] {
				seen[string(b.Digest)] = true
				out.Size += b.Size
			}
		}
	}
	return out, nil
}

// maxConfig is the maximum size of an image configuration.
const maxConfig = 4 << 20

// platformOf returns the platform in a single image's configuration, or nil if there is
// none.
func (r *Registry) platformOf(ctx context.Context, repository string, m manifest.Manifest) []string {
	c, err := r.config(ctx, repository, m)
	if err != nil || c.OS == "" { // an unreadable configuration means an unknown platform
		return nil
	}
	return []string{sanitize.Line(c.Platform.String())}
}

// Config returns an image's configuration without pulling it. For a multi-platform image, it
// uses the first platform. The result is not sanitised.
func (r *Registry) Config(ctx context.Context, repository, reference string) (v1.Image, error) {
	m, err := r.manifestOf(ctx, repository, reference, reading(nil))
	if err != nil {
		return v1.Image{}, err
	}
	if index, ok := m.(manifest.Indexer); ok {
		children, _ := index.GetManifestList()
		i := slices.IndexFunc(children, func(c descriptor.Descriptor) bool {
			return isManifest(c.MediaType) && (c.Platform == nil || c.Platform.OS != "unknown")
		})
		if i < 0 {
			return v1.Image{}, nil
		}
		if m, err = r.manifestOf(ctx, repository, string(children[i].Digest), reading(nil)); err != nil {
			return v1.Image{}, err
		}
	}
	return r.config(ctx, repository, m)
}

// Labels returns the labels in an image's Config.
func (r *Registry) Labels(ctx context.Context, repository, reference string) (map[string]string, error) {
	c, err := r.Config(ctx, repository, reference)
	if err != nil {
		return nil, err
	}
	out := map[string]string{}
	for k, v := range c.Config.Labels {
		out[sanitize.Line(k)] = sanitize.Line(v)
	}
	return out, nil
}

// config reads a single image's configuration. The result is empty if m is not an image.
func (r *Registry) config(ctx context.Context, repository string, m manifest.Manifest) (out v1.Image, err error) {
	image, ok := m.(manifest.Imager)
	if !ok {
		return out, nil
	}
	d, err := image.GetConfig()
	if err != nil || d.Size > maxConfig {
		return out, err
	}
	err = r.do(ctx, "read the configuration of "+repository, reading(nil), func(ctx context.Context, rc libraryClient) error {
		c, err := rc.BlobGetOCIConfig(ctx, r.ref(repository, ""), d)
		if err == nil {
			out = c.GetConfig()
		}
		return err
	})
	return out, err
}
