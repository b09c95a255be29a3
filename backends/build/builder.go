package build

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"ringside/backends/base/evidence"
	"ringside/backends/docker"
	"ringside/backends/docker/dockerfile"
	"ringside/backends/fleet"
)

// Progress is the step in which builds run. It must be safe for concurrent use.
type Progress interface {
	Log(format string, args ...any)
	Detail(format string, args ...any)
	Amount(done, total int64, unit string)
	Output(lines []string) // of the build's program
	SaveLog(lines []string) error
}

// Builder runs the builds of one step, which share a log. It is safe for concurrent use.
type Builder struct {
	Engine   *docker.Engine // nil for a machine image
	Progress Progress

	// MustPull makes a build fail if its base cannot be pulled.
	MustPull bool

	// A build fails if it reads one of the Flaws, unless AcceptsFlaws is set.
	Flaws        []fleet.Base
	AcceptsFlaws bool
	Builds       []fleet.Build // all that are configured

	// SupplySibling returns the image of a part that a build reads. The default is BuildSibling.
	SupplySibling func(context.Context, docker.Sibling) (image string, _ error)

	builds sync.Map // by part and tag, a func() error that runs once
	pulls  sync.Map // likewise, by input
	sums   sync.Map // by command line, what sumLocalInputs has returned
	kept   []string // see KeepBases

	mu       sync.Mutex
	lines    []string
	unpulled []string
	flawed   []string
	remarks  []string
}

// withoutProvenance is for images that are never pushed. With the containerd image store, provenance
// gives an unchanged image a new ID. Unlike the flag, the variable is harmless without buildx.
const withoutProvenance = "BUILDX_NO_DEFAULT_ATTESTATIONS=1"

// Build builds the image of a Compose file's part, once. The image stays on the engine.
func (b *Builder) Build(ctx context.Context, part string, what docker.Build, tag string) error {
	once, _ := b.builds.LoadOrStore([2]string{part, tag}, sync.OnceValue(func() error { return b.buildPart(ctx, part, what, tag) }))
	return once.(func() error)()
}

// BuildSibling builds a part under the name that Compose gives it.
func (b *Builder) BuildSibling(ctx context.Context, s docker.Sibling) (image string, _ error) {
	return s.Image, b.Build(ctx, s.Service, s.Build, s.Image)
}

func (b *Builder) buildPart(ctx context.Context, part string, what docker.Build, tag string) (err error) {
	w := &workspace{env: []string{withoutProvenance}}
	if err := w.open("", "ringside"); err != nil {
		return err
	}
	defer w.Close() // only temporary files can be left

	lending, stop := context.WithCancel(ctx)
	defer stop()
	if w.engine, err = b.Engine.Environ(lending, w.scratch.dir); err != nil {
		return err
	}

	b.Progress.Detail("building %s", part)
	if err := b.runDocker(ctx, w, what, []string{"--tag=" + tag}); err != nil {
		evidence.Keep(ctx, evidence.Output{Source: "the build of " + part, Lines: w.log.all(), Quoted: ": " + w.log.why(), IsBuild: true})
		return fmt.Errorf("cannot build %s: %w", part, err)
	}
	return nil
}

// runDocker gets the images that a build reads, and runs docker build with some more flags.
func (b *Builder) runDocker(ctx context.Context, w *workspace, what docker.Build, flags []string) error {
	file := dockerfile.Read(what)
	w.log.hide(listSecrets(file.Flags))

	final := what
	final.Flags = slices.Concat(flags, what.Flags)
	if err := b.fetchInputs(ctx, &final, file); err != nil {
		return err
	}
	if err := b.useSiblings(ctx, &final); err != nil {
		return err
	}
	if err := w.writeDockerfile(&final, file.Flags.File); err != nil {
		return err
	}

	w.env = slices.Concat(w.env, what.Env, []string{"BUILDKIT_PROGRESS=plain"})
	if !slices.Contains(file.Flags.Names, "--load") {
		w.env = append(w.env, "BUILDX_BUILDER=") // another builder would keep the image
	}
	dir, source := what.Context, "."
	if what.IsFromURL() {
		dir, source = w.scratch.dir, what.Context
	}

	defer b.Engine.NoteBuild()
	err := b.execute(ctx, w, slices.Concat([]string{"docker", "build", "--force-rm"}, final.Flags, []string{"--", source}), dir)
	if err == nil || ctx.Err() != nil || docker.IsDiskFull(err) {
		return err
	}
	if lack := CheckClient(ctx, what); lack != nil {
		return fmt.Errorf("%w; %w", err, lack)
	}
	if docker.IsDenied(err) || strings.Contains(err.Error(), "401 Unauthorized") {
		return fmt.Errorf("%w; builds use the logins of this machine's docker, so run docker login", err)
	}
	return err
}

// useSiblings points a build at the images that its siblings have in this step. Their usual names may
// belong to another release.
func (b *Builder) useSiblings(ctx context.Context, what *docker.Build) error {
	supply := b.SupplySibling
	if supply == nil {
		supply = b.BuildSibling
	}

	for _, s := range what.Siblings {
		image, err := supply(ctx, s)
		if err != nil {
			return err
		}

		for i, flag := range what.Flags {
			if start, named, ok := strings.Cut(flag, imageContext); ok && dockerfile.Familiar(named) == s.Name {
				what.Flags[i] = start + imageContext + image
			}
		}
		if text, isReplaced := dockerfile.Read(*what).ReplaceImage(s.Name, image); isReplaced {
			what.Dockerfile = text
		} else {
			what.Flags = append(what.Flags, "--build-context="+s.Name+imageContext+image)
		}
	}
	return nil
}

const imageContext = "=docker-image://"

// earlierLines limits what a step's log keeps of the builds before its last.
const earlierLines = 4000

// execute runs a build's program, and stores its log after those of the earlier builds.
func (b *Builder) execute(ctx context.Context, w *workspace, command []string, dir string) error {
	failed := b.withinRoom(ctx, func(ctx context.Context) error { return w.execute(ctx, command, dir, b.Progress.Output) })
	own := w.log.all()
	if own == nil {
		return failed
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines = slices.Concat(b.lines[max(0, len(b.lines)-earlierLines):], own)
	if err := b.Progress.SaveLog(b.lines); err != nil {
		b.Progress.Log("could not save the log: %v", err)
	}
	return failed
}

func (b *Builder) withinRoom(ctx context.Context, build func(context.Context) error) error {
	if b.Engine == nil {
		return build(ctx)
	}
	return b.Engine.BuildWithinRoom(ctx, build)
}

// Log returns the end of the builds' output, cleaned and masked.
func (b *Builder) Log() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.lines
}
