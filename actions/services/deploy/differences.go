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

// checkDifferences says how the release differs from the live one, besides its image. It returns the
// release's commit, and where its long-lived parts keep their data.
func checkDifferences(ctx context.Context, f *facts, needs needPlan) (record.Origin, services.Findings) {
	origin, findings := checkCommit(ctx, f)
	ck := dataCheck{f, &findings, needs}
	origin.Stores = ck.judgeStores(ctx)

	var variables record.Variables
	var liveParts []string
	for _, at := range f.liveColour().Engines {
		if live := ck.findLiveRecord(ctx, at); live != nil {
			ck.compareParts(ctx, at.Engine, *live, origin.Stores, &variables)
			for _, part := range live.Parts {
				liveParts = append(liveParts, part.Role)
			}
		}
	}

	findings.ChangedVariables(f.service, variables)
	if variables.Changed != nil {
		ck.judgePasswords(ctx)
	}
	findings.Include(checkChangedParts(f, distinct(liveParts)))
	return origin, findings
}

// checkSharedData finds the storage and the outside databases that the release would share with another service.
func checkSharedData(ctx context.Context, f *facts) (findings services.Findings) {
	var all []docker.Spec
	for i, at := range f.onEngines {
		specs := []docker.Spec{at.web.Spec}
		for _, role := range at.roles {
			specs = append(specs, role.Spec)
		}
		for _, spec := range specs {
			f.tenants.judgeWriters(&findings, f.env.Fleet, f.state.Service, f.engines[i], spec.Storage())
		}
		all = append(all, specs...)
	}

	outsideCheck{f.env.Fleet, f.World, f.service, f.tenants}.judge(ctx, &findings, all)
	return findings
}

// findLiveRecord makes one from what runs, if the live release has none on an engine.
func (ck dataCheck) findLiveRecord(ctx context.Context, at deployed.EngineColour) *record.Release {
	e, ok := ck.Engine(at.Engine)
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
	captured, err := services.Capture(ctx, e, ck.service, has)
	if err != nil {
		ck.Unseen("data/unread", actions.Block, at.Engine, "cannot tell whether the release keeps the live data and variables: %v", err)
	}
	return captured.Release(at.Lead().Labels[fleet.LabelRun])
}

// compareParts defines the live release again from today's files, so that its colour and tag make no difference.
func (ck dataCheck) compareParts(ctx context.Context, engine string, live record.Release, stores []record.Store, variables *record.Variables) {
	e, _ := ck.Engine(engine)
	w := composeQuery{service: ck.service, engine: engine, remote: services.Remote(e), colour: live.Colour, tag: live.Version, digest: live.Digest}
	parts, err := w.readRoles(ctx)
	if err == nil && !ck.service.Headless() {
		var web part
		web.Container, err = w.read(ctx)
		parts = append(parts, web)
	}

	if err != nil {
		ck.Add("differs/unread", actions.Block, ck.service.Name, "cannot tell if the release keeps the live release's data: %v", err)
		return
	}

	var inUse []string
	for _, store := range stores {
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
			ck.judgeMounts(engine, cmp.Or(p.Role, ck.service.Compose.Service), sealed, spec)
			variables.Compare(sealed, live.Run, spec.Spec)
		} else {
			ck.judgeMountsOfDropped(engine, sealed, inUse)
		}
	}
}

func checkChangedParts(f *facts, live []string) (findings services.Findings) {
	for _, name := range live {
		if _, stays := f.service.Role(name); !stays && name != "" {
			findings.Lead("differs/parts", f.service.Name, "no longer has the part %s", name)
		}
	}
	for _, role := range f.service.Roles {
		if live != nil && role.Kind.Lasts() && !slices.Contains(live, role.Name) {
			findings.Lead("differs/parts", f.service.Name, "gains the %s %s", role.Kind, role.Name)
		}
	}
	return findings
}
