package registry

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"

	"github.com/regclient/regclient/types/manifest"

	"ringside/backends/fleet"
)

// Deleted describes a deleted tag.
type Deleted struct {
	Digest string // what the tag pointed to; the manifest remains until garbage collection
	How    string // human-readable description
}

// DeleteTag deletes one tag without affecting other tags of the same image. (Deleting by
// digest, which is all docker-registry 2.8 supports, would remove all of an image's tags and
// break the indexes that include it.) If expect is set and the tag points to a different
// digest, nothing is deleted.
func (r *Registry) DeleteTag(ctx context.Context, repository, tag, expect string) (Deleted, error) {
	op := "delete " + name(repository, tag)
	digest, err := r.Digest(ctx, repository, tag)
	if err != nil {
		return Deleted{}, err
	}
	out := Deleted{Digest: digest}
	if expect != "" && expect != digest && !r.IsPlaceholder(ctx, repository, tag, digest) {
		return out, r.fail(op, &call{}, &reason{Trouble: Mismatch, Why: "it now points to " + Short(digest) + " instead of " + Short(expect), Hint: "check it before deleting it"})
	}
	err = r.deleteReference(ctx, op, repository, tag)
	switch fleet.TroubleOf(err) {
	case "":
		out.How = "the tag"
	case Rejected, Missing, Unsupported: // the registry cannot delete by tag
		out.How = "the tag, via an empty image: this registry deletes only by digest"
		err = r.replaceAndDelete(ctx, op, repository, tag)
	}
	if err != nil {
		return Deleted{Digest: digest}, err
	}
	if now, err := r.Digest(ctx, repository, tag); !IsMissing(err) {
		if err == nil {
			err = r.fail(op, &call{}, &reason{Trouble: Rejected, Why: "the registry accepted the delete, but the tag still points to " + Short(now)})
		}
		return out, err
	}
	return out, nil
}

// deleteReference deletes a manifest by tag or digest (distribution specification,
// "Deleting tags", "Deleting manifests").
func (r *Registry) deleteReference(ctx context.Context, op, repository, reference string) error {
	return r.do(ctx, op, reading(nil), func(ctx context.Context, rc libraryClient) error {
		ref := r.ref(repository, "")
		ref.Digest = reference // the library puts this in the path verbatim
		return rc.ManifestDelete(ctx, ref)
	})
}

// replaceAndDelete points the tag at a placeholder image and deletes that image. This would
// destroy the tag if deletion were disabled, so it first checks that deletion works. It
// restores the tag on failure.
func (r *Registry) replaceAndDelete(ctx context.Context, op, repository, tag string) error {
	err := r.deleteReference(ctx, op, repository, madeUpDigest())
	if !IsMissing(err) {
		if fleet.TroubleOf(err) == Unsupported || err == nil {
			return r.fail(op, &call{}, &reason{Trouble: Unsupported, Why: "the registry does not allow deletes", Hint: "set storage.delete.enabled in its configuration"})
		}
		return err
	}
	original, err := r.manifestOf(ctx, repository, tag, reading(nil))
	if err != nil {
		return err
	}
	err = r.do(ctx, op, reading(nil), func(ctx context.Context, rc libraryClient) error {
		return rc.TagDelete(ctx, r.ref(repository, tag))
	})
	if err != nil {
		r.restore(ctx, repository, tag, original)
	}
	return err
}

// IsPlaceholder reports whether an image is the one that an interrupted delete left under a tag.
func (r *Registry) IsPlaceholder(ctx context.Context, repository, tag, digest string) bool {
	c, err := r.Config(ctx, repository, digest)
	return err == nil && c.Config.Labels["delete-tag"] == tag && len(c.History) == 1 && c.History[0].CreatedBy == "# regclient"
}

// restore points a tag back at its image, even if ctx is cancelled.
func (r *Registry) restore(ctx context.Context, repository, tag string, m manifest.Manifest) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lookLimit)
	defer cancel()
	_ = r.do(ctx, "restore "+name(repository, tag), reading(nil), func(ctx context.Context, rc libraryClient) error {
		return rc.ManifestPut(ctx, r.ref(repository, tag), m)
	}) // the caller reports the original error
}

func madeUpDigest() string {
	h := sha256.Sum256([]byte(rand.Text()))
	return "sha256:" + hex.EncodeToString(h[:])
}
