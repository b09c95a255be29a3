package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	syncs "ringside/actions/registries"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/registry"
)

// imageCheck finds the release's image, and how each engine gets it.
type imageCheck struct{ *look }

// locate asks the registries and the engines that may have the image.
func (l imageCheck) locate(ctx context.Context) error {
	if l.usesRegistry() {
		l.askSyncs(ctx)
		l.askLabels(ctx)
		l.fallBackOnEngines(ctx)
	}

	if l.want.unbuilt != nil {
		l.judgeUnbuilt(*l.want.unbuilt)
		return nil
	}
	if l.copiesImage() {
		if err := l.findSource(ctx); err != nil {
			return err
		}
	}
	return l.judgeImage(l.args["sync"] == "true")
}

// askSyncs checks, concurrently, whether a sync can copy the tag to the registries that lack
// it. It does nothing if all registries agree.
func (l imageCheck) askSyncs(ctx context.Context) {
	if l.want.tag == "" || !l.differ() {
		return
	}
	type answer struct {
		bring *syncs.Bring
		err   error
	}
	answers := map[string]*answer{} // keyed by repository, since a site's engines share one
	var wg safe.Group
	for i, f := range l.found {
		repository := l.repository(l.engines[i])
		if f.err != nil || answers[repository] != nil {
			continue
		}
		a := &answer{}
		answers[repository] = a
		wg.Go("check syncs to "+repository, func() {
			a.bring, a.err = syncs.Behind(ctx, l.env.Fleet, l.registries, repository, l.want.tag)
		})
	}
	wg.Wait()
	for i := range l.found {
		if a := answers[l.repository(l.engines[i])]; a != nil {
			l.found[i].bring, l.found[i].asked = a.bring, a.err
		}
	}
}

// differ reports whether any registry lacks the image or has a different one.
func (l imageCheck) differ() bool {
	digest := ""
	for _, f := range l.found {
		switch {
		case docker.IsUnknownImage(f.resolve) || docker.IsDenied(f.resolve):
			return true
		case f.digest != "" && digest != "" && f.digest != digest:
			return true
		}
		digest = max(digest, f.digest)
	}
	return false
}

// theDigest returns the digest to deploy on all engines, and its source. In order of
// preference, that is the requested digest, the digest in an up-to-date registry, or the
// digest that a sync would copy.
func (l imageCheck) theDigest() (digest, from string) {
	if l.want.digest != "" {
		return l.want.digest, ""
	}
	for i, f := range l.found {
		if f.resolve == nil && f.digest != "" && f.bring == nil {
			return f.digest, "the registry of " + l.engines[i]
		}
	}
	for _, f := range l.found {
		if f.bring != nil {
			return f.bring.Digest, f.bring.From
		}
	}
	return "", ""
}

// askLabels reads the image's labels from the first registry that has it, unless an engine
// already has the image. An unreachable registry is not a finding, because the labels are
// checked again after the pull.
func (l imageCheck) askLabels(ctx context.Context) {
	digest, _ := l.theDigest()
	if slices.ContainsFunc(l.found, func(f found) bool { return f.has }) {
		return
	}
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	for i, f := range l.found {
		where, repository := registry.SplitImage(l.repository(l.engines[i]), l.env.Fleet.Registries)
		switch {
		case f.digest == digest:
		case f.brings(digest):
			where, repository = f.bring.From, f.bring.Repository
		default:
			continue
		}
		if r, ok := l.registries.Registry(where); ok {
			if l.labels, _ = r.Labels(ctx, repository, digest); l.labels != nil {
				return
			}
		}
	}
}

// judgeStamp blocks an image labelled for a different environment.
func (l imageCheck) judgeStamp(labels map[string]string) {
	stamp := labels[fleet.LabelEnvironment]
	if why := misplaced(stamp, l.s.Environment); stamp != "" && why != "" && l.p.Stamp != stamp { // report once, not per engine
		l.Add("stamp/environment", actions.Block, l.p.Release.Image, "%s", why)
	}
	if stamp != "" {
		l.p.Stamp = stamp
	}
}

