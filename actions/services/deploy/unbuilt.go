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
}

// Ahead plans deploys of images whose digests are not known yet.
type Ahead struct {
	World      services.World
	Registries syncs.Registries
}

// Prepare runs the same checks as for any other deploy. Only the Params, Findings and Sides
// of the returned plan may be used.
func (a Ahead) Prepare(ctx context.Context, env *actions.Env, s fleet.Service, image Unbuilt, args actions.Args) (*actions.Plan, error) {
	return (&deployment{a.World, a.Registries}).prepare(ctx, env, s, wanted{tag: image.Tag, unbuilt: &image}, image.Run, args)
}

// Plan returns the plan for the parameters produced by Prepare. Its steps call digest
// whenever they run.
func (a Ahead) Plan(env *actions.Env, raw json.RawMessage, digest func() (string, error)) (*actions.Plan, error) {
	var p params
	if err := json.Unmarshal(raw, &p); err != nil {
		return nil, err
	}
	s, err := services.Find(env, fleet.Target{Name: p.Service})
	if err != nil {
		return nil, err
	}
	d := &deployment{a.World, a.Registries}
	plan, err := d.plan(env, s, p)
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
			p = p.pin(now)
			whole, err := d.plan(env, s, p)
			if err != nil {
				return actions.Step{}, err
			}
			pinned = whole.Steps
		}
		return pinned[i], nil
	}
	for i := range plan.Steps {
		late(&plan.Steps[i], func() (actions.Step, error) { return step(i) })
	}
	return plan, nil
}

// pin returns a copy of the parameters with the release's digest filled in.
func (p params) pin(digest string) params {
	p.Release.Digest, p.Sync = digest, slices.Clone(p.Sync)
	for i := range p.Sync {
		p.Sync[i].Digest = digest
	}
	if p.Swap != nil {
		sw := *p.Swap
		sw.Will.Digest, p.Swap = digest, &sw
	}
	return p
}

// late makes a step's functions delegate to the step that find returns.
func late(s *actions.Step, find func() (actions.Step, error)) {
	type (
		check = func(context.Context) (bool, error)
		act   = func(context.Context, actions.Progress) error
	)
	checks := func(s *actions.Step) []*check { return []*check{&s.Done, &s.Undone, &s.Begun} }
	acts := func(s *actions.Step) []*act { return []*act{&s.Do, &s.Undo} }
	for i, f := range checks(s) {
		if *f != nil {
			*f = func(ctx context.Context) (bool, error) {
				found, err := find()
				if err != nil {
					return false, err
				}
				return (*checks(&found)[i])(ctx)
			}
		}
	}
	for i, f := range acts(s) {
		if *f != nil {
			*f = func(ctx context.Context, pr actions.Progress) error {
				found, err := find()
				if err != nil {
					return actions.NothingDone(err)
				}
				return (*acts(&found)[i])(ctx, pr)
			}
		}
	}
}

// judgeUnbuilt checks that the image will be allowed in this environment and can be copied
// to every engine's registry.
func (l imageCheck) judgeUnbuilt(image Unbuilt) {
	l.judgeStamp(map[string]string{fleet.LabelEnvironment: image.Environment})
	if l.p.Build = image.Build; l.copiesImage() {
		l.p.Source = image.Engine
		for i, f := range l.found {
			if f.has && l.engines[i] != image.Engine { // the build checks its own engine
				l.Add("tag/exists", actions.Block, l.engines[i], "already has an image %s; choose another tag", l.p.Release.Image)
			}
		}
	}

	seen := map[string]bool{image.Repository: true}
	for _, engine := range l.engines {
		to := l.repository(engine)
		if seen[to] {
			continue
		}
		seen[to] = true
		if b := syncs.Between(l.env.Fleet, l.registries, image.Repository, to, image.Tag); b != nil {
			l.p.Sync = append(l.p.Sync, *b)
		} else {
			l.Add("registry/no-sync", actions.Block, engine, "pulls from %s, and no sync copies %s:%s there: add one under syncs: in ringside.yaml", to, image.Repository, image.Tag)
		}
	}
	was, _ := l.st.Colour(l.st.Live).Release()
	l.Lead("digest/release", l.s.Name, "%s on %s; %s gets the new image, by digest", l.liveIs(), services.DescribeColour(l.st.Live, was), l.colour)
}
