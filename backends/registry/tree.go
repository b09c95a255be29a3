package registry

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/regclient/regclient/types/descriptor"
	"github.com/regclient/regclient/types/manifest"
	"github.com/regclient/regclient/types/mediatype"
	"github.com/regclient/regclient/types/platform"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Limits on one image, which is untrusted input.
const (
	maxDepth     = 4    // nested indexes
	maxManifests = 2000 // per image, including referrers
)

// node is one of an image's manifests and its dependencies.
type node struct {
	digest   string
	size     int64
	manifest manifest.Manifest
	children []*node
	blobs    []descriptor.Descriptor
	there    bool // the target has it, and therefore its dependencies
	odd      *particular
	subject  string // its subject, if its referrers list is also being copied

	ready chan struct{} // closed once it has been read
	err   error
}

// blobsOf returns the blobs that a manifest references. Those with URLs may be stored
// elsewhere (image specification, non-distributable layers).
func blobsOf(m manifest.Manifest) []descriptor.Descriptor {
	image, ok := m.(manifest.Imager)
	if !ok {
		return nil
	}
	var out []descriptor.Descriptor
	if c, err := image.GetConfig(); err == nil {
		out = append(out, c)
	}
	layers, _ := image.GetLayers()
	return append(out, layers...)
}

// emptyBlob is the digest of empty content.
const emptyBlob = "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

// known fills in gaps in blob descriptors. It drops blobs that have URLs and are missing
// from the source, and looks up the sizes that the oldest manifest formats omit.
func (w *walk) known(ctx context.Context, blobs []descriptor.Descriptor) (out []descriptor.Descriptor, err error) {
	for _, b := range blobs {
		if len(b.URLs) > 0 || b.Size == 0 && b.Digest != emptyBlob {
			elsewhere := len(b.URLs) > 0
			b.URLs = nil // otherwise the library would follow them
			size, err := w.from.blobSize(ctx, w.Repository, b, w.patient(&w.source))
			if elsewhere && IsMissing(err) {
				continue
			}
			if err != nil {
				return nil, err
			}
			b.Size = size
		}
		out = append(out, b)
	}
	return out, nil
}

// blobSize returns the size of a blob.
func (r *Registry) blobSize(ctx context.Context, repository string, b descriptor.Descriptor, c *call) (size int64, err error) {
	err = r.do(ctx, "check for a blob in "+repository, c, func(ctx context.Context, rc libraryClient) error {
		rd, err := rc.BlobHead(ctx, r.ref(repository, ""), b)
		if err == nil {
			size = rd.GetDescriptor().Size
			rd.Close()
		}
		return err
	})
	return size, err
}

// walk reads an image's manifests from the source.
type walk struct {
	*run
	mu    sync.Mutex
	nodes map[string]*node
	given map[string]manifest.Manifest // manifests already fetched by tag
}

// asSeen fetches the image by tag, which also detects whether the tag has moved since its
// digest was read.
func (w *walk) asSeen(ctx context.Context) error {
	m, err := w.from.manifestOf(ctx, w.Repository, w.Tag, w.patient(&w.source))
	if unlessMissing(err) != nil {
		return err
	}
	if w.result.SourceMoved = err != nil || string(m.GetDescriptor().Digest) != w.Digest; !w.result.SourceMoved {
		w.given[w.Digest] = m
	}
	return nil
}

// tagged reads a source tag that is missing from the target.
func (w *walk) tagged(ctx context.Context, tag string) (*node, error) {
	m, err := w.from.manifestOf(ctx, w.Repository, tag, w.patient(&w.source))
	if err != nil {
		return nil, err
	}
	digest := string(m.GetDescriptor().Digest)
	w.mu.Lock()
	w.given[digest] = m
	w.mu.Unlock()
	return w.node(ctx, digest, 1, true)
}

