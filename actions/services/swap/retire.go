package swap

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/actions/services/workers"
	"ringside/backends/base/bound"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// retired holds everything needed to rebuild a retire plan.
type retired struct {
	Run        string           `json:"run"`
	Service    string           `json:"service"`
	Live       fleet.Colour     `json:"live"`
	Release    deployed.Release `json:"release"`
	Containers []doomed         `json:"containers"`
	Holds      []actions.Hold   `json:"holds,omitempty"`
	Takeover   []string         `json:"takeover,omitempty"`
	Silent     []string         `json:"silent,omitempty"`   // proxies unreachable at planning time
	Behind     []string         `json:"behind,omitempty"`   // proxies that missed a switch; their users are moved off the old colour first
	Recorded   []string         `json:"recorded,omitempty"` // engines whose record could bring the colour back
	Images     []oldImage       `json:"images,omitempty"`
}

// doomed is a container to be removed.
type doomed struct {
	fleet.Target
	Running bool   `json:"running"`
	Policy  string `json:"policy,omitempty"` // its restart policy
	Role    bool   `json:"role,omitempty"`   // a worker or singleton
}

// retire removes the idle colour, and leftovers from earlier deploys in either colour.
func retire(w services.World) actions.Action {
	return actions.Action{
		ID: "service.retire", Verb: "retire", Title: "Retire the old colour", Takes: fleet.KindService,
		Menu: actions.Menu{Group: actions.GroupRelease},
		Help: "Remove a service's idle colour. After this you cannot roll back to it.",
		Args: []actions.Arg{keepImagesArg},
		Why: func(env *actions.Env, targets []fleet.Target) string {
			st := watched(env, targets)
			if st.Live == "" || !known(&st.Blue) || !known(&st.Green) || !st.Colour(st.Live.Other()).Empty() || leftovers(st.Colour(st.Live)) {
				return ""
			}
			return fmt.Sprintf("%s is live, and the idle colour of %s is empty", st.Live, st.Name)
		},
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			s, err := services.Find(env, targets[0])
			if err != nil {
				return nil, err
			}
			return buildRetire(ctx, env, w, s, args)
		},
		Rebuild: services.Rebuilding(w, retired.plan),
	}
}

// leftovers reports whether a colour has containers left by earlier deploys.
func leftovers(c *deployed.ColourState) bool {
	return slices.ContainsFunc(c.Engines, func(p deployed.EngineColour) bool { return len(p.Others)+len(replacedRoles(p)) > 0 })
}

// replacedRoles returns the stopped workers and singletons of a colour's earlier releases.
func replacedRoles(place deployed.EngineColour) []deployed.Role {
	lead := place.Lead()
	return slices.DeleteFunc(slices.Clone(place.Roles), func(r deployed.Role) bool {
		replaced := lead != nil && r.Run() != lead.Labels[fleet.LabelRun]
		return !replaced || r.Active() || !r.Kind().Lasts()
	})
}

func buildRetire(ctx context.Context, env *actions.Env, w services.World, s fleet.Service, args actions.Args) (*actions.Plan, error) {
	st := services.Now(ctx, env, w, s)
	var t services.Findings
	t.Include(services.CheckProxies(st, false))
	if st.Live == "" {
		return nil, Undecided("retire", st, t)
	}
	old := st.Colour(st.Live.Other())
	if !old.Empty() {
		t.Include(services.CheckSilentProxies(st, actions.Block, fmt.Sprintf("its users may still be on %s and would lose service", old.Colour)))
	}
	p := retired{Run: actions.NewID(env.Now()), Service: s.Name, Live: st.Live, Silent: st.Silent, Behind: st.Behind}
	p.Release, _ = old.Release()
	for _, place := range old.Engines {
		if place.Err != nil {
			t.Unseen("engine/unread", actions.Block, place.Engine, "cannot be read, so its %s containers stay: %v", old.Colour, place.Err)
		}
		if place.History.KeptIn(old.Colour) != nil {
			p.Recorded = append(p.Recorded, place.Engine)
		}
		for _, c := range slices.Concat(place.Web(), place.Others) {
			p.add(s, place, c)
		}
		for _, r := range place.Roles {
			if r.Kind().Lasts() { // a job's container shows that it has run, until a later deploy removes it
				p.add(s, place, r.Container)
				p.Containers[len(p.Containers)-1].Running, p.Containers[len(p.Containers)-1].Role = r.Active(), true
			}
		}
	}
	for _, place := range st.Colour(st.Live).Engines {
		for _, c := range place.Others {
			if c.State != docker.Running {
				p.add(s, place, c)
			}
		}
		for _, r := range replacedRoles(place) {
			p.add(s, place, r.Container)
			p.Containers[len(p.Containers)-1].Role = true
		}
	}
	if keep, err := strconv.Atoi(args[keepImagesArg.Name]); err == nil {
		st.History = record.Merge(st.History, services.HistoryIn(services.Runs(ctx, env, s), s))
		p.findOldImages(ctx, w, &t, st.Service, keep)
	}
	if len(p.Containers)+len(p.Recorded)+len(p.Images) == 0 {
		return nil, fmt.Errorf("retire: %w: %s is live, and the idle colour of %s is empty", actions.ErrNothingToDo, st.Live, s.Name)
	}
	var err error
	if p.Holds, err = HoldsOn(ctx, env, old); err != nil {
		return nil, err
	}
	if !old.Empty() {
		t.Add("digest/retire", actions.Note, s.Name, "removes %s %s; users stay on %s", old.Colour, services.Named(p.Release), st.Live)
	}
	for _, h := range p.Holds {
		if h.KeepsColour() && h.Stands(env.Now()) {
			t.Add("hold/kept", actions.Warn, h.Target.String(), "%s until %s: after this you cannot roll back", h.Why, h.Until.Local().Format(time.TimeOnly))
			break
		}
	}
	t.Include(services.CheckUnproven(services.Runs(ctx, env, s), st.Service, old))
	t.Include(services.CheckOpenSessions(st.Service, old))
	t.Include(workers.CheckIdleRoles(st.Service, old, nil))
	p.Takeover = lock.Check(ctx, &t, env, w, s)
	plan, err := p.plan(env, w, s)
	if err == nil {
		plan.Findings = t
	}
	return plan, err
}

