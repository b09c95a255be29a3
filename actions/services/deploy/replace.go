package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"ringside/actions"
	"ringside/actions/containers"
	"ringside/actions/services"
	"ringside/actions/services/backup"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// ReplaceID is the ID of the action that replaces a long-lived part.
const ReplaceID = "service.replace"

// replaceParams holds its parameters.
type replaceParams struct {
	Run        string          `json:"run"`
	Service    string          `json:"service"`
	Part       dependency      `json:"part"`
	Recreation json.RawMessage `json:"recreation"`

	Upgrade   *backup.Upgrade `json:"upgrade,omitempty"`
	Passwords string          `json:"passwords,omitempty"` // the kind of the server, if they change
	LocksOut  bool            `json:"locks_out,omitempty"` // the live release has the old one
	IsEmpty   bool            `json:"empty,omitempty"`     // it has never started
}

// Replace returns the action.
func Replace(w services.World) actions.Action {
	return actions.Action{
		ID: ReplaceID, Verb: "replace", Title: "Replace a long-lived part", Takes: fleet.KindService,
		Menu: actions.Menu{Group: actions.GroupData},
		Help: "Recreate a database, another long-lived part or the proxy with the settings in its Compose file. Its data is kept. A new major version gets a copy of the data.",
		Args: []actions.Arg{{Name: "part", Required: true, Choices: listReplaceable, Help: "its name in the Compose file, or traefik"}},
		Why:  services.Always, Build: services.Building(w, buildReplace), Rebuild: services.Rebuilding(w, replaceParams.plan),
	}
}

func listReplaceable(env *actions.Env, targets []fleet.Target) (choices []actions.Choice) {
	s, _ := env.Fleet.Service(targets[0].Name)
	for _, role := range s.Roles {
		if role.Kind == fleet.LongLived {
			choices = append(choices, actions.Choice{Value: role.Name})
		}
	}
	for _, t := range s.Traffic {
		if t.Traefik != nil && t.Traefik.Compose != "" {
			choices = append(choices, actions.Choice{Value: t.Name, Note: "the proxy"})
		}
	}
	return choices
}

func buildReplace(ctx context.Context, env *actions.Env, w services.World, s fleet.Service, args actions.Args) (*actions.Plan, error) {
	n, old, err := findPart(ctx, w, s, args["part"])
	if errors.Is(err, services.ErrNoPart) && s.Compose.Project == "" { // a first deploy that fails early records none
		if s.Compose.Project, err = FindProject(ctx, env.Fleet, w, s); err == nil {
			n, old, err = findPart(ctx, w, s, args["part"])
		}
	}
	if err != nil {
		return nil, fmt.Errorf("replace: %w", err)
	}

	p := replaceParams{Run: actions.NewID(env.Now()), Service: s.Name, Part: n}
	e, _ := w.Engine(n.Engine)
	in, err := p.query(s, e).read(ctx)
	if err != nil {
		return nil, fmt.Errorf("replace: %w", err)
	}
	p.Part.Sum = in.Sum(p.Run)

	l := &replaceCheck{service: s, engine: e, old: old, defined: in}
	l.ComposeNotes(s, in.Notes)
	if err := l.judge(ctx, env, w, &p); err != nil {
		return nil, fmt.Errorf("replace: %w", err)
	}

	target := services.ContainerTarget(s, n.Engine, old.ID, old.Name)
	plan, err := containers.Redefine(ctx, env, w, target, in.Spec, p.definition(s, e))
	if err != nil {
		return nil, fmt.Errorf("replace: %w", err)
	}
	p.Recreation = plan.Params
	return l.Into(p.adoptPlan(plan, env, w, s))
}

