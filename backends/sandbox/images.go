package sandbox

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
)

// image is the image of one container.
type image struct {
	name    string
	volumes []string
}

// supplier gets the images of one sandbox, each once.
type supplier struct {
	engine
	sandbox *Sandbox
	members []compose.Member
	builder *build.Builder
	images  safe.Map // by compose.Supply, a func() (image, error)
}

// supply pulls and builds the images of all members concurrently. A build waits for the images that it reads.
func (e engine) supply(ctx context.Context, r Recipe, s *Sandbox) ([]image, error) {
	x := &supplier{engine: e, sandbox: s, members: r.Members(), builder: r.Builder}
	x.builder.SupplySibling = x.supplySibling

	images, errs := make([]image, len(x.members)), make([]error, len(x.members))
	safe.Each("get an image", x.members, safe.AllAtOnce, func(i int, m compose.Member) { images[i], errs[i] = x.fetchOnce(ctx, m.Supply) })
	return images, cmp.Or(errs...) // the others are often the same
}

func (x *supplier) supplySibling(ctx context.Context, s docker.Sibling) (string, error) {
	from := compose.Supply{Service: s.Service, Build: &s.Build}
	if i := slices.IndexFunc(x.members, func(m compose.Member) bool { return m.Service == s.Service }); i >= 0 {
		from = x.members[i].Supply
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
		img, err := x.pulled(ctx, from, x.builder.Progress.Log)
		if err == nil || from.Build == nil {
			return img, err
		}
		x.builder.Progress.Log("%v", err)
	}
	return x.buildImage(ctx, from)
}

// pulled returns an image, which it first pulls if the pull policy says so.
func (e engine) pulled(ctx context.Context, from compose.Supply, log Log) (image, error) {
	img, err := e.ImageOf(ctx, from.Image)
	lacks := docker.IsNotFound(err) || err == nil && !img.For(from.Platform)
	switch {
	case from.NoPull && docker.IsNotFound(err):
		return image{}, fmt.Errorf("%w; the pull_policy of %s forbids a pull, so load or build it there first", err, from.Service)
	case !from.NoPull && (lacks || err == nil && (from.MaxAge == 0 || time.Since(img.Tagged) > from.MaxAge)):
		log("pulling %s", from.Image)
		if _, err = e.PullWithinRoom(ctx, from.Image, from.Platform, nil); err == nil {
			img, err = e.ImageOf(ctx, from.Image)
		}
	}
	return image{from.Image, img.Volumes}, err
}

// buildImage builds an image for this sandbox alone. That of an earlier attempt stays only if containers
// were made then, so that all parts are from the same sources.
func (x *supplier) buildImage(ctx context.Context, from compose.Supply) (image, error) {
	service := from.Service
	if len(service) > 60 { // a tag has at most 128 characters
		service = fmt.Sprintf("%.8x", sha256.Sum256([]byte(service)))
	}
	tag := docker.Built + ":" + x.sandbox.Name + "_" + x.sandbox.ID + "_" + service

	earlier, err := x.ImageOf(ctx, tag)
	hasContainers := slices.ContainsFunc(x.sandbox.Parts, func(p Part) bool { return p.Kind == Container && !p.copier })
	if err == nil && hasContainers {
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
