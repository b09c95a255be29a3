package docker

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/distribution/reference"
	"github.com/moby/moby/client"

	"ringside/backends/base/sanitize"
)

// Pull tells the engine to pull an image, and returns the repository digest.
func (e *Engine) Pull(ctx context.Context, ref string, progress func(PullProgress)) (digest string, err error) {
	return e.PullFor(ctx, ref, "", progress)
}

// PullFor is like Pull, for a platform that need not be the engine's own.
func (e *Engine) PullFor(ctx context.Context, ref, platform string, progress func(PullProgress)) (digest string, err error) {
	err = e.callRegistry(ctx, "pull", ref, func(cl client.APIClient, auth string) error {
		o := client.ImagePullOptions{RegistryAuth: auth}
		if p := parsePlatform(platform); p != nil {
			o.Platforms = append(o.Platforms, *p)
		}
		stream, err := cl.ImagePull(ctx, ref, o)
		if err != nil {
			return err
		}
		defer stream.Close()
		for m, err := range stream.JSONMessages(ctx) {
			switch {
			case err != nil:
				return err
			case m.Error != nil:
				return m.Error
			}
			if d, ok := strings.CutPrefix(m.Status, "Digest: "); ok {
				digest = sanitize.Line(d)
			}
			p := PullProgress{Layer: sanitize.Line(m.ID), Status: sanitize.Line(m.Status)}
			if m.Progress != nil {
				p.Current, p.Total = m.Progress.Current, m.Progress.Total
			}
			if progress != nil {
				progress(p)
			}
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	if digest == "" {
		_, digests, err := e.Image(ctx, ref)
		if err != nil {
			return "", err
		}
		named, _ := reference.ParseNormalizedNamed(ref) // callRegistry has checked it
		digest = digestOf(named.Name(), digests)
	}
	return digest, nil
}

// imageName validates a name, tag, digest or ID before it is used in a URL path.
func imageName(ref string) (string, error) {
	if _, err := reference.ParseAnyReference(ref); err != nil {
		return "", badImage(ref)
	}
	return ref, nil
}

func badImage(ref string) error {
	return &reason{why: "\"" + sanitize.Line(ref) + "\" is not a valid image name", hint: "registry/repository:tag"}
}

// Summed returns a callback for Pull or Push that reports the bytes transferred over all
// layers.
func Summed(report func(done, total int64, unit string)) func(PullProgress) {
	by := map[string]PullProgress{}
	return func(p PullProgress) {
		if p.Layer == "" || p.Total == 0 {
			return
		}
		by[p.Layer] = p
		var done, total int64
		for _, l := range by {
			done, total = done+l.Current, total+l.Total
		}
		report(done, total, "bytes")
	}
}

// KeptImages is the repository in which KeepImage tags images.
const KeptImages = "ringside-kept"

// KeepImage makes the image that ref names outlive a pull, if a container uses it. The containerd image
// store may drop an image with its last tag, and with it what that container has inherited. The
// function that it returns takes the extra tag away again, if ref has not moved.
func (e *Engine) KeepImage(ctx context.Context, ref string) (release func(), err error) {
	release = func() {}
	id, digests, err := e.Image(ctx, ref)
	if IsNotFound(err) {
		return release, nil
	}
	if err != nil || digestOf("", digests) != id {
		return release, err
	}

	all, err := e.Brief(ctx)
	if !slices.ContainsFunc(all, func(c *Container) bool { return c.ImageID == id }) {
		return release, err
	}

	kept := fmt.Sprintf("%s:%.12s", KeptImages, strings.TrimPrefix(id, "sha256:"))
	return func() {
		if now, _, _ := e.Image(ctx, ref); now == id {
			_ = e.Untag(ctx, kept) // it does no harm
		}
	}, e.TagAs(ctx, id, kept)
}