// node reads a manifest and everything it references. If top is set, the target is known
// not to have the manifest.
func (w *walk) node(ctx context.Context, digest string, depth int, top bool) (*node, error) {
	w.mu.Lock()
	n := w.nodes[digest]
	if n != nil { // digests cannot form a cycle, so this cannot deadlock
		w.mu.Unlock()
		select {
		case <-n.ready:
			return n, n.err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	n = &node{digest: digest, ready: make(chan struct{})}
	w.nodes[digest] = n
	many := len(w.nodes) > maxManifests
	w.mu.Unlock()
	defer close(n.ready)
	n.err = w.read(ctx, n, depth, top, many)
	return n, n.err
}

// read fills in a node.
func (w *walk) read(ctx context.Context, n *node, depth int, top, many bool) error {
	digest := n.digest
	if many || depth > maxDepth {
		return w.from.fail("read "+name(w.Repository, digest), &call{},
			&reason{Trouble: Rejected, Why: fmt.Sprintf("the image has more than %d manifests, or more than %d levels of nesting", maxManifests, maxDepth)})
	}
	if !top && w.copier.brought(w.TargetRepository, digest) {
		n.there = true
		return nil
	}
	w.mu.Lock()
	n.manifest = w.given[digest]
	w.mu.Unlock()
	var readErr, headErr error
	both(func() {
		if n.manifest == nil {
			n.manifest, readErr = w.from.manifestOf(ctx, w.Repository, digest, w.patient(&w.source))
		}
	},
		func() {
			if !top {
				n.there, headErr = w.targetHas(ctx, digest)
			}
		})
	if err := firstOf(readErr, headErr); err != nil {
		return err
	}
	if got := string(n.manifest.GetDescriptor().Digest); got != digest {
		return w.from.fail("read "+name(w.Repository, digest), &call{}, &reason{Trouble: Mismatch, Why: "got a different manifest: " + Short(got)})
	}
	n.size = n.manifest.GetDescriptor().Size
	var err error
	all := blobsOf(n.manifest)
	if slices.ContainsFunc(all, func(b descriptor.Descriptor) bool { return len(b.URLs) > 0 }) {
		n.odd = linked
	}
	if t := n.manifest.GetDescriptor().MediaType; t == mediatype.Docker1Manifest || t == mediatype.Docker1ManifestSigned {
		n.odd = old
	}
	if n.blobs, err = w.known(ctx, all); err != nil {
		return err
	}
	if index, ok := n.manifest.(manifest.Indexer); ok {
		if err := w.children(ctx, n, index, depth); err != nil {
			return err
		}
	}
	return w.checkSizes(n)
}

// children reads the entries of an index.
func (w *walk) children(ctx context.Context, n *node, index manifest.Indexer, depth int) error {
	entries, err := index.GetManifestList()
	if err != nil {
		return w.from.fail("read "+name(w.Repository, n.digest), &call{}, err)
	}
	var manifests []descriptor.Descriptor
	for _, e := range entries {
		switch {
		case !isWanted(w.copier.options.Platforms, e.Platform):
			n.odd = partial
		case isManifest(e.MediaType):
			manifests = append(manifests, e)
		default: // build caches list their layers in an index
			n.blobs = append(n.blobs, e)
		}
	}
	n.children = make([]*node, len(manifests))
	errs := make([]error, len(manifests))
	safe.Each("registry", manifests, manifestsAtOnce, func(i int, child descriptor.Descriptor) {
		n.children[i], errs[i] = w.node(ctx, string(child.Digest), depth+1, false)
	})
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	if n.odd == partial && !n.there && w.to.whole.Load() {
		return w.refuses(name(w.TargetRepository, w.TargetTag), partial, nil)
	}
	return nil
}

// particular describes a manifest feature that a registry may reject.
type particular struct{ why, hint string }

var (
	partial = &particular{"it only accepts images with all their platforms",
		`remove "platforms:" from the sync, or set validation.manifests.indexes.platforms on the registry (Distribution 3)`}
	linked = &particular{"it does not accept images whose layers have URLs", "set validation.manifests.urls.allow on the registry (Distribution)"}
	old    = &particular{"it does not accept the image format used before Docker 1.10", "push the image again with a newer Docker"}
)

// refuses returns the error to report when a registry rejects a manifest that has feature
// p.
func (r *run) refuses(what string, p *particular, err error) error {
	if p == partial {
		r.to.whole.Store(true) // make later copies fail fast
	}
	return &fleet.Error{Where: "registry " + r.to.spec.Name, Op: "write " + what, Trouble: Rejected, Why: p.why, Hint: p.hint, Err: err}
}

const manifestsAtOnce = 8

// isWanted reports whether a platform should be copied.
func isWanted(platforms []string, p *platform.Platform) bool {
	if len(platforms) == 0 || p == nil {
		return true
	}
	for _, want := range platforms {
		if q, err := platform.Parse(want); err == nil && platform.Match(*p, q) {
			return true
		}
	}
	return false
}

func (w *walk) checkSizes(n *node) error {
	for _, b := range n.blobs {
		if b.Size < 0 || b.Digest.Validate() != nil {
			return w.from.fail("read "+name(w.Repository, n.digest), &call{}, &reason{Trouble: Rejected, Why: "it references a blob with an invalid digest or size"})
		}
	}
	return nil
}

// targetHas reports whether the target has a manifest.
func (r *run) targetHas(ctx context.Context, digest string) (bool, error) {
	if r.Repair || r.copier.fresh[r.TargetRepository] {
		return false, nil
	}
	_, err := r.to.digest(ctx, r.TargetRepository, digest, r.patient(&r.target))
	if IsMissing(err) {
		return false, nil
	}
	return err == nil, err
}
