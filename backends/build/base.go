package build

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distribution/reference"

	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/dockerfile"
	"ringside/backends/fleet"
)

// registryLimit is how long a registry may take to answer, if the engine has a copy of the image.
const registryLimit = 45 * time.Second

// Base is the image that a build begins with. If it is in no registry, its digest is its ID.
type Base struct{ ID, Digest string }

// FetchBase pulls the base of a declared build, so that the build picks up its fixes. It builds a sibling
// instead, and leaves alone an image that was made on the engine.
func (b *Builder) FetchBase(ctx context.Context, s Sources) (Base, error) {
	if sibling, ok := findSibling(s.Docker, s.Base); ok {
		name, err := b.BuildSibling(ctx, sibling)
		if err != nil {
			return Base{}, err
		}
		image, err := b.Engine.ImageOf(ctx, name)
		return Base{image.ID, image.ID}, err
	}

	own, err := b.Engine.LineageOf(ctx, s.Base)
	if err != nil && !docker.IsNotFound(err) {
		return Base{}, err
	}
	if err == nil && !s.asksForPull && b.keepsOwnCopy(ctx, s.Base, own) {
		return Base{own.ID, own.ID}, nil
	}
	return b.pullOnce(ctx, dockerfile.Image{Name: s.Base, Platform: s.platform})
}

// renewBase fetches the base of a sibling, whose flaws would stay in the image that is rebuilt.
func (b *Builder) renewBase(ctx context.Context, what docker.Build) error {
	base := dockerfile.Read(what).Base()
	if base.Name == "" || base.Name == "scratch" {
		return nil
	}
	_, err := b.FetchBase(ctx, Sources{Docker: what, Base: base.Name, platform: base.Platform})
	return err
}

func findSibling(what docker.Build, image string) (docker.Sibling, bool) {
	name := dockerfile.Familiar(image)
	for _, s := range what.Siblings {
		if name == s.Name || name == dockerfile.Familiar(s.Image) {
			return s, true
		}
	}
	return docker.Sibling{}, false
}

// keepsOwnCopy reports whether a pull could replace an image that its registry does not have.
func (b *Builder) keepsOwnCopy(ctx context.Context, name string, own docker.Lineage) bool {
	repository, err := reference.ParseNormalizedNamed(name)
	switch {
	case len(own.Digests) == 0:
		return true
	case b.MustPull || err != nil:
		return false
	case !own.KnownIn(repository):
		b.noteUnpulled(name, "that copy did not come from its registry")
		return true
	case !own.Unproven:
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, registryLimit)
	defer cancel()
	if _, err = b.Engine.Resolve(ctx, repository.Name()+"@"+own.ID); docker.IsUnknownImage(err) {
		b.noteUnpulled(name, "its registry does not have that copy")
	} else if err != nil {
		b.noteUnpulled(name, fleet.Reason(err))
	}
	return err != nil
}

// pullIfAsked does the work of --pull, which would fail on a sibling's image and while a registry is down.
func (b *Builder) pullIfAsked(ctx context.Context, what *docker.Build, file *dockerfile.File) error {
	images, isComplete := file.Images()
	if !file.Flags.Pull || !isComplete && what.Siblings == nil {
		return nil
	}

	for _, image := range images {
		if _, isSibling := findSibling(*what, image.Name); isSibling {
			continue
		}
		if _, err := b.pullOnce(ctx, image); err != nil {
			return err
		}
	}
	what.Flags = append(what.Flags, "--pull=false")
	return nil
}

func (b *Builder) pullOnce(ctx context.Context, image dockerfile.Image) (Base, error) {
	once, _ := b.pulls.LoadOrStore(image, sync.OnceValues(func() (Base, error) { return b.pullOrKeep(ctx, image) }))
	return once.(func() (Base, error))()
}

// pullOrKeep falls back on the engine's copy.
func (b *Builder) pullOrKeep(ctx context.Context, image dockerfile.Image) (Base, error) {
	if strings.Contains(image.Platform, ",") { // the builder gets the others
		image.Platform = ""
	}
	own, absent := b.Engine.ImageOf(ctx, image.Name)
	hasCopy := absent == nil && own.For(image.Platform)

	pulling, giveUp := context.WithCancel(ctx)
	defer giveUp()
	silence := time.AfterFunc(registryLimit, giveUp)
	defer silence.Stop()
	if !hasCopy || b.MustPull {
		silence.Stop()
	}

	b.Progress.Detail("pulling the base, %s", image.Name)
	report := docker.Summed(b.Progress.Amount)
	defer b.Progress.Amount(0, 0, "")
	digest, err := b.Engine.PullWithinRoom(pulling, image.Name, image.Platform, func(p docker.PullProgress) {
		silence.Stop()
		report(p)
	})

	switch {
	case err == nil:
		own, err = b.Engine.ImageOf(ctx, image.Name)
		return Base{own.ID, digest}, err
	case docker.IsDiskFull(err):
		return Base{}, err
	case !hasCopy, ctx.Err() != nil, b.MustPull && !b.isInNoRegistry(ctx, image.Name, err):
		return Base{}, err
	case pulling.Err() != nil:
		err = errors.New("its registry does not answer")
	}

	b.noteUnpulled(image.Name, fleet.Reason(err))
	_, digest, _ = strings.Cut(cmp.Or(own.Digests...), "@")
	return Base{own.ID, cmp.Or(digest, own.ID)}, nil
}

// isInNoRegistry judges a failed pull. A name without a registry says nothing about where the image came from.
func (b *Builder) isInNoRegistry(ctx context.Context, name string, failure error) bool {
	isAbsent := docker.ShortImage(name) == name || docker.IsUnknownImage(failure) && !docker.IsDenied(failure)
	return isAbsent && b.Engine.MayBeLocal(ctx, name) != ""
}

func (b *Builder) noteUnpulled(name, why string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unpulled = append(b.unpulled, fmt.Sprintf("%s (%s)", name, why))
}

// Verdict returns the line that names the bases that were not pulled, or nil.
func (b *Builder) Verdict() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.unpulled == nil {
		return nil
	}
	slices.Sort(b.unpulled)
	return []string{"Not pulled, so the build used the engine's own copy, which may lack fixes: " + human.Few(b.unpulled, 4) + "."}
}
