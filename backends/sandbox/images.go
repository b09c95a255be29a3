package sandbox

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// image is the image of one container.
type image struct {
	name    string
	volumes []string
}

// supplier gets the images of one sandbox, each once.
type supplier struct {
	engine
	sandbox  *Sandbox
	members  []compose.Member
	builder  *build.Builder
	revision *Revision // nil for a new sandbox
	images   sync.Map  // by compose.Supply, a func() (image, error)
}

// supply pulls and builds the images of all members concurrently. A build waits for the images that it reads.
func (e engine) supply(ctx context.Context, r Recipe, s *Sandbox) ([]image, error) {
	x := &supplier{engine: e, sandbox: s, members: r.Members(), builder: r.Builder, revision: r.Revision}
	r.definitions() // before the builds, so that the next up notices a change during them
	x.builder.SupplySibling = x.supplySibling

	images, errs := make([]image, len(x.members)), make([]error, len(x.members))
	safe.Each("get an image", x.members, safe.AllAtOnce, func(i int, m compose.Member) { images[i], errs[i] = x.fetchOnce(ctx, x.supplyOf(m)) })
	return images, cmp.Or(errs...) // the others are often the same
}

// supplyOf pulls nothing for a container that an update leaves on its image.
func (x *supplier) supplyOf(m compose.Member) compose.Supply {
	if x.revision != nil && !x.revision.fetchesFor(m.Name) {
		m.Supply.MaxAge = math.MaxInt64
	}
	return m.Supply
}

// keepsBuild reports whether the image that an earlier run has built for a service stays: a container has
// it, and no update asks for a new one.
func (x *supplier) keepsBuild(service string) (isUsed bool) {
	for _, m := range x.members {
		if m.Supply.Service != service {
			continue
		}
		if x.revision != nil && x.revision.fetchesFor(m.Name) {
			return false
		}
		isUsed = isUsed || slices.Contains(x.sandbox.List(), Container+":"+m.Name)
	}
	return isUsed
}

func (x *supplier) supplySibling(ctx context.Context, s docker.Sibling) (string, error) {
	from := compose.Supply{Service: s.Service, Build: &s.Build}
	if i := slices.IndexFunc(x.members, func(m compose.Member) bool { return m.Service == s.Service }); i >= 0 {
		from = x.supplyOf(x.members[i])
	}
	img, err := x.fetchOnce(ctx, from)
	return img.name, err
}

func (x *supplier) fetchOnce(ctx context.Context, from compose.Supply) (image, error) {
	key := compose.Supply{Service: from.Service}
	if from.Build == nil {
		key = from
		key.Service = ""
	}
	once, _ := x.images.LoadOrStore(key, sync.OnceValues(func() (image, error) { return x.fetch(ctx, from) }))
	return once.(func() (image, error))()
}

func (x *supplier) fetch(ctx context.Context, from compose.Supply) (image, error) {
	if from.Image != "" {
		img, err := x.pulled(ctx, from)
		if err == nil || from.Build == nil {
			return img, err
		}
		x.builder.Progress.Log("%v", err)
	}
	return x.buildImage(ctx, from)
}

// pulled returns an image, which it first pulls if the pull policy says so.
func (x *supplier) pulled(ctx context.Context, from compose.Supply) (image, error) {
	img, err := x.ImageOf(ctx, from.Image)
	switch {
	case from.NoPull && docker.IsNotFound(err):
		return image{}, fmt.Errorf("%w; the pull_policy of %s forbids a pull, so load or build it there first", err, from.Service)
	case err != nil && !docker.IsNotFound(err):
		return image{}, err
	}

	hasCopy := err == nil && img.For(from.Platform)
	isFresh := from.MaxAge > 0 && time.Since(img.Tagged) <= from.MaxAge
	if from.NoPull || (hasCopy && isFresh) {
		return image{from.Image, img.Volumes}, nil
	}

	if hasCopy {
		x.builder.Progress.Detail("pulling %s", from.Image)
		release, _ := x.KeepImage(ctx, from.Image) // only a later update of a container needs that
		defer release()
	} else {
		x.builder.Progress.Log("pulling %s", from.Image)
	}
	_, err = x.PullWithinRoom(ctx, from.Image, from.Platform, nil)
	switch {
	case err == nil:
		img, err = x.ImageOf(ctx, from.Image)
	case hasCopy && from.MayStay && ctx.Err() == nil && !docker.IsDiskFull(err):
		if len(img.Digests) > 0 {
			x.builder.Remark("Not pulled, so the engine's own copy is used: " + from.Image + " (" + fleet.Reason(err) + ").")
		}
		err = nil
	}
	return image{from.Image, img.Volumes}, err
}

// buildImage builds an image for this sandbox alone.
func (x *supplier) buildImage(ctx context.Context, from compose.Supply) (image, error) {
	service := from.Service
	if len(service) > 60 { // a tag has at most 128 characters
		service = fmt.Sprintf("%.8x", sha256.Sum256([]byte(service)))
	}
	tag := docker.Built + ":" + x.sandbox.Name + "_" + x.sandbox.ID + "_" + service

	earlier, err := x.ImageOf(ctx, tag)
	if err == nil && x.keepsBuild(from.Service) {
		return image{tag, earlier.Volumes}, nil
	}

	if err := x.builder.Build(ctx, from.Service, *from.Build, tag); err != nil {
		return image{}, err
	}
	if replaced, err := x.ImageOf(ctx, earlier.ID); err == nil && len(replaced.Tags) == 0 {
		_ = x.Untag(ctx, replaced.ID) // the engine refuses if something still needs it
	}

	img, err := x.ImageOf(ctx, tag)
	return image{tag, img.Volumes}, err
}

// labelsOf returns the labels that a built image's tag stands for. Real labels would add layers,
// and an image that is built on this one would inherit them.
func labelsOf(tag string) map[string]string {
	f := append(strings.SplitN(strings.TrimPrefix(tag, docker.Built+":"), "_", 3), "")
	return map[string]string{Label: f[0], labelID: f[1], labelPart: tag}
}
