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
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
	"ringside/backends/docker/dockerfile"
	"ringside/backends/fleet"
)

// A build pulls every image that it reads, unless the engine has made that image itself. It falls back on
// the engine's copy only while the registry is down.

// registryLimit is how long a registry may take to answer, if the engine has a copy of the image.
const registryLimit = 45 * time.Second

// Base is an image that a build reads. If it is in no registry, its digest is its ID.
type Base struct{ ID, Digest string }

// FetchBase gets the base of a declared build before that starts, for its labels. It builds a sibling.
func (b *Builder) FetchBase(ctx context.Context, s Sources) (Base, error) {
	sibling, isSibling := findSibling(s.Docker, s.Base)
	if !isSibling {
		return b.fetchOnce(ctx, input{dockerfile.Image{Name: s.Base, Platform: s.platform}, s.asksForPull})
	}

	name, err := b.BuildSibling(ctx, sibling)
	if err != nil {
		return Base{}, err
	}
	image, err := b.Engine.ImageOf(ctx, name)
	return Base{image.ID, image.ID}, err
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

// input is an image that a build reads.
type input struct {
	dockerfile.Image
	asksForPull bool // with --pull, which also replaces an image that the engine has made
}

// listInputs leaves out the images of siblings.
func listInputs(what docker.Build, file *dockerfile.File) (inputs []input, isComplete bool) {
	images, isComplete := file.Images()
	for _, image := range images {
		if _, isSibling := findSibling(what, image.Name); !isSibling {
			inputs = append(inputs, input{image, file.Flags.Pull})
		}
	}
	return inputs, isComplete
}

// KeepBases makes the builder use the engine's copies of the images that a build reads. Call it before any build.
func (b *Builder) KeepBases(what docker.Build) {
	inputs, _ := listInputs(what, dockerfile.Read(what))
	for _, in := range inputs {
		b.kept = append(b.kept, in.Name)
	}
}

// fetchInputs also does the work of --pull, which would fail on a sibling's image and while a registry is down.
func (b *Builder) fetchInputs(ctx context.Context, what *docker.Build, file *dockerfile.File) error {
	inputs, isComplete := listInputs(*what, file)
	for _, in := range inputs {
		if _, err := b.fetchOnce(ctx, in); err != nil {
			return err
		}
	}

	if file.Flags.Pull && (isComplete || what.Siblings != nil) {
		what.Flags = append(what.Flags, "--pull=false")
	}
	return nil
}

func (b *Builder) fetchOnce(ctx context.Context, in input) (Base, error) {
	once, _ := b.pulls.LoadOrStore(in, sync.OnceValues(func() (Base, error) { return b.fetch(ctx, in) }))
	return once.(func() (Base, error))()
}

func (b *Builder) fetch(ctx context.Context, in input) (Base, error) {
	if strings.Contains(in.Platform, ",") { // the builder gets the others
		in.Platform = ""
	}
	own, err := b.Engine.LineageOf(ctx, in.Name)
	if err != nil && !docker.IsNotFound(err) {
		return Base{}, err
	}
	base := Base{own.ID, digestOf(own)}
	if own.ID != "" && slices.Contains(b.kept, in.Name) && !in.asksForPull {
		return base, nil
	}

	if keeps, why := b.keepsCopy(ctx, in, own); keeps {
		b.noteUnpulled(in.Name, why)
	} else if base, err = b.pullOrFallBack(ctx, in.Image, own); err != nil {
		return Base{}, err
	}
	return base, b.refuseFlawed(ctx, in.Name, base)
}

func digestOf(image docker.Lineage) string {
	_, digest, _ := strings.Cut(cmp.Or(image.Digests...), "@")
	return cmp.Or(digest, image.ID)
}

// keepsCopy reports whether the engine's copy is used without a pull. why is "" if that needs no mention.
func (b *Builder) keepsCopy(ctx context.Context, in input, own docker.Lineage) (keeps bool, why string) {
	repository, err := reference.ParseNormalizedNamed(in.Name)
	_, isPinned := repository.(reference.Digested)
	switch {
	case own.ID == "":
		return false, ""
	case err != nil, isPinned && in.Platform == "": // an ID or a digest never moves
		return true, ""
	case in.asksForPull:
		return false, ""
	case len(own.Digests) == 0:
		return true, ""
	case b.MustPull, b.listsDigest(own):
		return false, ""
	case !own.KnownIn(repository):
		return true, "that copy did not come from its registry"
	case !own.Unproven || !own.BuiltHere:
		return false, ""
	}

	// An image that was pulled just after its build elsewhere looks the same, but its registry has it.
	ctx, cancel := context.WithTimeout(ctx, registryLimit)
	defer cancel()
	_, err = b.Engine.Resolve(ctx, repository.Name()+"@"+own.ID)
	return docker.IsUnknownImage(err), "it was built on the engine"
}

func (b *Builder) pullOrFallBack(ctx context.Context, image dockerfile.Image, own docker.Lineage) (Base, error) {
	facts, absent := b.Engine.ImageOf(ctx, image.Name)
	hasCopy := absent == nil && facts.For(image.Platform)

	pulling, giveUp := context.WithCancel(ctx)
	defer giveUp()
	silence := time.AfterFunc(registryLimit, giveUp)
	defer silence.Stop()
	if !hasCopy || b.MustPull {
		silence.Stop()
	}

	release, _ := b.Engine.KeepImage(ctx, image.Name) // only a later update of a container needs that
	defer release()

	b.Progress.Detail("pulling the base, %s", image.Name)
	report := docker.Summed(b.Progress.Amount)
	defer b.Progress.Amount(0, 0, "")
	digest, err := b.Engine.PullWithinRoom(pulling, image.Name, image.Platform, func(p docker.PullProgress) {
		silence.Stop()
		report(p)
	})

	switch {
	case err == nil:
		facts, err = b.Engine.ImageOf(ctx, image.Name)
		return Base{facts.ID, digest}, err
	case !hasCopy, ctx.Err() != nil, docker.IsDiskFull(err):
		return Base{}, err
	case pulling.Err() != nil:
		err = errors.New("its registry does not answer")
	case isInNoRegistry(image.Name, own, err):
	case isRefusal(err):
		return Base{}, fmt.Errorf("%w; the engine's copy may lack fixes, so log in to the registry, or correct the image's name", err)
	case b.MustPull:
		return Base{}, err
	}

	b.noteUnpulled(image.Name, fleet.Reason(err))
	return Base{own.ID, digestOf(own)}, nil
}

// isInNoRegistry reports whether a failed pull shows that an image has never had a registry's digest.
// Docker Hub denies access to a name that does not exist.
func isInNoRegistry(name string, own docker.Lineage, failure error) bool {
	named, err := reference.ParseNormalizedNamed(name)
	if err != nil || (own.KnownIn(named) && !own.Unproven) {
		return false
	}
	return docker.IsUnknownImage(failure) && (!docker.IsDenied(failure) || reference.Domain(named) == "docker.io")
}

var (
	serverError = lazyregexp.New(`\b5\d\d [A-Z]|HTTP (429|5\d\d)\b`)
	refusal     = lazyregexp.New(`\b4\d\d [A-Z]|HTTP 4\d\d\b|(?i:denied|authorization failed|x509:|first record does not|HTTP response to HTTPS|no match(ing manifest)? for)`)
)

// isRefusal reports whether a registry has answered a pull, and not with 429 or 5xx. An engine reports that only as text.
func isRefusal(failure error) bool {
	if docker.IsRateLimited(failure) || serverError.MatchString(failure.Error()) {
		return false
	}
	return docker.IsDenied(failure) || docker.IsUnknownImage(failure) || refusal.MatchString(failure.Error())
}

func (b *Builder) noteUnpulled(name, why string) {
	if why == "" {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unpulled = append(b.unpulled, fmt.Sprintf("%s (%s)", name, why))
}

// Remark adds a line of the step's own to the verdict.
func (b *Builder) Remark(line string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.remarks = append(b.remarks, line)
}

// Verdict returns the lines that name the bases that were not pulled and the flawed ones, and the remarks.
func (b *Builder) Verdict() (lines []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	describe := func(all []string) string { return human.Few(slices.Compact(slices.Sorted(slices.Values(all))), 4) }

	if b.unpulled != nil {
		lines = append(lines, "Not pulled, so the build used the engine's own copy, which may lack fixes: "+describe(b.unpulled)+".")
	}
	if b.flawed != nil {
		lines = append(lines, "Built on a flawed base: "+describe(b.flawed)+".")
	}
	return append(lines, b.remarks...)
}
