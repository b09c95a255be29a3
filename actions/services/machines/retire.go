package machines

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/instances"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/actions/services/swap"
	"ringside/backends/fleet"
)

// retireParams holds everything needed to rebuild a retire. auto_retire reads its first fields as those of any retire.
type retireParams struct {
	Run      string           `json:"run"`
	Service  string           `json:"service"`
	Live     fleet.Colour     `json:"live"`
	Release  deployed.Release `json:"release"`
	Machines removal          `json:"machines"`
}

func (x Strategy) prepareRetire(ctx context.Context, env *actions.Env, s fleet.Service) (*actions.Plan, error) {
	client, st, err := readWhole(ctx, env, x.World, s)
	if err != nil {
		return nil, fmt.Errorf("retire: nothing was changed: %w", err)
	}
	found := services.CheckProxies(st, false)
	if st.Live == "" {
		return nil, swap.Undecided("retire", st, found)
	}
	idle := st.Colour(st.Live.Other())
	if idle.Empty() {
		return nil, fmt.Errorf("retire: %w: %s is live, and the idle colour of %s is empty", actions.ErrNothingToDo, st.Live, s.Name)
	}

	found.Lead("digest/retire", s.Name, "deletes %s; %s. Users stay on %s", describeGroups(st, idle), diskWarning, st.Live)
	r, err := examineRemoval(ctx, &found, env, client, st, idle.Colour)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(r.Holds, func(h actions.Hold) bool { return h.Stands(env.Now()) }); i >= 0 {
		found.Add("hold/kept", actions.Warn, s.Name, "%s until %s: after this you cannot roll back", r.Holds[i].Why, r.Holds[i].Until.Local().Format(time.TimeOnly))
	}
	lock.Check(ctx, &found, env, x.World, s)

	p := retireParams{Run: actions.NewID(env.Now()), Service: s.Name, Live: st.Live, Machines: *r}
	p.Release, _ = idle.Release()
	plan, err := p.plan(env, x.World, s)
	if err != nil {
		return nil, err
	}
	plan.Findings = append(found.LeadingFirst(), instances.Located(s.Machines.Cloud, r.Where, plan))
	return plan, nil
}

func (p retireParams) plan(env *actions.Env, w services.World, s fleet.Service) (*actions.Plan, error) {
	client, err := services.FindCloud(w, s)
	if err != nil {
		return nil, err
	}
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}

	plan := &actions.Plan{
		ID:       p.Run,
		Kind:     retireID,
		Title:    fmt.Sprintf("retire %s %s %s", s.Name, p.Machines.Colour, p.Release.Name()),
		Outcome:  "Users stay on the live release. You cannot roll back to the retired one.",
		Params:   raw,
		Targets:  []fleet.Target{s.Target()},
		Parallel: atOnce,
		Mutex:    lock.Lock{World: w, Service: s},
	}
	p.Machines.addSteps(plan, site{env, w, s, client})
	swap.DeclareWorkOn(env, s, plan.Steps)
	return plan, nil
}
