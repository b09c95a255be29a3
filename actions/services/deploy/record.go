package deploy

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// listOnEngine returns all containers that the deploy creates on the engine.
func (o newContainer) listOnEngine() (all []newContainer) {
	for _, pl := range slices.Concat(o.params.Places, o.params.Roles) {
		if pl.Engine != o.place.Engine {
			continue
		}

		sibling := o
		sibling.place = pl
		if pl.Role.Name == "" {
			all = append(all, sibling.listReplicas()...)
		} else {
			all = append(all, sibling)
		}
	}
	return all
}

func (o newContainer) toPart() record.Part {
	return record.Part{Name: o.name(), Role: o.place.Role.Name, Kind: o.place.Role.Kind, Nth: o.place.Nth, Sum: o.place.Sum, Files: o.place.FilesSum, Volumes: o.place.Volumes[o.place.Nth]}
}

// draftHistory returns the engine's history with the new release in it. It is made once: the steps on one
// engine never run at the same time.
func (o newContainer) draftHistory(ctx context.Context) (record.History, error) {
	made := cmp.Or(o.params.drafts[o.place.Engine], &record.History{})
	if made.Releases != nil {
		return *made, nil
	}

	release := services.RecordOf(o.params.Release, o.params.Colour)
	release.Run = o.params.Run
	release.Contract = o.params.Migration
	release.Without = o.params.Without
	release.TakenOut = o.params.TakeOut
	release.Origin = o.params.Origin
	for _, r := range o.service.Roles {
		if r.Kind.Lasts() && slices.Contains(o.params.Without, r.Engine) {
			release.LeftOut = append(release.LeftOut, r.Name)
		}
	}

	for _, x := range o.listOnEngine() {
		part := x.toPart()
		if part.Kind != fleet.Job {
			in, err := x.define(ctx)
			if err != nil {
				return record.History{}, err
			}
			part.Settings = record.Seal(in.Spec, o.params.Run, in.Written)
		}
		release.Parts = append(release.Parts, part)
	}

	before, err := o.historySoFar(ctx, o.place.Engine)
	if err != nil {
		return record.History{}, err
	}
	*made = record.Merge(record.History{Releases: []record.Release{release}}, before)
	return *made, nil
}

// historySoFar returns an engine's history, with what the deploy adopts and all that has no record yet.
func (o newContainer) historySoFar(ctx context.Context, engine string) (record.History, error) {
	has, err := services.Holdings(ctx, services.Adopting{World: o.World, Planned: o.params.Adoptions}, engine, o.service.Name)
	if err != nil {
		return record.History{}, err
	}
	e, _ := o.World.Engine(engine)
	captured, err := services.Capture(ctx, e, o.service, has)
	return record.Merge(has.History, captured), err
}

// addVolumesAndRecord adds to a spec what only its creation needs: the volumes that it inherits, and a copy of the record.
func (o newContainer) addVolumesAndRecord(ctx context.Context, spec *docker.Spec) error {
	if volumes := o.toPart().Volumes; len(volumes) > 0 {
		image, err := o.ImageOf(ctx, o.pinnedImage())
		if err != nil {
			return err
		}
		spec.Inherit(volumes, image.Volumes)
	}

	h, err := o.draftHistory(ctx)
	spec.SetLabel(docker.LabelRecord, services.Carried(h, o.service, o.params.Run, o.params.Was.Run))
	return err
}

// storeRecord stores the record of a release whose jobs have succeeded. If that fails, the copies on its
// containers remain.
func (o newContainer) storeRecord(ctx context.Context, pr actions.Progress) {
	h, err := o.draftHistory(ctx)
	if err != nil { // the Compose file has changed since the containers were created
		h, err = o.historySoFar(ctx, o.place.Engine)
	}

	if own := h.Release(o.params.Run); err == nil && own != nil {
		release := *own
		release.Kept = true
		if o.params.Swap != nil {
			release.BeginSwap(o.params.Run, o.params.Swap.Verify)
		}
		release.Parts = slices.Clone(own.Parts)
		safe.Each("read the volumes of a part", own.Parts, safe.AllAtOnce, func(i int, part record.Part) {
			release.Parts[i].Done = part.Kind == fleet.Job
			if volumes, err := services.UnnamedVolumes(ctx, o.Engine, part.Name); err == nil {
				release.Parts[i].Volumes = volumes
			}
		})
		err = services.Amend(ctx, o.Engine, o.service.Name, func(stored *record.History) {
			*stored = record.Merge(record.History{Releases: []record.Release{release}}, h, *stored)
		})
	}
	if err != nil {
		pr.Log("warning: only its containers have the release's record: %v", err)
	}
}

// adoptElsewhere returns the steps that store adoptions on engines which get no container to carry them.
func (o newContainer) adoptElsewhere() (steps []actions.Step) {
	for _, engine := range slices.Sorted(maps.Keys(o.params.Adoptions)) {
		e, ok := o.World.Engine(engine)
		getsWebContainer := o.params.drafts[engine] != nil && !o.params.Headless
		if !ok || getsWebContainer {
			continue
		}

		step := services.Repeatable(o.service, services.StepAdopt, "adopt the Compose project on "+engine, func(ctx context.Context, _ actions.Progress) error {
			h, err := o.historySoFar(ctx, engine)
			if err != nil {
				return err
			}
			return services.Amend(ctx, e, o.service.Name, func(stored *record.History) { *stored = record.Merge(h, *stored) })
		})
		step.Timeout = actions.DefaultStepTimeout
		steps = append(steps, step)
	}
	return steps
}
