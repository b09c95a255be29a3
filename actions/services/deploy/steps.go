package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/containers/remains"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// pullLimit is the timeout for one pull, which may move gigabytes over a slow link.
const pullLimit = 30 * time.Minute

// on represents a deploy to one engine.
type on struct {
	*docker.Engine
	*deployment
	env   *actions.Env
	s     fleet.Service
	p     params
	place place
}

func (o on) name() string {
	return services.PartName(o.s.Name, o.place.Role.Name, o.place.Nth, o.p.Colour, o.p.Run)
}

// web returns the engine's web containers.
func (o on) web() (out []on) {
	for n := 1; n <= max(1, o.p.Count) && !o.p.Headless; n++ {
		o.place.Nth = n
		out = append(out, o)
	}
	return out
}

// making returns the steps that make the container ready to start.
func (o on) making() []actions.Step {
	if o.place.Files {
		return []actions.Step{o.create(), o.files()}
	}
	return []actions.Step{o.create()}
}

// target returns the target for the new container, whose steps form one lane.
func (o on) target() fleet.Target {
	return services.ContainerTarget(o.s, o.place.Engine, "", o.name())
}

// pinned returns a name for the image that does not move.
func (o on) pinned() string {
	if o.p.Source != "" {
		return o.p.Release.Image
	}
	return cmp.Or(o.p.Local[o.place.Engine], o.place.Repository+"@"+o.p.Release.Digest)
}

func (o on) steps() []actions.Step {
	steps := []actions.Step{o.pull()}
	for _, x := range o.web() {
		steps = append(steps, x.making()...)
	}
	for _, t := range o.place.Leftovers {
		st := services.Remove(o.Engine, t, "remove "+t.String()+" (left by an earlier deploy)")
		steps = append(steps, services.Stays(st)) // a rollback restores only the previous container
	}
	for i := range steps {
		steps[i].Stage, steps[i].Target = stagePrepare, o.target()
	}
	begin := len(steps)
	for _, t := range o.place.Stop {
		steps = append(steps, o.stop(t))
	}
	for _, step := range []func(on) actions.Step{on.start, on.healthy} {
		for _, x := range o.web() {
			steps = append(steps, step(x))
		}
	}
	for i := begin; i < len(steps); i++ {
		steps[i].Stage, steps[i].Target = stageStart, o.target()
	}
	return steps
}

// stop stops a container that the new one replaces.
func (o on) stop(t fleet.Target) actions.Step {
	policy, known := o.place.Policies[t.ID]
	st := services.Stop(o.World, o.Engine, o.s, o.p.Colour, t, policy, "stop "+t.String()+" (to be replaced)")
	if start := st.Undo; !known {
		// The run did not record the policy, and a later deploy may have turned it off. The
		// Compose file is the best remaining evidence.
		st.Undo = func(ctx context.Context, pr actions.Progress) error {
			if c, err := o.Get(ctx, t.ID); err == nil && c.Policy == docker.NoRestart {
				if spec, err := Describe(ctx, o.s, o.place.Engine, o.p.Colour); err == nil {
					_ = services.SetPolicy(ctx, o.Engine, t, spec.Policy()) // must not block the way back
				}
			}
			return start(ctx, pr)
		}
	}
	return st
}

// pull pulls the image by digest. A rollback leaves the image in place: it is harmless and
// speeds up the next attempt.
func (o on) pull() actions.Step {
	if o.p.Source != "" {
		return o.copyImage()
	}

	pulled := false // an engine that keeps several platforms of an image describes only its own
	return services.Stays(actions.Step{
		Key: services.StepPull, Name: fmt.Sprintf("pull %s on %s", o.ref(), o.place.Engine), Timeout: pullLimit,
		Done: func(ctx context.Context) (bool, error) {
			img, err := o.ImageOf(ctx, o.pinned())
			if docker.IsNotFound(err) || err == nil && !pulled && !img.For(o.place.Platform) {
				return false, actions.Observed("the engine does not have the image")
			}
			if err != nil {
				return false, err
			}
			return true, o.stamped(img)
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			if o.p.Local != nil {
				return fmt.Errorf("%s no longer has the image, which has no digest to pull it by", o.place.Engine)
			}
			if _, err := o.PullFor(ctx, o.pinned(), o.place.Platform, docker.Summed(pr.Amount)); err != nil {
				return fmt.Errorf("%w%s", err, fullDisk(err))
			}
			pulled = true
			img, err := o.ImageOf(ctx, o.pinned())
			if err == nil {
				err = o.stamped(img)
			}
			return err
		},
	})
}

// stamped rejects an image that turns out to be labelled for a different environment. A
// label known at planning time was checked then, and may have been overridden.
func (o on) stamped(img docker.ImageFacts) error {
	stamp := img.Labels[fleet.LabelEnvironment]
	if why := misplaced(stamp, o.s.Environment); stamp != "" && stamp != o.p.Stamp && why != "" {
		return fmt.Errorf("%s: make a new plan to override this", why)
	}
	return nil
}