// judgeImage checks that every engine will get the same digest and that the image is
// allowed in this environment. If sync is set, the image is first copied to registries that
// lack it.
func (l imageCheck) judgeImage(sync bool) error {
	if l.want.local != nil {
		return l.judgeLocalImage()
	}

	if l.copiesImage() {
		l.noteRelease()
		return nil
	}

	digest, from := l.theDigest()
	if digest == "" && !slices.ContainsFunc(l.found, func(f found) bool { return f.err != nil || f.asked != nil || !docker.IsUnknownImage(f.resolve) }) {
		return fmt.Errorf("deploy: no engine can pull %s; nothing was changed: the registry does not have it; push it or check the tag", l.p.Release.Image)
	}
	if digest == "" {
		errs := []error{fmt.Errorf("deploy: no engine can pull %s; nothing was changed", l.p.Release.Image)}
		for i, f := range l.found {
			errs = append(errs, fmt.Errorf("%s: %w", l.engines[i], errors.Join(f.err, f.resolve, f.asked)))
		}
		if live, err := liveImage(l.st); err == nil && live.tag == l.want.tag {
			errs = append(errs, advice.Errorf("to deploy the live image again without a registry, run: %s", deployed.CatchUp(l.s)))
		}
		return errors.Join(errs...)
	}
	l.p.Release.Digest = digest
	for i, f := range l.found {
		name := l.engines[i]
		l.judgeRegistry(name, f, from, sync)
		l.judgeStamp(f.labels)
	}
	l.judgeStamp(l.labels)
	l.noteRelease()
	return nil
}

// noteRelease says which release follows which.
func (l imageCheck) noteRelease() {
	was, _ := l.st.Colour(l.st.Live).Release()
	l.Lead("digest/release", l.s.Name, "%s on %s; %s becomes %s", l.liveIs(), services.DescribeColour(l.st.Live, was), l.colour, services.Named(l.p.Release))

	now := l.p.Release
	if isSameTag := now.Version != "" && now.Version == was.Version; isSameTag && was.Digest != "" && now.Digest != was.Digest {
		l.Lead("image/moved", l.s.Name, "the tag %s has moved: this image differs from the live one", now.Version)
	}
}

// judgeRegistry checks that an engine's registry will serve the release.
func (l imageCheck) judgeRegistry(engine string, f found, from string, sync bool) {
	digest, ref := l.p.Release.Digest, l.want.ref(l.repository(engine))
	var level actions.Level
	var text string
	switch {
	case f.engine == nil || f.err != nil || f.resolve == nil && f.digest == digest:
		return
	case f.resolve != nil && f.has:
		l.Add("registry/unchecked", actions.Note, engine, "has the image; its registry could not be checked: %v", f.resolve)
		return
	case f.brings(digest) && f.bring.Was == "":
		level, text = l.offer(f.bring, sync, fmt.Sprintf("%s:%s is not in %s yet", f.bring.Repository, f.bring.Tag, f.bring.To))
	case f.brings(digest):
		level, text = l.offer(f.bring, sync, fmt.Sprintf("%s:%s is still sha256 %s in %s, but %s in %s", f.bring.Repository, f.bring.Tag, services.Short(f.bring.Was), f.bring.To, services.Short(digest), f.bring.From))
	case docker.IsDenied(f.resolve):
		level, text = actions.Block, fmt.Sprintf("%s is not in its registry, or your login cannot read it: push it, or run docker login %s", ref, host(l.repository(engine)))
	case docker.IsUnknownImage(f.resolve):
		level, text = actions.Block, fmt.Sprintf("%s is not in its registry yet (%s): sync first, or push it there", ref, host(l.repository(engine)))
	case f.resolve != nil:
		level, text = actions.Block, fmt.Sprintf("cannot query its registry: %v", f.resolve)
	default:
		level, text = actions.Block, fmt.Sprintf("would get a different image: its registry has sha256 %s for %s, but %s has %s: sync first", services.Short(f.digest), ref, from, services.Short(digest))
	}
	if f.asked != nil {
		text += fmt.Sprintf("; cannot tell if a sync copies it: %v", f.asked)
	}
	l.Add("registry/image", level, engine, "%s", text)
	if f.brings(digest) && !sync {
		l.Offer(advice.Flag("sync"))
	}
}

func (f found) brings(digest string) bool { return f.bring != nil && f.bring.Digest == digest }

// offer adds the sync as the first step if sync is set, and otherwise suggests it.
func (l imageCheck) offer(b *syncs.Bring, sync bool, lag string) (actions.Level, string) {
	if !sync {
		return actions.Block, fmt.Sprintf("%s: sync %s can copy it first: deploy with sync (--sync)", lag, b.Sync.Name)
	}
	if !slices.ContainsFunc(l.p.Sync, func(x syncs.Bring) bool { return x.Sync.Key() == b.Sync.Key() && x.Repository == b.Repository }) {
		l.p.Sync = append(l.p.Sync, *b)
	}
	return actions.Note, fmt.Sprintf("%s: sync %s copies it first", lag, b.Sync.Name)
}

func host(repository string) string {
	first, _, ok := strings.Cut(repository, "/")
	if ok && strings.ContainsAny(first, ".:") {
		return first
	}
	return "docker.io"
}

// misplaced returns the reason an image with the environment label stamp may not run in
// environment, or "" if it may.
func misplaced(stamp, environment string) string {
	if fleet.Misplaced(stamp, environment) {
		return fmt.Sprintf("the image is labelled for %s, but this is production", stamp)
	}
	return ""
}
