package builds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/evidence"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Timeouts.
const (
	askLimit   = 20 * time.Second
	buildLimit = time.Hour
	pushLimit  = 30 * time.Minute
)

// job is one build in one run.
type job struct {
	store     *build.Store
	env       *actions.Env
	spec      fleet.Build
	engine    *docker.Engine // nil if the build produces no container image
	run, tag  string
	mustPull  bool
	liveBases []liveBase     // of its own services
	builder   *build.Builder // while it builds
}

func (x Set) job(env *actions.Env, p params, b built) (*job, error) {
	spec, err := x.Store().Find(b.Name)
	if err != nil {
		return nil, err
	}
	e, ok := x.World.Engine(spec.Engine)
	if spec.Engine != "" && !ok {
		return nil, fmt.Errorf("engine %s is not in the fleet any more", spec.Engine)
	}
	spec.Tag = b.Tag // a Compose file may pass it to the build
	j := &job{store: x.Store(), env: env, spec: spec, engine: e, run: p.Run, tag: b.Tag, mustPull: p.Kind == RebuildID}
	j.liveBases = slices.DeleteFunc(slices.Clone(p.LiveBases), func(live liveBase) bool { return live.Build != b.Name })
	return j, nil
}

func (j *job) ref() string { return j.spec.Repository + ":" + j.tag }

func (j *job) record() (build.Record, error) { return j.store.Record(j.spec.Name, j.run) }

func (j *job) limit() time.Duration { return cmp.Or(j.spec.Timeout, buildLimit) }

func (j *job) steps() []actions.Step {
	steps := []actions.Step{{
		Key: services.StepBuild, Name: fmt.Sprintf("build %s with %s", j.spec.Name, build.Program(j.spec)), Timeout: j.limit(), Done: j.built, Do: j.build,
		// A rollback leaves a built container image in place, just as it leaves a pulled one:
		// nothing depends on it.
		Undo: func(ctx context.Context, pr actions.Progress) error {
			j.sweep(ctx, pr, j.run)
			r, err := j.record()
			if err != nil {
				return err
			}
			return j.store.Withdraw(r)
		},
		Undone: func(context.Context) (bool, error) {
			r, err := j.record()
			return r.State != build.Built && r.State != build.Running, err
		},
	}}
	if j.engine == nil {
		return steps
	}
	name := "push " + j.ref()
	if fleet.IsEngineOnly(j.spec.Repository) {
		name = "record the ID of " + j.ref()
	}
	return append(steps, actions.Step{
		Key: services.StepPush, Name: name, Timeout: pushLimit, Do: j.push,
		Done:   func(context.Context) (bool, error) { r, err := j.record(); return r.Digest != "", err },
		Undo:   func(context.Context, actions.Progress) error { return nil },
		Undone: func(context.Context) (bool, error) { return true, nil },
	})
}

// built reports whether the run has built the image and can still push it.
func (j *job) built(ctx context.Context) (bool, error) {
	r, err := j.record()
	switch {
	case r.State == build.Cancelled:
		return false, actions.Observed(r.Error)
	case err != nil || r.State != build.Built || j.engine == nil || r.Digest != "":
		return r.State == build.Built, err
	}
	return j.tagged(ctx)
}

// tagged reports whether the tag on the engine points to this run's image.
func (j *job) tagged(ctx context.Context) (bool, error) {
	img, err := j.engine.ImageOf(ctx, j.ref())
	if docker.IsNotFound(err) {
		return false, nil
	}
	return img.Labels[fleet.LabelBuildRun] == j.run && img.Labels[fleet.LabelBuild] == j.spec.Name, err
}

func (j *job) sweep(ctx context.Context, pr actions.Progress, run string) {
	waiting := func() { pr.Detail("waiting for an earlier build to end and clean up") }
	if err := j.store.Sweep(ctx, j.spec.Name, run, waiting); err != nil {
		pr.Log("could not clean up after an earlier build: %v", err)
	}
}

// errOtherBase means that an image is labelled with a base whose layers it does not have.
var errOtherBase = errors.New("the image does not have the layers of its base")

