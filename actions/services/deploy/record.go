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

// parts returns all containers that the deploy creates on the engine.
func (o on) parts() (all []on) {
	for _, pl := range slices.Concat(o.p.Places, o.p.Roles) {
		x := o
		switch x.place = pl; {
		case pl.Engine != o.place.Engine:
		case pl.Role.Name == "":
			all = append(all, x.web()...)
		default:
			all = append(all, x)
		}
	}
	return all
}

func (o on) part() record.Part {
	return record.Part{Name: o.name(), Role: o.place.Role.Name, Kind: o.place.Role.Kind, Nth: o.place.Nth, Sum: o.place.Sum, Files: o.place.FilesSum, Volumes: o.place.Volumes[o.place.Nth]}
}

// draft returns the engine's history with the new release in it. It is made once: the steps on one
// engine never run at the same time.
func (o on) draft(ctx context.Context) (record.History, error) {
	made := cmp.Or(o.p.drafts[o.place.Engine], &record.History{})
	if made.Releases != nil {
		return *made, nil
	}

	release := services.RecordOf(o.p.Release, o.p.Colour)
	release.Run, release.Contract, release.Without, release.TakenOut = o.p.Run, o.p.Migration, o.p.Without, o.p.TakeOut
	release.Origin = o.p.Origin
	for _, r := range o.s.Roles {
		if r.Kind.Lasts() && slices.Contains(o.p.Without, r.Engine) {
			release.LeftOut = append(release.LeftOut, r.Name)
		}
	}

	for _, x := range o.parts() {
		part := x.part()
		if part.Kind != fleet.Job {
			in, err := x.define(ctx)
			if err != nil {
				return record.History{}, err
			}
			part.Settings = record.Seal(in.Spec, o.p.Run, in.Written)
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
func (o on) historySoFar(ctx context.Context, engine string) (record.History, error) {
	has, err := services.Holdings(ctx, services.Adopting{World: o.World, Planned: o.p.Adoptions}, engine, o.s.Name)
	if err != nil {
		return record.History{}, err
	}
	e, _ := o.World.Engine(engine)
	captured, err := services.Capture(ctx, e, o.s, has)
	return record.Merge(has.History, captured), err
}

// finish adds to a spec what only its creation needs: the volumes that it inherits, and a copy of the record.
func (o on) finish(ctx context.Context, spec *docker.Spec) error {
	if volumes := o.part().Volumes; len(volumes) > 0 {
		image, err := o.ImageOf(ctx, o.pinned())
		if err != nil {
			return err
		}
		spec.Inherit(volumes, image.Volumes)
	}

	h, err := o.draft(ctx)
	spec.SetLabel(docker.LabelRecord, services.Carried(h, o.s, o.p.Run, o.p.Was.Run))
	return err
}

// keep stores the record of a release whose jobs have succeeded. If that fails, the copies on its
// containers remain.
func (o on) keep(ctx context.Context, pr actions.Progress) {
	h, err := o.draft(ctx)
	if err != nil { // the Compose file has changed since the containers were created
		h, err = o.historySoFar(ctx, o.place.Engine)
	}

	if own := h.Release(o.p.Run); err == nil && own != nil {
		release := *own
		release.Kept, release.Parts = true, slices.Clone(own.Parts)
		safe.Each("read the volumes of a part", own.Parts, safe.AllAtOnce, func(i int, part record.Part) {
			release.Parts[i].Done = part.Kind == fleet.Job
			if volumes, err := services.UnnamedVolumes(ctx, o.Engine, part.Name); err == nil {
				release.Parts[i].Volumes = volumes
			}
		})
		err = services.Amend(ctx, o.Engine, o.s.Name, func(stored *record.History) {
			*stored = record.Merge(record.History{Releases: []record.Release{release}}, h, *stored)
		})
	}
	if err != nil {
		pr.Log("warning: only its containers have the release's record: %v", err)
	}
}

// adoptElsewhere returns the steps that store adoptions on engines which get no container to carry them.
func (o on) adoptElsewhere() (steps []actions.Step) {
	for _, engine := range slices.Sorted(maps.Keys(o.p.Adoptions)) {
		e, ok := o.World.Engine(engine)
		if !ok || o.p.drafts[engine] != nil && !o.p.Headless {
			continue
		}

		step := services.Repeatable(o.s, services.StepAdopt, "adopt the Compose project on "+engine, func(ctx context.Context, _ actions.Progress) error {
			h, err := o.historySoFar(ctx, engine)
			if err != nil {
				return err
			}
			return services.Amend(ctx, e, o.s.Name, func(stored *record.History) { *stored = record.Merge(h, *stored) })
		})
		step.Stage, step.Timeout = stagePrepare, actions.DefaultStepTimeout
		steps = append(steps, step)
	}
	return steps
}