func fullDisk(err error) string {
	if strings.Contains(err.Error(), "no space left") {
		return ": free disk space on the engine (docker image prune), then resume the run"
	}
	return ""
}

// ref returns the image name for display.
func (o on) ref() string {
	if o.p.Local != nil {
		return o.p.Release.Image
	}
	if o.p.Release.Version != "" {
		return o.place.Repository + ":" + o.p.Release.Version
	}
	return o.place.Repository + " " + services.Short(o.p.Release.Digest)
}

// create creates the container. Its name includes the run ID, so a resumed run finds only
// its own container.
func (o on) create() actions.Step {
	return actions.Step{
		Key: services.StepCreate, Name: "create " + o.target().String(),
		Done: func(ctx context.Context) (bool, error) {
			c, err := o.mine(ctx)
			if err != nil || c == nil {
				return false, err
			}
			spec, err := o.define(ctx)
			if err != nil {
				return true, nil // it was created from the spec that applied then
			}
			for _, n := range spec.NetworkNames() {
				if !slices.Contains(c.Networks, n) {
					return false, actions.Observed("not attached to network " + n)
				}
			}
			return true, nil
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			in, err := o.define(ctx)
			spec := in.Spec
			if err == nil {
				err = o.finish(ctx, &spec)
			}
			if err != nil {
				return err
			}

			if o.place.OwnImage {
				if err := provide(ctx, pr, o.Engine, in); err != nil {
					return actions.NothingDone(err)
				}
			}

			made, err := o.MakeNetworks(ctx, spec)
			for _, n := range made {
				pr.Detail("created network %s", n)
			}
			if err != nil {
				return err
			}
			_, warnings, err := o.Create(ctx, o.name(), spec)
			for _, w := range warnings {
				pr.Log("engine warning: %s", w)
			}
			if err != nil && !docker.IsConflict(err) {
				return fmt.Errorf("%w%s", err, fullDisk(err))
			}
			c, err := o.mine(ctx)
			if err != nil || c == nil {
				return err
			}
			if o.p.Headless && o.place.Role.Kind.Lasts() {
				o.keep(ctx, pr)
			}
			if err := services.PrepareRelatives(ctx, o.Engine, c.ID, in); err != nil {
				return err
			}
			return o.Attach(ctx, c, spec)
		},
		UndoEffects:  []actions.Effect{{Verb: actions.Destroys, Target: o.target(), Manner: actions.WithVolumes, DespiteHold: true}},
		UndoRequires: []actions.Precondition{{Text: "no user reaches it", Holds: o.unused}},
		Undo: func(ctx context.Context, pr actions.Progress) error {
			if err := services.Forget(ctx, o.Engine, o.s.Name, func(r record.Release) bool { return r.Run == o.p.Run }); err != nil {
				pr.Log("warning: the record still lists the release: %v", err)
			}
			err := remains.Remove(ctx, pr, o.Engine, o.name(), true, true)
			if docker.IsNotFound(err) {
				return nil
			}
			return err
		},
		Undone: func(ctx context.Context) (bool, error) {
			c, err := o.mine(ctx)
			return err == nil && c == nil, err
		},
	}
}

// files copies configs, secrets and local files into the container. Nothing shows whether a
// copy was complete, so a resumed run repeats it, unless the container has started since.
func (o on) files() actions.Step {
	var copied string // the container's ID; used by a single lane, so no race
	return services.Stays(actions.Step{
		Key: services.StepFiles, Name: "copy files into " + o.target().String(), Timeout: pullLimit,
		Done: func(ctx context.Context) (bool, error) {
			c, err := o.mine(ctx)
			return c != nil && (c.ID == copied || c.State != docker.Created), err
		},
		Do: func(ctx context.Context, _ actions.Progress) error {
			spec, err := o.define(ctx)
			if err != nil {
				return actions.NothingDone(err)
			}
			c, err := o.Get(ctx, o.name())
			if err == nil {
				err = o.Put(ctx, c.ID, spec.Files)
			}
			if err == nil {
				copied = c.ID
			}
			return err
		},
	})
}

// mine returns this run's container, or nil if there is none.
func (o on) mine(ctx context.Context) (*docker.Container, error) {
	c, err := o.Get(ctx, o.name())
	if docker.IsNotFound(err) {
		return nil, nil
	}
	return c, err
}

func (o on) wish() wish {
	return wish{s: o.s, engine: o.place.Engine, remote: services.Remote(o.Engine), colour: o.p.Colour, role: o.place.Role, tag: o.p.Release.Version, ownImage: o.place.OwnImage}
}

