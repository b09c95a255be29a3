package images

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/impact/stock"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// params holds a plan's parameters as stored in the ledger.
type params struct {
	Title string `json:"title"`
	Items []item `json:"items"`
}

// item is an image or volume as it was when the plan was built.
type item struct {
	fleet.Target
	Short   string    `json:"short"`
	Frees   int64     `json:"frees"` // bytes freed, once the preceding items are removed
	Image   string    `json:"image,omitempty"`
	Tags    []string  `json:"tags,omitempty"`
	Digests []string  `json:"digests,omitempty"`
	Copy    string    `json:"copy,omitempty"` // the one of Digests that a registry confirmed
	Created time.Time `json:"created,omitzero"`
}

func paramsOf(verb string, r stock.Removal, copies map[*stock.Item]string) (p params) {
	engines := map[string]bool{}
	for i, it := range r.Items {
		x := item{Target: it.Target, Short: it.Target.Scope + "/" + it.Short(), Frees: r.Frees[i], Created: it.Created}
		if it.Image != nil {
			x.Image, x.Tags, x.Digests, x.Copy = it.Image.ID, it.Image.Tags, namesToAsk(it.Image), copies[it]
		}
		p.Items, engines[x.Scope] = append(p.Items, x), true
	}
	first := p.Items[0]
	what := human.Count(len(p.Items), first.Kind) + " on " + first.Scope
	switch {
	case len(p.Items) == 1:
		what = first.Short
	case len(engines) > 1:
		what = human.Count(len(p.Items), first.Kind) + " on " + human.Count(len(engines), "engine")
	}
	p.Title = fmt.Sprintf("%s %s: frees %s", verb, what, r.Amount())
	return p
}

// removeLimit is the timeout for one removal. An engine deletes the files before it
// responds.
const removeLimit = 10 * time.Minute

// plan builds the plan from its parameters alone. The steps run one at a time, because an
// image must be removed before the image that it was built on.
func (p params) plan(kind string, engines Engines) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	plan := &actions.Plan{Kind: kind, Title: p.Title, Params: raw, Parallel: 1, StopAt: 3, SpansEnvironments: kind == fleet.KindImage+".prune"}
	for _, it := range p.Items {
		e, ok := engines.Engine(it.Scope)
		if !ok {
			return nil, fmt.Errorf("engine %s is not in the fleet any more", it.Scope)
		}
		step := it.volumeStep(e)
		if it.Image != "" {
			step = it.imageStep(e)
		}
		step.Target, step.Timeout, step.Name = it.Target, removeLimit, fmt.Sprintf("remove %s (%s)", it.Short, human.Size(it.Frees))
		plan.Targets, plan.Steps = append(plan.Targets, it.Target), append(plan.Steps, step)
	}
	return plan, nil
}

func (it item) imageStep(e *docker.Engine) actions.Step {
	return actions.Step{Final: "a removed image must be pulled or built again",
		Done:    func(ctx context.Context) (bool, error) { return e.LacksImage(ctx, it.Image) },
		Effects: actions.Destroys.On(it.Target),
		Requires: []actions.Precondition{{Text: "the image has no new tag", Holds: func(ctx context.Context) error {
			tags, err := e.Names(ctx, it.Image)
			if i := slices.IndexFunc(tags, func(tag string) bool { return !slices.Contains(it.Tags, tag) }); i >= 0 {
				return actions.LeftOut(errors.New("kept: it was tagged " + tags[i] + " after the plan was made"))
			}
			return err
		}}, {Text: "a registry still has the image", Holds: func(ctx context.Context) error {
			if it.Copy == "" { // the plan did not rely on one
				return nil
			}
			ctx, cancel := context.WithTimeout(ctx, askLimit)
			defer cancel()
			if err := served(ctx, e, it.Copy); err != nil {
				return actions.LeftOut(errors.New("kept: its registry no longer confirms that it has the image: " + fleet.Reason(err)))
			}
			return nil
		}}},
		Do: func(ctx context.Context, pr actions.Progress) error {
			for _, d := range it.Digests {
				if d == it.Copy {
					pr.Detail("to restore it, pull %s", d)
				} else {
					pr.Log("it was known as %s, which no registry has confirmed", d)
				}
			}
			return unlessNeeded(e.DropImage(ctx, it.Image))
		}}
}

func (it item) volumeStep(e *docker.Engine) actions.Step {
	return actions.Step{Final: "the data in a removed volume is lost",
		Done: func(ctx context.Context) (bool, error) {
			now, err := e.VolumeUsers(ctx, it.Name)
			return err == nil && len(now) == 0, err
		},
		Effects: actions.Destroys.On(it.Target),
		Requires: []actions.Precondition{{Text: "it is the same volume, and unused", Holds: func(ctx context.Context) error {
			now, err := e.VolumeUsers(ctx, it.Name)
			switch {
			case len(now) == 0:
				return cmp.Or(err, actions.LeftOut(errors.New("it is already gone")))
			case !now[0].Created.Equal(it.Created):
				return actions.LeftOut(errors.New("kept: it was changed or recreated after the plan was made"))
			}
			if users := slices.Concat(now[0].Users, now[0].Listed); len(users) > 0 { // the engine only protects a volume that is mounted by name
				return actions.LeftOut(errors.New("kept: " + users[0].Name + " needs it now"))
			}
			return err
		}}},
		Do: func(ctx context.Context, _ actions.Progress) error {
			return unlessNeeded(e.RemoveVolume(ctx, it.Name))
		}}
}

// unlessNeeded turns the engine's refusal to remove an item in use into a skipped step.
func unlessNeeded(err error) error {
	if docker.IsConflict(err) {
		return actions.LeftOut(errors.New("kept, because it is needed now: " + fleet.Reason(err)))
	}
	return err
}
