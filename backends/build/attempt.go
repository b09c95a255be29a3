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
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Attempt is one execution of a build. Everything that it writes goes to a scratch
// directory. Close removes that directory, along with anything the build started that is
// not part of its result.
type Attempt struct {
	store    *Store
	spec     fleet.Build
	run      string
	scratch  scratch
	inUse    *os.File // see hold
	log      log
	template template // set by prepare
	release  func()   // tells the supervisor to clean up, and waits for it
}

const scratchPrefix = "scratch-"

// Begin prepares an attempt. engine returns the environment variables that point the docker
// CLI at the build's engine; it may write files to dir.
func (b *Store) Begin(spec fleet.Build, run string, engine func(dir string) ([]string, error)) (*Attempt, error) {
	a := &Attempt{store: b, spec: spec, run: run, release: func() {}, log: log{packer: spec.Packer != "", secrets: learnSecrets(spec)}, scratch: scratch{Began: time.Now()}}
	s := &a.scratch
	err := ownfile.Dir(filepath.Join(b.dir, spec.Name))
	if err == nil {
		s.dir, err = os.MkdirTemp(filepath.Join(b.dir, spec.Name), scratchPrefix+run+"-")
	}
	if err == nil {
		a.inUse = hold(s.dir)
		s.Temp, err = os.MkdirTemp("", tempPrefix) // Packer's sockets need a short path
	}
	if err == nil && spec.Engine != "" && b.simulated == nil {
		s.Docker, err = engine(s.dir)
	}
	if err == nil {
		err = s.save()
	}
	if err != nil {
		defer a.inUse.Close()
		return nil, errors.Join(err, s.sweep())
	}
	return a, nil
}

// Name is unique to the attempt. Close removes the containers whose names contain it.
func (a *Attempt) Name() string { return a.scratch.name() }

// Run runs the build and waits for it. labels are applied to an image built from a
// Dockerfile. report receives the output a few times a second, cleaned and masked.
func (a *Attempt) Run(ctx context.Context, labels map[string]string, report func(lines []string)) error {
	spec, section, err := resolveCompose(ctx, a.store.fleet, a.spec)
	if err != nil {
		return err
	}
	a.spec = spec

	command, dir, err := a.prepare(ctx, labels)
	if err != nil {
		return err
	}
	env := append([]string{"RINGSIDE_BUILD=" + a.spec.Name, "RINGSIDE_ENVIRONMENT=" + a.spec.Environment, "RINGSIDE_REVISION=" + labels[fleet.LabelRevision],
		"TMPDIR=" + a.scratch.Temp, "PACKER_TMP_DIR=" + a.scratch.dir, "CHECKPOINT_DISABLE=1", "PACKER_NO_COLOR=1",
		"PACKER_CACHE_DIR=" + cmp.Or(os.Getenv("PACKER_CACHE_DIR"), filepath.Join(a.store.dir, ".cache"))}, fleet.DockerEnv(a.scratch.Docker)...)
	env = append(env, section.Env...)
	out := &splitter{each: a.log.add}
	ended := make(chan error, 1)
	safe.Go("build "+a.spec.Name, func() {
		defer close(ended)
		defer out.flush()
		if a.store.simulated != nil {
			ended <- a.store.simulated.Run(ctx, command, dir, out)
		} else {
			ended <- a.supervised(ctx, command, dir, env, out)
		}
	})
	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()
	for running := true; running; {
		select {
		case <-tick.C:
		case err = <-ended:
			_, running = <-ended // once the channel is closed, all lines have arrived
		}
		if lines := a.log.news(); len(lines) > 0 {
			report(lines)
		}
	}
	if err != nil && !errors.Is(err, errSupervisor) {
		file, _ := a.spec.Paths(a.store.fleet)
		err = fmt.Errorf("%s failed (%w): %s%s", command[0], err, a.log.why(), siblingsHint(file))
	}
	return cmp.Or(ctx.Err(), err)
}

// prepare returns the build's command and working directory. Several commands are separated by
// andThen.
func (a *Attempt) prepare(ctx context.Context, labels map[string]string) (command []string, dir string, _ error) {
	file, dir := a.spec.Paths(a.store.fleet)
	if a.spec.Packer == "" {
		command = []string{"docker", "build", "--force-rm", "--iidfile", a.scratch.path(imageFile), "--file", file}
		for _, name := range slices.Sorted(maps.Keys(labels)) {
			command = append(command, "--label", name+"="+labels[name])
		}
		for _, v := range a.spec.Variables {
			command = append(command, "--build-arg", v)
		}
		return slices.Concat(command, a.spec.Args, []string{"."}), dir, nil
	}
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

// Log returns the end of the build's output, cleaned and masked.
func (a *Attempt) Log() []string { return a.log.all() }

// Close cleans up. Its error describes what may be left behind.
func (a *Attempt) Close() error {
	defer a.inUse.Close()
	a.release()
	if _, err := os.Stat(a.scratch.dir); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return loadScratch(a.scratch.dir).sweep() // the supervisor failed, or never started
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
