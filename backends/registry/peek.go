package registry

import (
	"context"
	"time"

	"github.com/regclient/regclient/types/manifest"
	v1 "github.com/regclient/regclient/types/oci/v1"
	"github.com/regclient/regclient/types/platform"
)

// peekPatience is short: a check for updates can be repeated later, and must leave the rate limit to pulls.
const peekPatience = 2 * time.Second

// Peek is like Digest, but gives up soon if the registry asks it to wait.
func (r *Registry) Peek(ctx context.Context, repository, reference string) (string, error) {
	return r.digest(ctx, repository, reference, &call{patience: peekPatience})
}

// ConfigFor is like Config, for one platform such as "linux/arm64".
func (r *Registry) ConfigFor(ctx context.Context, repository, digest, wanted string) (v1.Image, error) {
	c := &call{patience: peekPatience}
	m, err := r.manifestOf(ctx, repository, digest, c)
	if err != nil {
		return v1.Image{}, err
	}

	if m.IsList() {
		p, _ := platform.Parse(wanted) // an invalid one matches nothing
		child, err := manifest.GetPlatformDesc(m, &p)
		if err != nil {
			return v1.Image{}, r.fail("read "+name(repository, digest), c, &reason{Trouble: Missing, Why: "it has no image for " + wanted})
		}
		if m, err = r.manifestOf(ctx, repository, string(child.Digest), c); err != nil {
			return v1.Image{}, err
		}
	}
	return r.config(ctx, repository, m)
}