// define returns the container from the Compose file, plus this run's image and labels.
// It fails if the file has changed since the plan was confirmed.
func (o on) define(ctx context.Context) (compose.Container, error) {
	w := o.wish()
	in, err := w.unchanged(ctx, o.p.Run, o.place.Sum)
	if err == nil {
		w.nth, w.digest = o.place.Nth, o.p.Release.Digest
		in, err = w.read(ctx)
	}
	if err != nil {
		return in, err
	}
	spec := in.Clone()
	spec.Config.Hostname = cmp.Or(o.place.Hostname, spec.Config.Hostname)
	spec.Config.Image = o.pinned()
	spec.LimitLog(o.s.LogLimit)
	if o.p.Source != "" {
		spec.SetLabel(fleet.LabelDigest, o.p.Release.Digest)
	} else if v := o.p.Release.Version; v != "" && o.p.Local == nil {
		spec.Config.Image = o.place.Repository + ":" + v + "@" + o.p.Release.Digest
	}
	for k, v := range map[string]string{fleet.LabelService: o.s.Name, fleet.LabelColour: string(o.p.Colour), fleet.LabelRun: o.p.Run,
		fleet.LabelImage: o.p.Release.Image, fleet.LabelBy: o.p.Release.By, fleet.LabelOrder: actions.NewID(time.Now())} {
		spec.SetLabel(k, v)
	}
	if o.place.Role.Name != "" {
		services.LabelRole(&spec, o.part(), o.p.Colour)
	} else if o.place.Nth > 1 {
		spec.SetLabel(fleet.LabelReplica, fmt.Sprint(o.place.Nth))
	}
	if o.p.Migration {
		spec.SetLabel(fleet.LabelMigration, fleet.MigrationContract)
	}
	if o.place.OwnImage {
		spec.Config.Image = in.Image
		spec.SetLabel(fleet.LabelDigest, o.p.Release.Digest)
	}
	if copies := listCopies(in.Relatives); copies != nil {
		spec.SetLabel(services.LabelCopies, strings.Join(copies, ":"))
	}
	o.place.mountLasting(&spec)
	in.Spec = spec
	return in, nil
}

// start starts the container. One that exits immediately still counts as started; the next
// step reports why it exited. A resumed run starts it again.
func (o on) start() actions.Step {
	started := false // used by a single lane, so no race
	return actions.Step{
		Key: services.StepStart, Name: "start " + o.target().String(), Timeout: 2*time.Minute + o.s.Drain,
		Done: func(ctx context.Context) (bool, error) {
			c, err := o.mine(ctx)
			switch {
			case err != nil:
				return false, err
			case c == nil:
				return false, actions.Observed("the container is gone")
			case c.State != docker.Running && !started:
				return false, actions.Observed(fmt.Sprintf("it is %s", c.State))
			case o.place.Restart != "" && c.Policy != o.place.Restart:
				return false, actions.Observed("its restart policy is " + c.Policy)
			}
			return true, nil
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			c, err := o.mine(ctx)
			if err == nil && c != nil && c.State != docker.Running && slices.Contains(c.Networks, "host") {
				err = gate.CheckPortFree(ctx, o.Engine, o.s, o.p.Colour, o.place.Nth)
			}
			if err != nil {
				return actions.NothingDone(err)
			}
			if c != nil && c.Policy != o.place.Restart { // an unfinished rollback has turned it off
				if err := services.SetPolicy(ctx, o.Engine, o.target(), o.place.Restart); err != nil {
					return err
				}
			}
			if o.place.Nth == 1 {
				o.keep(ctx, pr)
			}
			err = o.Start(ctx, o.name())
			started = err == nil
			return err
		},
		Undo: func(ctx context.Context, pr actions.Progress) error {
			if err := o.unused(ctx); err != nil {
				return err
			}
			if err := services.Drain(ctx, pr, o.Proxies(o.s.Name), o.p.Colour, o.s.Drain); err != nil {
				return err
			}
			if o.place.Restart != "" {
				_ = services.SetPolicy(ctx, o.Engine, o.target(), docker.NoRestart) // a precaution: the rollback removes the container next
			}
			err := o.Stop(ctx, o.name(), nil)
			if docker.IsNotFound(err) {
				return nil
			}
			return err
		},
		Undone: func(ctx context.Context) (bool, error) {
			c, err := o.mine(ctx)
			return err == nil && (c == nil || c.State != docker.Running && c.State != docker.Restarting), err
		},
	}
}

// unused fails if users are on the colour, or might be reaching it through an unreachable
// proxy.
func (o on) unused(ctx context.Context) error {
	if err := services.CheckNotStranded(ctx, o.env, o.s, o.p.Colour); err != nil {
		return err
	}
	return actions.NothingDone(services.CheckUnused(ctx, o.World, o.s, o.p.Colour))
}

// healthy waits until the container is healthy.
func (o on) healthy() actions.Step {
	return services.Check(actions.Step{Key: services.StepHealthy, Name: o.target().String() + " is healthy", Timeout: o.s.Gate.Within + 10*time.Second},
		func(ctx context.Context, pr actions.Progress) error {
			err := services.AwaitHealthy(ctx, o.Engine, o.name(), o.s.Gate.Within)
			if err != nil {
				o.endCrashLoops(ctx, pr)
			}
			return err
		})
}
