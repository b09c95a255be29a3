package build

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"ringside/backends/base/ownfile"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
)

// Attempt is one execution of a declared build. Everything that it writes goes to a scratch
// directory. Close removes that directory, along with anything the build started that is
// not part of its result.
type Attempt struct {
	workspace
	store    *Store
	spec     fleet.Build
	run      string
	template template // set by preparePacker
}

// Begin prepares an attempt. engine returns the environment variables that point the docker
// CLI at the build's engine; it may write files to dir.
func (b *Store) Begin(spec fleet.Build, run string, engine func(dir string) ([]string, error)) (_ *Attempt, err error) {
	a := &Attempt{store: b, spec: spec, run: run}
	a.simulated = b.simulated
	a.log.packer = spec.Packer != ""
	a.log.hide(learnSecrets(spec), nil)

	parent := filepath.Join(b.dir, spec.Name)
	if err := ownfile.Dir(parent); err != nil {
		return nil, err
	}
	if err := a.open(parent, run); err != nil {
		return nil, err
	}
	if spec.Engine == "" || b.simulated != nil {
		return a, nil
	}

	if a.engine, err = engine(a.scratch.dir); err == nil {
		a.scratch.Docker = a.engine
		err = a.scratch.save()
	}
	if err != nil {
		return nil, errors.Join(err, a.Close())
	}
	return a, nil
}

// Name is unique to the attempt. Close removes the containers whose names contain it.
func (a *Attempt) Name() string { return a.scratch.name() }

// Run runs the build and waits for it. labels are applied to an image built from a Dockerfile.
func (a *Attempt) Run(ctx context.Context, builder *Builder, sources Sources, labels map[string]string) error {
	a.env = []string{"RINGSIDE_BUILD=" + a.spec.Name, "RINGSIDE_ENVIRONMENT=" + a.spec.Environment, "RINGSIDE_REVISION=" + labels[fleet.LabelRevision],
		"PACKER_TMP_DIR=" + a.scratch.dir, "CHECKPOINT_DISABLE=1", "PACKER_NO_COLOR=1",
		"PACKER_CACHE_DIR=" + cmp.Or(os.Getenv("PACKER_CACHE_DIR"), filepath.Join(a.store.dir, ".cache"))}
	if a.spec.Packer != "" {
		return a.runPacker(ctx, builder)
	}

	if fleet.IsEngineOnly(a.spec.Repository) {
		a.env = append(a.env, withoutProvenance)
	}
	flags := []string{"--iidfile", a.scratch.path(imageFile)}
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		flags = append(flags, "--label", name+"="+labels[name])
	}
	return builder.runDocker(ctx, &a.workspace, sources.Docker, flags)
}

func (a *Attempt) runPacker(ctx context.Context, builder *Builder) error {
	command, dir, err := a.preparePacker(ctx)
	if err != nil {
		return err
	}
	if err := builder.execute(ctx, &a.workspace, command, dir); err != nil {
		file, _ := a.spec.Paths(a.store.fleet)
		return fmt.Errorf("%w%s", err, siblingsHint(file))
	}
	return nil
}

// preparePacker returns the build's command and working directory. Several commands are separated by
// andThen.
func (a *Attempt) preparePacker(ctx context.Context) (command []string, dir string, _ error) {
	file, dir := a.spec.Paths(a.store.fleet)
	rel, err := filepath.Rel(dir, file)
	if err == nil {
		a.template, err = readTemplate(file)
	}
	if rel = filepath.ToSlash(rel); rel != "." {
		rel = "./" + rel
	}
	if a.template.needsInit() {
		command = []string{"packer", "init", "-machine-readable", rel, andThen}
	}
	command = append(command, "packer", "build", "-machine-readable", "-on-error=cleanup")
	for _, v := range a.spec.Variables {
		command = append(command, "-var", v)
	}
	if err == nil {
		err = copyTree(ctx, dir, a.scratch.path(copyDir), a.store.dir)
	}
	if err == nil {
		err = os.RemoveAll(a.manifestFile()) // left over from a manual build
	}
	return slices.Concat(command, a.spec.Args, []string{rel}), a.scratch.path(copyDir), err
}

// Sweep cleans up after earlier attempts of a build whose supervisors also died, for
// example in a power cut. It covers the attempts of the given run, or of all runs if run is
// "". It waits for any attempt that is still alive, because killing Packer while it cleans
// up would leave its cloud instance behind.
func (b *Store) Sweep(ctx context.Context, name, run string, waiting func()) error {
	dirs, err := b.entries(name, scratchPrefix+run, "")
	for _, dir := range dirs {
		if dir = filepath.Join(b.dir, name, dir); held(dir) {
			waiting()
		}
		for pause := (retry.Backoff{Min: 50 * time.Millisecond, Max: time.Second}); held(dir); {
			if !pause.Wait(ctx) {
				return ctx.Err()
			}
		}
		err = errors.Join(err, loadScratch(dir).sweep())
	}
	return err
}
