package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// pullLimit is the timeout for one pull, which may move gigabytes over a slow link.
const pullLimit = 30 * time.Minute

// newContainer is a container that a deploy creates on one engine. Its methods make the steps for it.
type newContainer struct {
	*docker.Engine
	*deployment
	env     *actions.Env
	service fleet.Service
	params  params
	place   place
}

func (o newContainer) name() string {
	return services.PartName(o.service.Name, o.place.Role.Name, o.place.Nth, o.params.Colour, o.params.Run)
}

// listReplicas returns the engine's web containers.
func (o newContainer) listReplicas() (out []newContainer) {
	for n := 1; n <= max(1, o.params.Count) && !o.params.Headless; n++ {
		o.place.Nth = n
		out = append(out, o)
	}
	return out
}

// createSteps returns the steps that make the container ready to start.
func (o newContainer) createSteps() []actions.Step {
	if o.place.Files {
		return []actions.Step{o.createStep(), o.copyFilesStep()}
	}
	return []actions.Step{o.createStep()}
}

// target returns the target for the new container, whose steps form one lane.
func (o newContainer) target() fleet.Target {
	return services.ContainerTarget(o.service, o.place.Engine, "", o.name())
}

// pinnedImage returns a name for the image that does not move.
func (o newContainer) pinnedImage() string {
	if o.params.Source != "" {
		return o.params.Release.Image
	}
	return cmp.Or(o.params.Local[o.place.Engine], o.place.Repository+"@"+o.params.Release.Digest)
}

// inLane makes steps run one after the other, beside those of other engines.
func (o newContainer) inLane(steps []actions.Step) []actions.Step {
	for i := range steps {
		steps[i].Target = o.target()
	}
	return steps
}

// prepareSteps create the engine's web containers, and touch nothing that runs.
func (o newContainer) prepareSteps() []actions.Step {
	steps := []actions.Step{o.pullStep()}
	for _, replica := range o.listReplicas() {
		steps = append(steps, replica.createSteps()...)
	}
	for _, old := range o.place.Leftovers {
		remove := services.Remove(o.Engine, old, "remove "+old.String()+" (left by an earlier deploy)")
		steps = append(steps, services.Stays(remove)) // a rollback restores only the previous container
	}
	return steps
}

// replaceSteps stop the colour's old web containers on the engine, and start the new ones.
func (o newContainer) replaceSteps() (steps []actions.Step) {
	for _, old := range o.place.Stop {
		steps = append(steps, o.stopStep(old))
	}
	for _, replica := range o.listReplicas() {
		steps = append(steps, replica.startStep())
	}
	for _, replica := range o.listReplicas() {
		steps = append(steps, replica.healthStep())
	}
	return steps
}

// stopStep stops a container that the new one replaces.
func (o newContainer) stopStep(t fleet.Target) actions.Step {
	policy, known := o.place.Policies[t.ID]
	st := services.Stop(o.World, o.Engine, o.service, o.params.Colour, t, policy, "stop "+t.String()+" (to be replaced)")
	if !known {
		start := st.Undo
		// The run did not record the policy, and a later deploy may have turned it off. The
		// Compose file is the best remaining evidence.
		st.Undo = func(ctx context.Context, pr actions.Progress) error {
			if c, err := o.Get(ctx, t.ID); err == nil && c.Policy == docker.NoRestart {
				if spec, err := Describe(ctx, o.service, o.place.Engine, o.params.Colour); err == nil {
					_ = services.SetPolicy(ctx, o.Engine, t, spec.Policy()) // must not block the way back
				}
			}
			return start(ctx, pr)
		}
	}
	return st
}

