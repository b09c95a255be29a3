package deploy

import (
	"cmp"
	"context"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// differenceCheck compares the release with the live one.
type differenceCheck struct {
	*look
	data dataCheck
}

// judgeDifferences says how the release differs from the live one, besides its image.
func (l differenceCheck) judgeDifferences(ctx context.Context) {
	before := len(l.Findings)
	l.judgeCommit(ctx)
	l.data.judgeStores(ctx)

	var variables record.Variables
	var liveParts []string
	for _, at := range l.st.Colour(l.st.Live).Engines {
		if live := l.findLiveRecord(ctx, at); live != nil {
			l.compareParts(ctx, at.Engine, *live, &variables)
			for _, part := range live.Parts {
				liveParts = append(liveParts, part.Role)
			}
		}
	}
	l.ChangedVariables(l.s, variables)
	if variables.Changed != nil {
		l.data.judgePasswords(ctx)
	}
	l.describeParts(distinct(liveParts))

	if digest := l.p.Release.Digest; digest != "" && digest == l.p.Was.Digest && len(l.Findings) == before {
		l.Add("digest/same", actions.Note, l.s.Name, "%s already on this release", l.liveIs())
	}

	var specs []docker.Spec
	for i, f := range l.found {
		specs = append(specs, f.spec)
		l.data.judgeWriters(l.engines[i], f.spec.Storage())
		for _, role := range f.roles {
			specs = append(specs, role.Spec)
			l.data.judgeWriters(l.engines[i], role.Storage())
		}
	}
	outsideCheck{l.env.Fleet, l.World, l.s, l.tenants}.judge(ctx, &l.Findings, specs)
}

// findLiveRecord makes one from what runs, if the live release has none on an engine.
func (l differenceCheck) findLiveRecord(ctx context.Context, at deployed.EngineColour) *record.Release {
	e, ok := l.Engine(at.Engine)
	switch {
	case at.Err != nil, at.Behind, !ok:
		return nil
	case at.Record != nil, at.Lead() == nil:
		return at.Record
	}

	has := record.Holdings{Containers: at.Web()}
	for _, role := range at.Current() {
		has.Containers = append(has.Containers, role.Container)
	}

	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	captured, err := services.Capture(ctx, e, l.s, has)
	if err != nil {
		l.Unseen("data/unread", actions.Block, at.Engine, "cannot tell whether the release keeps the live data and variables: %v", err)
	}
	return captured.Release(at.Lead().Labels[fleet.LabelRun])
}

// compareParts defines the live release again from today's files, so that its colour and tag make no difference.
func (l differenceCheck) compareParts(ctx context.Context, engine string, live record.Release, variables *record.Variables) {
	e, _ := l.Engine(engine)
	w := wish{s: l.s, engine: engine, remote: services.Remote(e), colour: live.Colour, tag: live.Version, digest: live.Digest}
	parts, err := w.roles(ctx)
	if err == nil && !l.s.Headless() {
		var web part
		web.Container, err = w.read(ctx)
		parts = append(parts, web)
	}
	if err != nil {
		l.Add("differs/unread", actions.Block, l.s.Name, "cannot tell if the release keeps the live release's data: %v", err)
		return
	}

	var inUse []string
	for _, store := range l.p.Origin.Stores {
		inUse = append(inUse, store.Source)
	}
	today := map[string]compose.Container{}
	for _, p := range parts {
		today[p.role.Name] = p.Container
		for _, m := range p.Storage() {
			inUse = append(inUse, m.Source())
		}
	}

	for _, p := range live.Parts {
		sealed, recorded := p.Sealed()
		if !recorded || p.Nth > 1 {
			continue
		}
		if spec, stays := today[p.Role]; stays {
			l.data.judgeMounts(engine, cmp.Or(p.Role, l.s.Compose.Service), sealed, spec)
			variables.Compare(sealed, live.Run, spec.Spec)
		} else {
			l.data.judgeMountsOfDropped(engine, sealed, inUse)
		}
	}
}

func (l differenceCheck) describeParts(live []string) {
	for _, name := range live {
		if _, stays := l.s.Role(name); !stays && name != "" {
			l.Lead("differs/parts", l.s.Name, "no longer has the part %s", name)
		}
	}
	for _, role := range l.s.Roles {
		if live != nil && role.Kind.Lasts() && !slices.Contains(live, role.Name) {
			l.Lead("differs/parts", l.s.Name, "gains the %s %s", role.Kind, role.Name)
		}
	}
}