func (j *job) build(ctx context.Context, pr actions.Progress) error {
	j.builder = services.NewBuilder(ctx, j.engine, pr)
	j.builder.MustPull = j.mustPull
	if err := j.attempt(ctx, pr, true); err != nil || j.engine == nil {
		return err
	}
	services.NoteUnpulled(pr, j.builder)

	// The runner would otherwise wait for the tag for as long as a build may take.
	if ours, err := j.tagged(ctx); err == nil && !ours {
		return fmt.Errorf("%s lacks the labels of this build: the tag may have been moved; resume the run to build again", j.ref())
	}
	return nil
}

// attempt runs the build, cleans up and records the outcome.
func (j *job) attempt(ctx context.Context, pr actions.Progress, withBase bool) error {
	if j.sweep(ctx, pr, ""); ctx.Err() != nil {
		return actions.NothingDone(ctx.Err())
	}
	r := build.Record{Build: j.spec.Name, Run: j.run, By: j.env.Actor.User, State: build.Running, Began: j.env.Now(), Environment: j.spec.Environment}
	if err := j.store.Put(r); err != nil {
		return actions.NothingDone(err)
	}

	lending, stop := context.WithCancel(context.WithoutCancel(ctx)) // a cancelled build cleans up too
	defer stop()

	var left error
	a, err := j.store.Begin(j.spec, j.run, func(dir string) ([]string, error) { return j.engine.Environ(lending, dir) })
	if err == nil {
		if err = j.make(ctx, pr, a, &r, withBase); err == nil {
			// Record this before cleaning up, so that a finished build is not lost if the process
			// is killed.
			r.State, r.Ended = build.Built, j.env.Now()
			err = j.store.Put(r)
		}
		log := j.builder.Log()
		r.Tail = log[max(0, len(log)-40):]
		if err != nil {
			evidence.Keep(ctx, evidence.Output{Source: "the build", Lines: log, IsBuild: true})
		}
		left = a.Close()
	}
	cleaned := "it was cleaned up"
	if left != nil {
		cleaned = "cleanup failed: " + left.Error()
		pr.Log("%s", cleaned)
	}
	if err == nil {
		return j.store.Put(r)
	}
	if errors.Is(err, errOtherBase) && ctx.Err() == nil {
		pr.Detail("the image has a different base; building again without the base labels")
		return j.attempt(ctx, pr, false)
	}
	switch r.State, r.Ended = build.Failed, j.env.Now(); {
	case errors.Is(ctx.Err(), context.Canceled):
		r.State, err = build.Cancelled, errors.New("the build was stopped")
	case ctx.Err() != nil:
		err = fmt.Errorf("it took longer than %s; raise timeout: in ringside.yaml if that is expected", human.Span(j.limit()))
	}
	if left != nil || !docker.IsDiskFull(err) { // the build cache keeps what has filled the disk
		err = fmt.Errorf("%w; %s", err, cleaned)
	}
	r.Error = sanitize.Line(err.Error())
	return actions.NothingDone(errors.Join(err, j.store.Put(r)))
}

// make runs the program and collects its result.
func (j *job) make(ctx context.Context, pr actions.Progress, a *build.Attempt, r *build.Record, withBase bool) error {
	sources, err := j.store.Check(ctx, j.spec)
	if err != nil {
		return err
	}
	var base build.Base
	r.Private = sources.Leaks.Names()
	if r.Revision = sources.Revision; withBase && j.engine != nil && sources.Base != "" && sources.Base != "scratch" {
		if base, err = j.builder.FetchBase(ctx, sources); err != nil {
			return fmt.Errorf("cannot get its base image: %w", err)
		}
		r.Base, r.BaseDigest = sources.Base, base.Digest
		pr.Detail("base %s is sha256 %s", r.Base, services.Short(r.BaseDigest))

		isOther := func(live liveBase) bool { return live.Digest != base.Digest }
		if len(j.liveBases) > 0 && !slices.ContainsFunc(j.liveBases, isOther) {
			j.builder.Remark(services.DescribeUnchangedBase(r.Build, r.Base))
		}
	}
	labels := map[string]string{fleet.LabelBuild: r.Build, fleet.LabelBuildRun: r.Run, fleet.LabelEnvironment: r.Environment,
		fleet.LabelRevision: r.Revision, fleet.LabelBaseName: r.Base, fleet.LabelBaseDigest: r.BaseDigest}
	if j.engine != nil {
		labels[build.LabelInputs] = j.builder.SumInputs(ctx, sources.Docker)
	}
	if err := a.Run(ctx, j.builder, sources, labels); err != nil {
		return err
	}
	result, err := a.Result(ctx)
	switch {
	case err != nil:
	case j.engine == nil && result.Image != "":
		err = errors.New("it produced a container image, but has nowhere to push it: set engine: and repository: in ringside.yaml")
	case j.engine != nil && result.Image == "":
		err = errors.New(`it produced no container image: the template needs a docker builder with "commit": true`)
	case j.engine != nil:
		result.Image = j.findExported(ctx, result.Image)
		if err = j.checkBase(ctx, pr, result.Image, base.ID, r); err == nil {
			labels[fleet.LabelBaseName], labels[fleet.LabelBaseDigest] = r.Base, r.BaseDigest
			err = j.stamp(ctx, a, result.Image, labels)
		}
	}
	if err == nil {
		err = a.Keep()
	}
	if err != nil {
		return err
	}
	if r.Machines = result.Machines; j.engine != nil {
		r.Image = j.ref()
	}
	for _, m := range r.Machines {
		if m.File == "" {
			pr.Log("%s image %s", m.Builder, m.ID)
		} else {
			pr.Log("%s image %s has sha256 %s", m.Builder, m.File, m.SHA256)
		}
	}
	return nil
}

