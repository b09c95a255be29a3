package deploy

import (
	"context"
	"encoding/json"
	"slices"
	"sync"

	"ringside/actions"
	syncs "ringside/actions/registries"
	"ringside/actions/services"
	"ringside/backends/fleet"
)

// Unbuilt is an image that earlier steps of the same run will build and push.
type Unbuilt struct {
	Run, Repository, Tag string
	Build, Engine        string
	Environment          string // its stamp
	Dir                  string // of its sources

	// PredictInputs returns the build.LabelInputs of an image that is built now with a tag, or "" if that is
	// unknown. It is nil if the user has asked for the build itself.
	PredictInputs func(ctx context.Context, tag string) string
}

// Ahead plans deploys of images whose digests are not known yet.
type Ahead struct {
	World      services.World
	Registries syncs.Registries
}

// Prepare runs the same checks as for any other deploy. Only the Params, Findings and Sides
// of the returned plan may be used, unless its parameters name no build.
func (a Ahead) Prepare(ctx context.Context, env *actions.Env, s fleet.Service, image Unbuilt, args actions.Args) (*actions.Plan, error) {
	return (&deployment{a.World, a.Registries}).prepare(ctx, env, s, imageRequest{tag: image.Tag, unbuilt: &image}, image.Run, args)
}

// Plan returns the plan for the parameters produced by Prepare. Its steps call digest
// whenever they run. It changes the earlier steps of the run, so that they watch the live site too.
func (a Ahead) Plan(env *actions.Env, raw json.RawMessage, earlier []actions.Step, digest func() (string, error)) (*actions.Plan, error) {
	var p params
	if err := json.Unmarshal(raw, &p); err != nil {
		return nil, err
	}

	s, err := services.Find(env, fleet.Target{Name: p.Service})
	if err != nil {
		return nil, err
	}
	d := &deployment{a.World, a.Registries}
	plan, err := d.planUnwatched(env, s, p)
	if err != nil {
		return nil, err
	}

	var mu sync.Mutex
	var pinned []actions.Step // built once for each digest, because steps have state
	step := func(i int) (actions.Step, error) {
		mu.Lock()
		defer mu.Unlock()
		now, err := digest()
		if err != nil {
			return actions.Step{}, err
		}
		if pinned == nil || now != p.Release.Digest {
			p = p.withDigest(now)
			whole, err := d.planUnwatched(env, s, p)
			if err != nil {
				return actions.Step{}, err
			}
			pinned = whole.Steps
		}
		return pinned[i], nil
	}

	for i := range plan.Steps {
		delegateStep(&plan.Steps[i], func() (actions.Step, error) { return step(i) })
	}
	d.watchLiveSite(env, s, p, plan, earlier)
	return plan, nil
}

// withDigest returns a copy of the parameters with the release's digest filled in.
func (p params) withDigest(digest string) params {
	p.Release.Digest = digest
	p.Sync = slices.Clone(p.Sync)
	for i := range p.Sync {
		p.Sync[i].Digest = digest
	}
	if p.Swap != nil {
		sw := *p.Swap
		sw.Will.Digest = digest
		p.Swap = &sw
	}
	return p
}

// delegateStep makes a step's functions delegate to the step that find returns.
func delegateStep(s *actions.Step, find func() (actions.Step, error)) {
	s.Done = delegateCheck(*s, find, func(s actions.Step) stepCheck { return s.Done })
	s.Undone = delegateCheck(*s, find, func(s actions.Step) stepCheck { return s.Undone })
	s.Begun = delegateCheck(*s, find, func(s actions.Step) stepCheck { return s.Begun })
	s.Do = delegateAction(*s, find, func(s actions.Step) stepAction { return s.Do })
	s.Undo = delegateAction(*s, find, func(s actions.Step) stepAction { return s.Undo })
}

type (
	stepCheck  = func(context.Context) (bool, error)
	stepAction = func(context.Context, actions.Progress) error
)

// delegateCheck returns a function that calls one field of the step that find returns, or nil if s lacks that field.
func delegateCheck(s actions.Step, find func() (actions.Step, error), field func(actions.Step) stepCheck) stepCheck {
	if field(s) == nil {
		return nil
	}
	return func(ctx context.Context) (bool, error) {
		step, err := find()
		if err != nil {
			return false, err
		}
		return field(step)(ctx)
	}
}

// delegateAction is like delegateCheck, for Do and Undo.
func delegateAction(s actions.Step, find func() (actions.Step, error), field func(actions.Step) stepAction) stepAction {
	if field(s) == nil {
		return nil
	}
	return func(ctx context.Context, pr actions.Progress) error {
		step, err := find()
		if err != nil {
			return actions.NothingDone(err)
		}
		return field(step)(ctx, pr)
	}
}

// judgeUnbuilt checks that the image will be allowed in this environment and can be copied
// to every engine's registry.
func (ck imageSearch) judgeUnbuilt(image Unbuilt) {
	ck.judgeStamp(map[string]string{fleet.LabelEnvironment: image.Environment})
	ck.supply.build = image.Build
	if ck.copiesImage() {
		ck.supply.engine = image.Engine
		for i, f := range ck.onEngines {
			if f.hasImage && ck.engines[i] != image.Engine { // the build checks its own engine
				ck.Add("tag/exists", actions.Block, ck.engines[i], "already has an image %s; choose another tag", ck.release.Image)
			}
		}
	}

	seen := map[string]bool{image.Repository: true}
	for _, engine := range ck.engines {
		to := ck.repository(engine)
		if seen[to] {
			continue
		}
		seen[to] = true
		if b := syncs.Between(ck.env.Fleet, ck.registries, image.Repository, to, image.Tag); b != nil {
			ck.supply.syncs = append(ck.supply.syncs, *b)
		} else {
			ck.Add("registry/no-sync", actions.Block, engine, "pulls from %s, and no sync copies %s:%s there: add one under syncs: in ringside.yaml", to, image.Repository, image.Tag)
		}
	}
	was, _ := ck.liveColour().Release()
	ck.Lead("digest/release", ck.service.Name, "%s on %s; %s gets the new image, by digest", ck.liveIs(), services.DescribeColour(ck.state.Live, was), ck.colour)
}
