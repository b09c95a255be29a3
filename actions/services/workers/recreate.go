package workers

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// RecreateLimit is the timeout for recreating one container, whose image may have been pruned too.
const RecreateLimit = 10 * time.Minute

// lostPart is a part of a release that has no container.
type lostPart struct {
	record.Part
	release record.Release
	engine  *docker.Engine
	beside  []*docker.Container // the service's other containers there
	history record.History
}

func (l lostPart) String() string { return l.Called() + " on " + l.engine.Spec().Name }

// recreate creates the part's container, ready to start. It has another name until then, so that a
// killed run leaves nothing that would pass for the part.
func (l lostPart) recreate(ctx context.Context, pr actions.Progress, s fleet.Service) error {
	ctx, cancel := context.WithTimeout(ctx, RecreateLimit)
	defer cancel()

	spec, err := l.spec(ctx, pr, s)
	if err != nil {
		return err
	}

	e := l.engine
	image, err := e.ImageOf(ctx, spec.Config.Image)
	if docker.IsNotFound(err) && strings.Contains(spec.Config.Image, "@") {
		if _, err = e.PullFor(ctx, spec.Config.Image, spec.Platform, docker.Summed(pr.Amount)); err == nil {
			image, err = e.ImageOf(ctx, spec.Config.Image)
		}
	}
	if err != nil {
		return err
	}

	spec.Inherit(l.Volumes, image.Volumes)
	if l.Kind.Lasts() {
		spec.Host.RestartPolicy.Name = docker.NoRestart
		spec.Host.RestartPolicy.MaximumRetryCount = 0
	}
	if _, err := e.MakeNetworks(ctx, spec); err != nil {
		return err
	}
	if err := carryover.Remove(ctx, pr, e, l.Name+record.Unready, false, false); err != nil && !docker.IsNotFound(err) {
		return err
	}

	id, _, err := e.Create(ctx, l.Name+record.Unready, spec)
	if err != nil {
		return err
	}

	c, err := e.Get(ctx, id)
	if err == nil {
		err = e.Attach(ctx, c, spec)
	}
	if err == nil && spec.Files != nil {
		pr.Log("%s gets the current version of its copied files", l)
		err = e.Put(ctx, id, spec.Files)
	}
	if err != nil {
		return err
	}
	return e.Rename(ctx, id, l.Name)
}

// spec returns the settings that the part was deployed with.
func (l lostPart) spec(ctx context.Context, pr actions.Progress, s fleet.Service) (docker.Spec, error) {
	if l.Settings == nil {
		return l.specWithoutRecord(ctx, pr, s)
	}

	var others []docker.Spec
	for _, c := range l.beside {
		if original, err := l.engine.Original(ctx, c.ID); err == nil {
			others = append(others, original.Settings())
		}
	}

	today, unread := services.DefineToday(ctx, l.engine, s, l.release, l.Part)
	spec, err := record.Unseal(l.Settings, l.release.Run, today.Spec, others)
	if err != nil {
		return spec, errors.Join(err, unread)
	}

	if spec.Own == nil {
		spec.Own = today.Own
	}
	spec.SetLabel(docker.LabelRecord, l.carriedRecord(s))
	return spec, nil
}

// carriedRecord returns the copy of the record for the part's label. It may become the only one.
func (l lostPart) carriedRecord(s fleet.Service) string {
	other := cmp.Or(l.history.KeptIn(l.release.Colour.Other()), &l.release)
	h := record.Merge(record.History{Releases: []record.Release{l.release}}, l.history)
	return services.Carried(h, s, l.release.Run, other.Run)
}

// specWithoutRecord is for a part that was gone before its release got a record.
func (l lostPart) specWithoutRecord(ctx context.Context, pr actions.Progress, s fleet.Service) (docker.Spec, error) {
	unpinned := l.release
	unpinned.Digest = services.AnyDigest
	today, err := services.DefineToday(ctx, l.engine, s, unpinned, l.Part)
	web := slices.IndexFunc(l.beside, func(c *docker.Container) bool { return c.Labels[fleet.LabelRun] == l.release.Run })
	switch {
	case err != nil:
		return docker.Spec{}, err
	case web < 0:
		return docker.Spec{}, errors.New("its release has no record, and none of its containers is left")
	case l.Sum == "":
		pr.Log("%s has no record, so it gets the current settings from the Compose file", l)
	case l.Sum != today.Sum(l.release.Run):
		return docker.Spec{}, errors.New("it has no record, and its definition in the Compose file has changed")
	}

	today, err = services.DefineToday(ctx, l.engine, s, l.release, l.Part)
	spec := today.Clone()
	spec.Config.Image = services.PinnedImage(l.beside[web])
	for _, name := range []string{fleet.LabelService, fleet.LabelRun, fleet.LabelImage, fleet.LabelBy} {
		spec.SetLabel(name, l.beside[web].Labels[name])
	}
	deployed.ReleaseOf(l.beside[web]).Label(spec.SetLabel)
	services.LabelRole(&spec, l.Part, l.release.Colour)
	return spec, err
}
