package images

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"ringside/actions/planning/impact/stock"
	"ringside/backends/base/imagename"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
)

const (
	askLimit = 15 * time.Second // for asking the registries about all images of a plan
	askMost  = 8                // concurrent requests
)

// copies asks the registries for the tagged images, each through its own engine, and returns
// the name under which one can be pulled again. An image's digests prove nothing: the containerd
// image store gives one to every image, and a registry may have deleted it since.
func copies(ctx context.Context, engines Engines, items []*stock.Item) map[*stock.Item]string {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	found := make([]string, len(items))
	safe.Each("ask a registry", items, askMost, func(i int, it *stock.Item) {
		e, ok := engines.Engine(it.Target.Scope)
		if !ok || it.Image == nil || !mayBeMissed(it) {
			return
		}
		for _, name := range namesToAsk(it.Image) {
			if served(ctx, e, name) == nil {
				found[i] = name
				return
			}
		}
	})
	out := map[*stock.Item]string{}
	for i, it := range items {
		out[it] = found[i]
	}
	return out
}

// served returns nil if a registry has the image named "repository@digest".
func served(ctx context.Context, e *docker.Engine, name string) error {
	digest, err := e.Resolve(ctx, name)
	if err == nil && !strings.HasSuffix(name, "@"+digest) {
		return errors.New("the registry returns a different image")
	}
	return err
}

// mayBeMissed reports whether an image has a tag that Ringside did not give it.
func mayBeMissed(it *stock.Item) bool {
	onlyOurs := len(it.Image.Tags) == 1 && docker.IsOwnTag(it.Image.Tags[0])
	return !it.Nameless && !onlyOurs
}

// namesToAsk returns each digest of an image in each of its repositories, since the containerd image
// store may list only one of them. Names without a registry come last: they are often only local, and
// Docker Hub may use up the time.
func namesToAsk(img *docker.Image) []string {
	names := slices.Clone(img.Digests)
	for _, tag := range img.Tags {
		name := imagename.Parse(tag).Repository + "@" + img.ID
		idIsDigest := slices.ContainsFunc(img.Digests, func(d string) bool { return strings.HasSuffix(d, "@"+img.ID) })
		if idIsDigest && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}

	var private, onHub []string
	for _, name := range names {
		if docker.ShortImage(name) == name {
			onHub = append(onHub, name)
		} else {
			private = append(private, name)
		}
	}
	return append(private, onHub...)
}