// pullStep pulls the image by digest. A rollback leaves the image in place: it is harmless and
// speeds up the next attempt.
func (o newContainer) pullStep() actions.Step {
	if o.params.Source != "" {
		return o.copyImageStep()
	}

	pulled := false // an engine that keeps several platforms of an image describes only its own
	return services.Stays(actions.Step{
		Key: services.StepPull, Name: fmt.Sprintf("pull %s on %s", o.describeImage(), o.place.Engine), Timeout: pullLimit,
		Done: func(ctx context.Context) (bool, error) {
			img, err := o.ImageOf(ctx, o.pinnedImage())
			lacksPlatform := err == nil && !pulled && !img.For(o.place.Platform)
			if docker.IsNotFound(err) || lacksPlatform {
				return false, actions.Observed("the engine does not have the image")
			}
			if err != nil {
				return false, err
			}
			return true, o.checkStamp(img)
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			if o.params.Local != nil {
				return fmt.Errorf("%s no longer has the image, which has no digest to pull it by", o.place.Engine)
			}
			if _, err := o.PullWithinRoom(ctx, o.pinnedImage(), o.place.Platform, docker.Summed(pr.Amount)); err != nil {
				return fmt.Errorf("%w%s", err, adviseOnFullDisk(err))
			}
			pulled = true
			img, err := o.ImageOf(ctx, o.pinnedImage())
			if err == nil {
				err = o.checkStamp(img)
			}
			return err
		},
	})
}

// checkStamp rejects an image that turns out to be labelled for a different environment. A
// label known at planning time was checked then, and may have been overridden.
func (o newContainer) checkStamp(img docker.ImageFacts) error {
	stamp := img.Labels[fleet.LabelEnvironment]
	if why := describeWrongEnvironment(stamp, o.service.Environment); stamp != "" && stamp != o.params.Stamp && why != "" {
		return fmt.Errorf("%s: make a new plan to override this", why)
	}
	return nil
}

func adviseOnFullDisk(err error) string {
	if strings.Contains(err.Error(), "no space left") {
		return ": free disk space on the engine (docker image prune), then resume the run"
	}
	return ""
}

// describeImage returns the image name for display.
func (o newContainer) describeImage() string {
	if o.params.Local != nil {
		return o.params.Release.Image
	}
	if o.params.Release.Version != "" {
		return o.place.Repository + ":" + o.params.Release.Version
	}
	return o.place.Repository + " " + services.Short(o.params.Release.Digest)
}

// createStep creates the container. Its name includes the run ID, so a resumed run finds only
// its own container.
func (o newContainer) createStep() actions.Step {
	return actions.Step{
		Key: services.StepCreate, Name: "create " + o.target().String(),
		Done:         o.isCreated,
		Do:           o.createAndAttach,
		UndoEffects:  []actions.Effect{{Verb: actions.Destroys, Target: o.target(), Manner: actions.WithVolumes, DespiteHold: true}},
		UndoRequires: []actions.Precondition{{Text: "no user reaches it", Holds: o.checkUnused}},
		Undo:         o.remove,
		Undone: func(ctx context.Context) (bool, error) {
			c, err := o.find(ctx)
			return err == nil && c == nil, err
		},
	}
}

// isCreated reports whether the container exists, and has all its networks.
func (o newContainer) isCreated(ctx context.Context) (bool, error) {
	c, err := o.find(ctx)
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
}