// exportedManifest matches a line of BuildKit's own. Those of a step have a time after the number.
var exportedManifest = lazyregexp.New(`^#\d+ exporting manifest (?:list )?(sha256:[0-9a-f]{64})`)

// findExported returns the ID by which the engine knows the new image. buildx 0.13 reports the digest of
// its configuration, while the containerd image store goes by that of its manifest.
func (j *job) findExported(ctx context.Context, reported string) string {
	for _, line := range slices.Backward(j.builder.Log()) {
		m := exportedManifest.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		if image, err := j.engine.ImageOf(ctx, m[1]); err == nil && image.Labels[fleet.LabelBuildRun] == j.run {
			return image.ID
		}
		break
	}
	return reported
}

// checkBase checks that the new image has the layers of its base. It may not, for example if it
// is for another platform. That is an error for a base that the configuration names; one that was
// read from the sources becomes unknown.
func (j *job) checkBase(ctx context.Context, pr actions.Progress, image, baseID string, r *build.Record) error {
	if baseID == "" {
		return nil
	}
	switch on, err := j.engine.BuiltOn(ctx, image, baseID); {
	case err != nil || on:
		return err
	case j.spec.Base != "":
		return fmt.Errorf("the image does not have the layers of %s: correct base: in ringside.yaml", r.Base)
	}
	pr.Log("the image does not have the layers of %s, so its base is unknown", r.Base)
	if r.Base, r.BaseDigest = "", ""; j.spec.Packer == "" { // docker build has already set the labels
		return errOtherBase
	}
	return nil
}

// stamp labels and names the new image.
func (j *job) stamp(ctx context.Context, a *build.Attempt, image string, labels map[string]string) error {
	// Stopping partway would leave an image without a record, so cancellation waits for this
	// to finish.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Minute)
	defer cancel()
	if j.spec.Packer == "" {
		return j.engine.TagAs(ctx, image, j.ref())
	}
	return j.engine.Stamp(ctx, image, j.ref(), a.Name(), labels)
}

func (j *job) push(ctx context.Context, pr actions.Progress) error {
	r, err := j.record()
	if err != nil {
		return actions.NothingDone(err)
	}
	if ours, err := j.tagged(ctx); !ours {
		return actions.NothingDone(cmp.Or(err, errors.New("the tag now points to a different image on the engine; resume the run to build again")))
	}
	if fleet.IsEngineOnly(j.spec.Repository) {
		if r.Digest, _, err = j.engine.Image(ctx, j.ref()); err != nil {
			return actions.NothingDone(err)
		}
		return j.store.Put(r)
	}
	if r.Digest, err = j.engine.Push(ctx, j.ref(), docker.Summed(pr.Amount)); err != nil {
		return actions.NothingDone(err)
	}
	if _, err := j.engine.Resolve(ctx, j.spec.Repository+"@"+r.Digest); err != nil {
		return fmt.Errorf("the registry does not serve the pushed image: %w", err)
	}
	pr.Log("pushed %s", r.Pinned())
	return j.store.Put(r)
}