func (p *retired) add(s fleet.Service, place deployed.EngineColour, c *docker.Container) {
	p.Containers = append(p.Containers, doomed{Target: services.ContainerTarget(s, place.Engine, c.ID, c.Name), Running: c.State == docker.Running, Policy: c.Policy})
}

func (p retired) plan(env *actions.Env, w services.World, s fleet.Service) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	plan := &actions.Plan{ID: p.Run, Kind: "service.retire", Params: raw, Targets: []fleet.Target{s.Target()}, Parallel: 8,
		Outcome: "Users stay on the live release. You cannot roll back to the retired one.",
		Title:   fmt.Sprintf("retire %s %s %s", s.Name, p.Live.Other(), p.Release.Name()),
		Mutex:   lock.Lock{World: w, Service: s, Takeover: p.Takeover}}
	before, err := Follow(env, w, s, p.Behind, p.Live)
	if err != nil {
		return nil, err
	}
	stage := min(1, len(before))
	sure := stillLive(env, w, s, p)
	sure.Stage = stage
	plan.Steps = append(before, sure)
	for _, c := range p.Containers {
		e, ok := w.Engine(c.Scope)
		if !ok {
			return nil, fmt.Errorf("engine %s of container %s is not in the fleet any more", c.Scope, c.Name)
		}
		if c.Running {
			st := services.Stop(w, e, s, p.Live.Other(), c.Target, c.Policy, "stop "+c.String())
			if c.Role {
				st = workers.StopRole(e, c.Target)
			}
			st.Stage = stage + 1
			plan.Steps = append(plan.Steps, st)
		}
		st := services.Remove(e, c.Target, "remove "+c.String())
		st.Stage = stage + 2
		st.Effects = append(st.Effects, actions.Effect{Verb: actions.Changes, Target: s.Target(), Detail: retiredOn{e}})
		plan.Steps = append(plan.Steps, st)
	}
	for _, st := range p.cleanUp(w, s) {
		st.Stage = stage + 3
		plan.Steps = append(plan.Steps, st)
	}
	if len(p.Holds) > 0 {
		st := Release(env, s, p.Holds)
		st.Stage = stage + 3
		plan.Steps = append(plan.Steps, st)
	}

	DeclareWorkOn(env, s, plan.Steps)
	return plan, nil
}

// retiredOn is the Detail of a step that removes a retired container from an engine.
type retiredOn struct{ *docker.Engine }

// checkRetiredEngines stops a run that could remove a colour from only some of its engines.
func checkRetiredEngines(ctx context.Context, _ *actions.Env, plan *actions.Plan) actions.Answer {
	if !plan.Continues() { // a new plan has just read them
		return actions.DoesNotApply
	}

	var t services.Findings
	for _, e := range actions.DetailsOf[retiredOn](plan) {
		ctx, cancel := bound.Silence(ctx, livestate.AnswerLimit)
		if _, _, err := e.Ping(ctx); err != nil {
			t.Unseen("engine/unread", actions.Block, e.Spec().Name, "cannot be read, so its containers stay: %v", err)
		}
		cancel()
	}
	return actions.FoundIfAny(t)
}

// stillLive checks that the live colour has not changed since planning, so that a colour is
// not removed while someone is swapping to it.
func stillLive(env *actions.Env, w services.World, s fleet.Service, p retired) actions.Step {
	return services.Check(actions.Step{Target: s.Target(), Key: services.StepStillLive, Name: fmt.Sprintf("check that users are on %s", p.Live)},
		func(ctx context.Context, _ actions.Progress) error {
			st := services.Now(ctx, env, w, s)
			if s.Headless() && st.Live != p.Live {
				return fmt.Errorf("%s is no longer known to be live; make a new plan", p.Live)
			}
			for _, x := range st.Proxies {
				if x.View == nil && slices.Contains(p.Silent, x.Name) {
					continue // the user chose to ignore this proxy
				}
				if x.View == nil || x.View.Live != p.Live || !x.View.Agrees() || x.View.Splits() {
					return fmt.Errorf("not all users are on %s: %s", p.Live, orLive(x))
				}
			}
			return nil
		})
}

func orLive(x deployed.ProxyState) string {
	switch {
	case x.View == nil:
		return x.Name + " does not answer"
	case x.View.Splits():
		return fmt.Sprintf("%s sends %d %% to %s", x.Name, x.View.Canary.Percent, x.View.Canary.To)
	case !x.View.Agrees():
		return fmt.Sprintf("%s sends users to %s, but its saved config says %s", x.Name, x.View.LiveName, x.View.KeptName)
	}
	return fmt.Sprintf("%s sends users to %s", x.Name, x.View.LiveName)
}
