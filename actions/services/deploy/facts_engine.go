package deploy

import (
	"cmp"
	"context"
	"fmt"

	syncs "ringside/actions/registries"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
)

// engineFacts holds what one engine and its registry have answered, and what the Compose file defines for it.
type engineFacts struct {
	engine *docker.Engine
	err    error // the engine is unreachable

	digest      string
	registryErr error
	sync        *syncs.Bring // the sync that would update the tag in its registry
	syncErr     error
	hasImage    bool
	imageID     string // only if the image is in no registry
	labels      map[string]string

	liveSize int64 // of the live image; 0 if unknown
	room     docker.ImageRoom

	missingNetworks []string
	missingVolumes  []string // external ones

	web        compose.Container
	hostname   string // replaces that of web
	roles      []part // the other roles that run on this engine
	composeErr error
}

// readEngines queries all engines concurrently.
func (f *facts) readEngines(ctx context.Context) {
	f.onEngines = make([]engineFacts, len(f.engines))
	safe.Each("read an engine of "+f.service.Name, f.engines, safe.AllAtOnce, func(i int, name string) {
		ctx, cancel := bound.Silence(ctx, askLimit)
		defer cancel()
		f.onEngines[i] = f.readEngine(ctx, name)
	})
}

func (f *facts) readEngine(ctx context.Context, name string) engineFacts {
	e, err := services.FindEngine(f.World, name)
	at := engineFacts{engine: e, err: cmp.Or(err, f.state.EngineErr(name), f.tenants[name].err)}
	if at.err != nil { // cannot tell what the deploy would replace or keep there
		return at
	}

	var needs docker.Spec
	at.composeErr = at.readDefinitions(ctx, composeQuery{service: f.service, engine: name, remote: services.Remote(e), colour: f.colour, tag: f.want.tag})
	if at.composeErr == nil {
		needs = at.joinSpecs()
	}

	var networksErr, volumesErr, imageErr, spaceErr error
	var wg safe.Group
	wg.Go("read the networks of "+name, func() { at.missingNetworks, networksErr = e.LacksNetworks(ctx, needs.NetworkNames()...) })
	wg.Go("read the volumes of "+name, func() { at.missingVolumes, volumesErr = e.LacksVolumes(ctx, needs.External...) })
	wg.Go("find the image on "+name, func() { imageErr = f.findImage(ctx, name, &at) })
	wg.Go("read the live image on "+name, func() { at.liveSize = f.readLiveSize(ctx, name, e) })
	wg.Go("read the free space of "+name, func() { at.room, spaceErr = e.ReadImageRoom(ctx) })
	wg.Wait()

	at.err = cmp.Or(networksErr, volumesErr, imageErr, spaceErr)
	return at
}

// readDefinitions reads the engine's containers from the Compose file.
func (f *engineFacts) readDefinitions(ctx context.Context, web composeQuery) (err error) {
	if !web.service.Headless() {
		if f.web, err = web.read(ctx); err != nil {
			return err
		}
	}
	if f.roles, err = web.readRoles(ctx); err != nil || f.web.Config.Hostname == "" {
		return err
	}

	otherColour := web
	otherColour.colour = web.colour.Other()
	other, err := otherColour.read(ctx)
	f.hostname = ownHostname(f.web.Spec, other.Spec, web.colour)
	if f.hostname != "" {
		text := fmt.Sprintf("other containers must reach it through the proxy: the hostname %q becomes %q, so that they do not reach the idle colour", f.web.Config.Hostname, f.hostname)
		f.web.Notes = append(f.web.Notes, compose.Note{Key: "hostname", Risk: compose.Noticeable, Text: text})
	}
	return err
}

// findImage fills in what an engine and its registry know of the wanted image.
func (f *facts) findImage(ctx context.Context, name string, at *engineFacts) (err error) {
	repository := f.repository(name)
	switch {
	case f.want.local[name] != "":
		_, _ = at.inspectImage(ctx, f.want.local[name]) // judgeLocalImage reports that it is missing
		return nil
	case f.copiesImage():
		at.imageID, err = at.inspectImage(ctx, f.want.displayName(repository))
		return err
	case f.want.live && f.want.local == nil:
		if _, err := at.engine.ImageOf(ctx, f.want.ref(repository)); err == nil {
			at.digest = f.want.digest
		}
	}

	if f.usesRegistry() && at.digest == "" {
		at.digest, at.registryErr = at.engine.Resolve(ctx, f.want.ref(repository))
	}
	if digest := cmp.Or(at.digest, f.want.digest); digest != "" {
		_, err = at.inspectImage(ctx, repository+"@"+digest)
	}
	return err
}

// inspectImage notes whether the engine has an image, and its labels. A missing image is no error.
func (f *engineFacts) inspectImage(ctx context.Context, ref string) (id string, _ error) {
	image, err := f.engine.ImageOf(ctx, ref)
	if docker.IsNotFound(err) {
		return "", nil
	}
	f.hasImage = err == nil
	f.labels = image.Labels
	return image.ID, err
}

// readLiveSize returns the size of the live image on an engine, or 0 if that is unknown.
func (f *facts) readLiveSize(ctx context.Context, name string, e *docker.Engine) int64 {
	live, _ := f.liveColour().On(name)
	if live.Lead() == nil {
		return 0
	}
	img, _ := e.ImageOf(ctx, live.Lead().ImageID) // it only refines the estimate of the space needed
	return img.Size
}
