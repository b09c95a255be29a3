package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/containers"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

// ReplaceID is the ID of the action that replaces a long-lived part.
const ReplaceID = "service.replace"

// replacing holds its parameters.
type replacing struct {
	Run        string          `json:"run"`
	Service    string          `json:"service"`
	Part       need            `json:"part"`
	Recreation json.RawMessage `json:"recreation"`
}

// replaceCheck collects the findings of a replacement.
type replaceCheck struct {
	services.Tell
	s fleet.Service
}

// Replace returns the action.
func Replace(w services.World) actions.Action {
	return actions.Action{
		ID: ReplaceID, Verb: "replace", Title: "Replace a long-lived part", Takes: fleet.KindService,
		Help: "Give a database, another long-lived part or the proxy the settings in its Compose file. Its volumes stay.",
		Args: []actions.Arg{{Name: "part", Required: true, Choices: listReplaceable, Help: "its name in the Compose file, or traefik"}},
		Why:  services.Always, Build: services.Building(w, buildReplace), Rebuild: services.Rebuilding(w, replacing.plan),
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
	if err != nil {
		return nil, fmt.Errorf("replace: %w", err)
	}
	p := replacing{Run: actions.NewID(env.Now()), Service: s.Name, Part: n}
	e, _ := w.Engine(n.Engine)
	in, err := p.wish(s, e).read(ctx)
	if err != nil {
		return nil, fmt.Errorf("replace: %w", err)
	}
	p.Part.Sum = in.Sum(p.Run)

	l := &replaceCheck{s: s}
	l.ComposeNotes(l.s, in.Notes)
	if err := cmp.Or(l.judgeKeptData(ctx, e, old, in), l.judgeDataDirectory(ctx, e, old, in)); err != nil {
		return nil, fmt.Errorf("replace: %w", err)
	}
	if err := checkMajorVersion(ctx, e, old, in.Image); err != nil {
		l.Refuse("replace/major", s.Name+"/"+n.Service, "%v", err)
	}

	target := services.ContainerTarget(s, n.Engine, old.ID, old.Name)
	plan, err := containers.Redefine(ctx, env, w, target, in.Spec, p.definition(s, e))
	if err != nil {
		return nil, fmt.Errorf("replace: %w", err)
	}
	p.Recreation = plan.Params
	return l.Into(p.claim(plan, s))
}

// findPart returns a long-lived part or the proxy, and its container.
func findPart(ctx context.Context, w services.World, s fleet.Service, name string) (n need, _ *docker.Container, err error) {
	var found []*docker.Container
	proxy := slices.IndexFunc(s.Traffic, func(t fleet.Traffic) bool { return t.Name == name && t.Traefik != nil && t.Traefik.Compose != "" })
	switch {
	case proxy >= 0:
		n, _, found, err = findProxyContainers(ctx, w, s, s.Traffic[proxy])
	case !services.IsOutsideRelease(s, name):
		err = &actions.ArgumentError{Err: fmt.Errorf("%s is part of each release: deploy instead", name)}
	default:
		if found, err = services.FindLongLived(ctx, w, services.Look(ctx, w, s), name); err == nil {
			n = need{Engine: found[0].Engine, Project: found[0].Project, Service: name, Condition: isStarted}
		}
	}

	if err == nil && len(found) != 1 {
		err = fmt.Errorf("%s has %s, and needs exactly one", name, human.Count(len(found), "container"))
	}
	if err != nil {
		return n, nil, err
	}
	return n, found[0], nil
}

// judgeKeptData blocks a definition that no longer mounts the data where it is now.
func (l *replaceCheck) judgeKeptData(ctx context.Context, e *docker.Engine, old *docker.Container, in compose.Container) error {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	_, database, err := sharing.ServerOf(ctx, e, old)

	for _, m := range old.Storage {
		source, _ := in.SourceAt(m.Path)
		if in.Copies(m.Path) && slices.Contains(database, m) {
			source = "a new copy from this machine"
		}

		isKept := source == m.Source() || m.Unnamed && source == ""
		if !isKept && (m.Unnamed || holdsData(m)) {
			l.Add("replace/data", actions.Block, l.s.Name+"/"+old.Service, "would leave its data behind: %s is %.24s now, and %s in the Compose file", m.Path, m.Source(), cmp.Or(source, "not mounted"))
		}
	}
	return err
}

// judgeDataDirectory blocks a definition that makes a server look for its files elsewhere. Its image
// would set an empty database up there.
func (l *replaceCheck) judgeDataDirectory(ctx context.Context, e *docker.Engine, old *docker.Container, in compose.Container) error {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	original, err := e.Original(ctx, old.ID)
	if err != nil {
		return err
	}
	image, err := e.ImageOf(ctx, in.Image)
	if docker.IsNotFound(err) { // it is not pulled yet
		image, err = e.ImageOf(ctx, old.ImageID)
	}
	if err != nil && !docker.IsNotFound(err) {
		return err
	}

	had := original.Settings().Config
	was, will := findDataDirectory(had.Env, had.Cmd), findDataDirectory(image.Env, in.Spec.Config.Env, in.Spec.Config.Cmd)
	if was != will {
		l.Add("replace/data", actions.Block, l.s.Name+"/"+old.Service, "would leave its data behind: its data directory is %s now, and %s in the Compose file", was, will)
	}
	return nil
}

// findDataDirectory returns the last one that variables or arguments name.
func findDataDirectory(settings ...[]string) string {
	directory := "the default"
	for _, setting := range slices.Concat(settings...) {
		if name, value, _ := strings.Cut(setting, "="); name == "PGDATA" || name == "--datadir" {
			directory = sanitize.Line(path.Clean(value))
		}
	}
	return directory
}

func (p replacing) wish(s fleet.Service, e *docker.Engine) wish {
	s.Compose.Project = p.Part.Project
	return p.Part.wish(s, e, fleet.Blue, anyTag)
}

func (p replacing) definition(s fleet.Service, e *docker.Engine) containers.Definition {
	define := func(ctx context.Context) (compose.Container, error) {
		return p.Part.define(ctx, e, p.wish(s, e), p.Run)
	}
	return containers.Definition{
		Files: func(ctx context.Context) ([]docker.File, error) {
			in, err := define(ctx)
			return in.Files, err
		},
		Prepare: func(ctx context.Context, pr actions.Progress, old *docker.Container) (docker.Spec, error) {
			in, err := define(ctx)
			if err == nil {
				err = provide(ctx, pr, e, in)
			}
			if err == nil { // a tag may not have shown it
				err = checkMajorVersion(ctx, e, old, in.Image)
			}
			if err != nil {
				return in.Spec, err
			}

			unnamed, err := services.UnnamedVolumes(ctx, e, old.ID)
			in.Inherit(unnamed, slices.Collect(maps.Keys(unnamed)))
			return in.Spec, err
		},
	}
}

func (p replacing) plan(_ *actions.Env, w services.World, s fleet.Service) (*actions.Plan, error) {
	e, err := services.FindEngine(w, p.Part.Engine)
	if err != nil {
		return nil, err
	}
	plan, err := containers.RebuildRedefinition(w, p.Recreation, p.definition(s, e))
	if err != nil {
		return nil, err
	}
	return p.claim(plan, s)
}

// claim makes a container's plan one of the service, so that a hold on the service stops it.
func (p replacing) claim(plan *actions.Plan, s fleet.Service) (_ *actions.Plan, err error) {
	plan.ID = p.Run
	plan.Kind = ReplaceID
	plan.Title = fmt.Sprintf("replace %s of %s", p.Part.Service, s.Name)
	for i := range plan.Steps {
		plan.Steps[i].AddEffectsBothWays(actions.Changes.On(s.Target())...)
	}
	plan.Params, err = json.Marshal(p)
	return plan, err
}