// findPart returns a long-lived part or the proxy, and its container.
func findPart(ctx context.Context, w services.World, s fleet.Service, name string) (n dependency, _ *docker.Container, err error) {
	var found []*docker.Container
	proxy := slices.IndexFunc(s.Traffic, func(t fleet.Traffic) bool { return t.Name == name && t.Traefik != nil && t.Traefik.Compose != "" })
	switch {
	case proxy >= 0:
		n, _, found, err = findProxyContainers(ctx, w, s, s.Traffic[proxy])
	case !services.IsOutsideRelease(s, name):
		err = &actions.ArgumentError{Err: fmt.Errorf("%s is part of each release: deploy instead", name)}
	default:
		st := services.Look(ctx, w, s)
		if move := st.History.Restore; move.Unfinished && move.Upgrades == name {
			return n, nil, advice.Errorf("run %s has not finished moving its data; on the machine that started it, resume that run, or roll it back: %s. Without that machine, see \"An upgrade that was cut short\" in the guide on backups", move.Run, advice.Command("runs rollback", move.Run))
		}
		if found, err = services.FindLongLived(ctx, w, st, name); err == nil {
			n = dependency{Engine: found[0].Engine, Project: found[0].Project, Service: name, Condition: isStarted}
		}
	}

	if err == nil && len(found) != 1 {
		err = fmt.Errorf("%s has %s, and needs exactly one; if a replacement was interrupted, resume it or roll it back: see %s",
			name, human.Count(len(found), "container"), advice.Command("runs list"))
	}
	if err != nil {
		return n, nil, err
	}
	return n, found[0], nil
}

func (p replaceParams) query(s fleet.Service, e *docker.Engine) composeQuery {
	s.Compose.Project = p.Part.Project
	return p.Part.query(s, e, fleet.Blue, anyTag)
}

func (p replaceParams) definition(s fleet.Service, e *docker.Engine) containers.Definition {
	define := func(ctx context.Context) (compose.Container, error) {
		return p.Part.define(ctx, e, p.query(s, e), p.Run)
	}
	return containers.Definition{
		Files: func(ctx context.Context) ([]docker.File, error) {
			in, err := define(ctx)
			return in.Files, err
		},
		Prepare: func(ctx context.Context, pr actions.Progress, old *docker.Container) (docker.Spec, error) {
			in, err := define(ctx)
			if err == nil {
				err = provideImageAndNetworks(ctx, pr, e, in)
			}
			if err == nil && p.Upgrade == nil { // a tag may not have shown it
				err = checkMajorVersion(ctx, e, old, in.Image)
			}
			if err == nil && p.IsEmpty && !hasNeverStarted(ctx, e, old) {
				err = errors.New("data has been written to it in the meantime; make a new plan")
			}
			if err != nil || p.Upgrade != nil || p.IsEmpty {
				return in.Spec, err
			}

			unnamed, err := services.UnnamedVolumes(ctx, e, old.ID)
			in.Inherit(unnamed, slices.Collect(maps.Keys(unnamed)))
			return in.Spec, err
		},
	}
}

func (p replaceParams) plan(env *actions.Env, w services.World, s fleet.Service) (*actions.Plan, error) {
	e, err := services.FindEngine(w, p.Part.Engine)
	if err != nil {
		return nil, err
	}
	plan, err := containers.RebuildRedefinition(w, p.Recreation, p.definition(s, e))
	if err != nil {
		return nil, err
	}
	return p.adoptPlan(plan, env, w, s)
}

// adoptPlan makes a container's plan one of the service, so that a hold on the service stops it.
func (p replaceParams) adoptPlan(plan *actions.Plan, env *actions.Env, w services.World, s fleet.Service) (_ *actions.Plan, err error) {
	if p.Upgrade != nil {
		if err := p.Upgrade.AddTo(plan, env, w, s); err != nil {
			return nil, err
		}
	}
	if p.Passwords != "" {
		e, _ := w.Engine(p.Part.Engine)
		p.addPasswordStep(plan, e, services.RedeployLine(env.Fleet, s))
	}

	plan.ID = p.Run
	plan.Kind = ReplaceID
	plan.Title = fmt.Sprintf("replace %s of %s", p.Part.Service, s.Name)
	for i := range plan.Steps {
		plan.Steps[i].AddEffectsBothWays(actions.Changes.On(s.Target())...)
	}
	plan.Params, err = json.Marshal(p)
	return plan, err
}