func (o newContainer) createAndAttach(ctx context.Context, pr actions.Progress) error {
	in, err := o.define(ctx)
	spec := in.Spec
	if err == nil {
		err = o.addVolumesAndRecord(ctx, &spec)
	}
	if err != nil {
		return err
	}

	if o.place.OwnImage {
		if err := provideImageAndNetworks(ctx, pr, o.Engine, in); err != nil {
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
		return fmt.Errorf("%w%s", err, adviseOnFullDisk(err))
	}

	c, err := o.find(ctx)
	if err != nil || c == nil {
		return err
	}
	if o.params.Headless && o.place.Role.Kind.Lasts() {
		o.storeRecord(ctx, pr)
	}
	if err := services.PrepareRelatives(ctx, o.Engine, c.ID, in); err != nil {
		return err
	}
	return o.Attach(ctx, c, spec)
}

// remove removes the container, and takes its release out of the record.
func (o newContainer) remove(ctx context.Context, pr actions.Progress) error {
	if err := services.Forget(ctx, o.Engine, o.service.Name, func(r record.Release) bool { return r.Run == o.params.Run }); err != nil {
		pr.Log("warning: the record still lists the release: %v", err)
	}
	err := carryover.Remove(ctx, pr, o.Engine, o.name(), true, true)
	if docker.IsNotFound(err) {
		return nil
	}
	return err
}

// copyFilesStep copies configs, secrets and local files into the container. Nothing shows whether a
// copy was complete, so a resumed run repeats it, unless the container has started since.
func (o newContainer) copyFilesStep() actions.Step {
	var copied string // the container's ID; used by a single lane, so no race
	return services.Stays(actions.Step{
		Key: services.StepFiles, Name: "copy files into " + o.target().String(), Timeout: pullLimit,
		Done: func(ctx context.Context) (bool, error) {
			c, err := o.find(ctx)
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

// find returns this run's container, or nil if there is none.
func (o newContainer) find(ctx context.Context) (*docker.Container, error) {
	c, err := o.Get(ctx, o.name())
	if docker.IsNotFound(err) {
		return nil, nil
	}
	return c, err
}

func (o newContainer) query() composeQuery {
	return composeQuery{service: o.service, engine: o.place.Engine, remote: services.Remote(o.Engine), colour: o.params.Colour, role: o.place.Role, tag: o.params.Release.Version, ownImage: o.place.OwnImage}
}

// define returns the container from the Compose file, plus this run's image and labels.
// It fails if the file has changed since the plan was confirmed.
func (o newContainer) define(ctx context.Context) (compose.Container, error) {
	query := o.query()
	if in, err := query.readUnchanged(ctx, o.params.Run, o.place.Sum); err != nil {
		return in, err
	}

	query.nth = o.place.Nth // the checksum covers neither of these
	query.digest = o.params.Release.Digest
	in, err := query.read(ctx)
	if err != nil {
		return in, err
	}

	spec := in.Clone()
	spec.Config.Hostname = cmp.Or(o.place.Hostname, spec.Config.Hostname)
	switch isFromRegistry := o.params.Source == "" && o.params.Local == nil; {
	case o.place.OwnImage:
		spec.Config.Image = in.Image
	case isFromRegistry && o.params.Release.Version != "":
		spec.Config.Image = o.place.Repository + ":" + o.params.Release.Version + "@" + o.params.Release.Digest
	default:
		spec.Config.Image = o.pinnedImage()
	}

	spec.LimitLog(o.service.LogLimit)
	addDefaultPolicy(&spec, o.place.Role)
	o.addLabels(&spec, listCopies(in.Relatives))
	o.place.mountLasting(&spec)
	in.Spec = spec
	return in, nil
}

// addLabels marks a container as part of the release. copies are its copied directories.
func (o newContainer) addLabels(spec *docker.Spec, copies []string) {
	spec.SetLabel(fleet.LabelService, o.service.Name)
	spec.SetLabel(fleet.LabelColour, string(o.params.Colour))
	spec.SetLabel(fleet.LabelRun, o.params.Run)
	spec.SetLabel(fleet.LabelImage, o.params.Release.Image)
	spec.SetLabel(fleet.LabelBy, o.params.Release.By)
	spec.SetLabel(fleet.LabelOrder, max(o.params.Run, actions.NewID(time.Now())))
	o.params.Release.Label(spec.SetLabel)

	if o.place.Role.Name != "" {
		services.LabelRole(spec, o.toPart(), o.params.Colour)
	} else if o.place.Nth > 1 {
		spec.SetLabel(fleet.LabelReplica, fmt.Sprint(o.place.Nth))
	}

	if o.params.Source != "" || o.place.OwnImage { // the image's name does not show the release's digest
		spec.SetLabel(fleet.LabelDigest, o.params.Release.Digest)
	}
	if o.params.Migration {
		spec.SetLabel(fleet.LabelMigration, fleet.MigrationContract)
	}
	if copies != nil {
		spec.SetLabel(services.LabelCopies, strings.Join(copies, ":"))
	}
}

// startStep starts the container. One that exits immediately still counts as started; the next
// step reports why it exited. A resumed run starts it again.
func (o newContainer) startStep() actions.Step {
	started := false // used by a single lane, so no race
	return actions.Step{
		Key: services.StepStart, Name: "start " + o.target().String(), Timeout: 2*time.Minute + o.service.Drain,
		Done: func(ctx context.Context) (bool, error) {
			c, err := o.find(ctx)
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
			c, err := o.find(ctx)
			isStopped := err == nil && c != nil && c.State != docker.Running
			if isStopped && slices.Contains(c.Networks, "host") {
				err = gate.CheckPortFree(ctx, o.Engine, o.service, o.params.Colour, o.place.Nth)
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
				o.storeRecord(ctx, pr)
			}
			err = o.Start(ctx, o.name())
			started = err == nil
			return err
		},
		Undo: func(ctx context.Context, pr actions.Progress) error {
			if err := o.checkUnused(ctx); err != nil {
				return err
			}
			if err := services.Drain(ctx, pr, o.Proxies(o.service.Name), o.params.Colour, o.service.Drain); err != nil {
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
			c, err := o.find(ctx)
			isRunning := c != nil && (c.State == docker.Running || c.State == docker.Restarting)
			return err == nil && !isRunning, err
		},
	}
}

// checkUnused fails if users are on the colour, or might be reaching it through an unreachable
// proxy.
func (o newContainer) checkUnused(ctx context.Context) error {
	if err := services.CheckNotStranded(ctx, o.env, o.service, o.params.Colour); err != nil {
		return err
	}
	return actions.NothingDone(services.CheckUnused(ctx, o.World, o.service, o.params.Colour))
}

// healthStep waits until the container is healthy.
func (o newContainer) healthStep() actions.Step {
	return services.Check(actions.Step{Key: services.StepHealthy, Name: "wait until " + o.target().String() + " is healthy", Timeout: o.service.Gate.Within + services.LongestStartPeriod + 2*askLimit},
		func(ctx context.Context, pr actions.Progress) error {
			err := awaitFirstStart(ctx, o.Engine, o.name(), o.service.Gate.Within)
			if err != nil {
				ctx, cancel := context.WithTimeout(ctx, askLimit)
				defer cancel()
				o.endCrashLoops(ctx, pr)
			}
			return err
		})
}

// awaitFirstStart waits until a container works. Its time begins after the start_period of its health check.
func awaitFirstStart(ctx context.Context, e *docker.Engine, name string, within time.Duration) error {
	c, err := services.FindContainer(ctx, e, fleet.Target{Name: name})
	if err == nil && c != nil { // otherwise the wait says what is wrong
		within += services.StartPeriodOf(c)
	}
	return services.AwaitHealthy(ctx, e, name, within)
}

// endCrashLoops stops the web containers of a failed release that keep crashing. They stay for their
// logs, and a resume starts them again.
func (o newContainer) endCrashLoops(ctx context.Context, pr actions.Progress) {
	for _, x := range o.listReplicas() {
		c, _ := x.find(ctx) // the step fails anyway
		isCrashing := c != nil && (c.Restarts > 0 || c.State == docker.Restarting)
		if !isCrashing || o.checkUnused(ctx) != nil {
			continue
		}

		if err := cmp.Or(o.SetPolicy(ctx, c.ID, docker.NoRestart), o.Stop(ctx, c.ID, nil)); err != nil {
			pr.Log("%s keeps restarting: %v", c.Name, err)
		}
	}
}
