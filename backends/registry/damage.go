package registry

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"

	"github.com/regclient/regclient/types/descriptor"
	"github.com/regclient/regclient/types/manifest"

	"ringside/backends/base/safe"
)

// FindDamaged returns those of the picked tags that are equal on both sides, but have lost a manifest or a
// layer at the target. Distribution's "garbage-collect --delete-untagged" does that to multi-platform images.
// A part that the source lacks too does not count.
func (s *Sync) FindDamaged(ctx context.Context, r *Repository, picked map[string]bool) (damaged []Tag, err error) {
	check := &partsCheck{Sync: s, repository: r}
	errs := make([]error, len(r.Tags))
	safe.Each("check an image's parts", r.Tags, manifestsAtOnce, func(i int, t Tag) {
		if t.State == Equal && picked[t.Name] && !isList(t.Name) {
			errs[i] = check.checkManifest(ctx, t.Target, 0)
		}
	})

	for i, t := range r.Tags {
		if errors.Is(errs[i], errLostPart) {
			damaged = append(damaged, t)
		} else {
			err = cmp.Or(err, errs[i])
		}
	}
	return damaged, err
}

var errLostPart = errors.New("the target is missing a blob or manifest")

// partsCheck does not ask again about a part that it has found whole.
type partsCheck struct {
	*Sync
	repository *Repository
	whole      sync.Map // by digest
}

func (c *partsCheck) checkManifest(ctx context.Context, digest string, depth int) error {
	if _, isWhole := c.whole.Load(digest); isWhole || depth > maxDepth { // no copy goes deeper
		return nil
	}
	m, err := c.to.manifestOf(ctx, c.repository.Target, digest, &call{})
	if IsMissing(err) {
		_, err = c.from.digest(ctx, c.repository.Name, digest, &call{})
		return unlessMissing(cmp.Or(err, errLostPart))
	} else if err != nil {
		return err
	}

	parts := blobsOf(m)
	if index, ok := m.(manifest.Indexer); ok {
		if parts, err = index.GetManifestList(); err != nil {
			return err
		}
	}

	for _, part := range parts {
		switch {
		case !isWanted(c.spec.Platforms, part.Platform), len(part.URLs) > 0, part.Digest.Validate() != nil:
		case isManifest(part.MediaType):
			err = c.checkManifest(ctx, string(part.Digest), depth+1)
		default:
			err = c.checkBlob(ctx, part)
		}
		if err != nil {
			return err
		}
	}
	c.whole.Store(digest, true)
	return nil
}

func (c *partsCheck) checkBlob(ctx context.Context, b descriptor.Descriptor) error {
	if _, isWhole := c.whole.Load(string(b.Digest)); isWhole {
		return nil
	}

	isServed, err := c.to.servesBlob(ctx, c.repository.Target, b, &call{})
	if err != nil {
		return err
	}
	if isServed {
		c.whole.Store(string(b.Digest), true)
		return nil
	}

	isAtSource, err := c.from.servesBlob(ctx, c.repository.Name, b, &call{})
	if isAtSource {
		return errLostPart
	}
	return err
}

// servesBlob reads a blob's last byte, or its first if the registry ignores ranges. Only content proves presence:
// with a cache of descriptors, Distribution confirms a lost blob to HEAD and mounts, and answers GET with headers alone.
func (r *Registry) servesBlob(ctx context.Context, repository string, b descriptor.Descriptor, c *call) (isServed bool, err error) {
	b.Data = nil // or the library would not ask
	c.sample = true

	err = r.do(ctx, "check a blob in "+repository, c, func(ctx context.Context, rc libraryClient) error {
		ctx, cancel := context.WithTimeout(ctx, c.patience+stallLimit)
		defer cancel()

		c.from = max(0, b.Size-1)
		blob, err := rc.BlobGet(ctx, r.ref(repository, ""), b)
		if err != nil {
			return err
		}
		defer blob.Close()

		_, err = io.CopyN(io.Discard, blob.Response().Body, 1)
		isServed = err == nil || (err == io.EOF && b.Size == 0)
		if err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		}
		return err
	})
	return isServed, unlessMissing(err)
}
