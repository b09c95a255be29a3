package sandbox

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"sync"
	"time"

	"ringside/backends/docker"
	"ringside/backends/docker/compose"
)

// image is the image of one container.
type image struct {
	name    string
	volumes []string
}

// supply pulls and builds the images of all members concurrently.
func (e engine) supply(ctx context.Context, members []compose.Member, s *Sandbox, log Log) ([]image, error) {
	var mu sync.Mutex
	say := func(format string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		log(format, args...)
	}
	same := func(i, j int) bool {
		a, b := members[i].Supply, members[j].Supply
		if a.Build == nil && b.Build == nil {
			a.Service = b.Service
			return a == b
		}
		return a.Service == b.Service
	}
	out := make([]image, len(members))
	return out, inOrder(len(members), same, func(i int) (err error) {
		for j := range i {
			if same(i, j) {
				out[i] = out[j]
				return nil
			}
		}
		from := members[i].Supply
		if from.Image != "" {
			if out[i], err = e.pulled(ctx, from, say); err == nil || from.Build == nil {
				return err
			}
			say("%v", err)
		}
		out[i], err = e.built(ctx, from, s, say)
		return err
	})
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
		if _, err = e.PullFor(ctx, from.Image, from.Platform, nil); err == nil {
			img, err = e.ImageOf(ctx, from.Image)
		}
	}
	return image{from.Image, img.Volumes}, err
}

// built builds an image for this sandbox alone, unless an earlier attempt did.
func (e engine) built(ctx context.Context, from compose.Supply, s *Sandbox, log Log) (image, error) {
	service := from.Service
	if len(service) > 60 { // a tag has at most 128 characters
		service = fmt.Sprintf("%.8x", sha256.Sum256([]byte(service)))
	}
	tag := docker.Built + ":" + s.Name + "_" + s.ID + "_" + service
	img, err := e.ImageOf(ctx, tag)
	if docker.IsNotFound(err) {
		log("building %s", from.Service)
		if err = e.BuildImage(ctx, *from.Build, tag); err == nil {
			img, err = e.ImageOf(ctx, tag)
		}
	}
	return image{tag, img.Volumes}, err
}

// labelsOf returns the labels that a built image's tag stands for. Real labels would add layers,
// and an image that is built on this one would inherit them.
func labelsOf(tag string) map[string]string {
	f := append(strings.SplitN(strings.TrimPrefix(tag, docker.Built+":"), "_", 3), "")
	return map[string]string{Label: f[0], labelID: f[1], labelPart: tag}
}
