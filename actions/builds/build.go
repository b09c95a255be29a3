// Package builds implements the actions that build images and, optionally, deploy them in
// the same run. All images are built and pushed before the first service is touched.
package builds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/deploy"
	"ringside/actions/services/machines"
	"ringside/backends/base/human"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/registry"
)

// Action IDs.
const (
	RunID     = "build.run"     // takes builds
	RebuildID = "build.rebuild" // takes services
)

// Set holds the dependencies of builds. Store is a function because actions are declared
// before a fleet is loaded.
type Set struct {
	deploy.Ahead
	Store func() *build.Store

	// Deploy returns the action that also deploys in place.
	Deploy func() actions.Action
}

// Actions returns the build actions.
func (x Set) Actions() []actions.Action {
	tag := actions.Arg{Name: "image-tag", Help: "tag of the container image (default: the build's, or the date and time)", Check: func(text string) error {
		if !registry.IsTag(text) {
			return errors.New("not a valid tag")
		}
		return nil
	}}
	flag := func(name, help string) actions.Arg {
		return actions.Arg{Name: name, Help: help, Flag: true, Default: "false", Check: func(text string) error { _, err := strconv.ParseBool(text); return err }}
	}
	return []actions.Action{{
		ID: RunID, Verb: "build", Title: "Build images", Takes: fleet.KindBuild, Many: true, Local: true, Build: x.build, Rebuild: actions.Rebuilding(x.rebuild),
		Help: "Build an image with Packer or docker build, label it and push it.",
		Args: []actions.Arg{tag, flag("deploy", "then deploy it to its services and test it"), flag("swap", "then deploy it, and swap if the gate passes")},
	}, {
		ID: RebuildID, Verb: "rebuild", Title: "Rebuild, deploy and swap", Takes: fleet.KindService, Many: true, Local: true, Build: x.renew, Rebuild: actions.Rebuilding(x.rebuild),
		Help: "Rebuild the images of services on their newest base, then deploy and swap one service at a time.",
		Args: []actions.Arg{tag},
		Why: func(env *actions.Env, targets []fleet.Target) string {
			for _, t := range targets {
				if _, _, err := Of(env.Fleet, t.Name); err != nil && !isInPlace(env.Fleet, t.Name) {
					return err.Error()
				}
			}
			return ""
		},
	}}
}

func runsImage(s fleet.Service, b fleet.Build) bool {
	if s.Machines != nil {
		return s.Machines.Build == b.Name
	}
	for _, image := range s.Images {
		if image == b.Repository {
			return true
		}
	}
	return s.Image == b.Repository
}

// Of returns a service and the build that produces its image. If several builds use the
// service's repository, exactly one of them must match its environment.
func Of(f *fleet.Fleet, name string) (fleet.Service, fleet.Build, error) {
	s, err := services.Find(&actions.Env{Fleet: f}, fleet.Target{Name: name})
	if err != nil {
		return s, fleet.Build{}, err
	}
	found := slices.DeleteFunc(slices.Clone(fleet.Builds.Of(f)), func(b fleet.Build) bool { return !runsImage(s, b) })
	if len(found) == 0 && s.Machines != nil {
		return s, fleet.Build{}, fmt.Errorf("no build produces the image of %s: set build: under its machines: in ringside.yaml", s.Name)
	}
	if len(found) == 0 {
		return s, fleet.Build{}, fmt.Errorf("no build produces %s, the image of %s: add one under builds: in ringside.yaml", s.Image, s.Name)
	}
	if len(found) > 1 {
		found = slices.DeleteFunc(found, func(b fleet.Build) bool { return !fleet.SameEnvironment(b.Environment, s.Environment) })
	}
	if len(found) != 1 {
		return s, fleet.Build{}, fmt.Errorf("several builds produce the image of %s: set the service's environment on exactly one of them", s.Name)
	}
	return s, found[0], nil
}

// Services returns the services that a build is deployed to: those in its environment that
// run its image.
func Services(f *fleet.Fleet, b fleet.Build) []fleet.Service {
	return slices.DeleteFunc(slices.Clone(f.Services), func(s fleet.Service) bool {
		return !runsImage(s, b) || b.Environment != "" && !fleet.SameEnvironment(s.Environment, b.Environment)
	})
}

// order specifies a build and, optionally, one service to deploy its image to.
type order struct {
	build   fleet.Build
	service *fleet.Service
}

func (x Set) build(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
	swap, _ := strconv.ParseBool(args["swap"])
	deploys, _ := strconv.ParseBool(args["deploy"])
	var orders []order
	for _, t := range targets {
		b, err := x.Store().Find(t.Name)
		if err != nil {
			return nil, &actions.ArgumentError{Err: err}
		}
		if orders = append(orders, order{build: b}); !swap && !deploys {
			continue
		}
		for _, s := range Services(env.Fleet, b) {
			orders = append(orders, order{b, &s})
		}
	}
	if (swap || deploys) && len(orders) == len(targets) {
		return nil, &actions.ArgumentError{Err: errors.New("nothing to deploy to: no service in the build's environment runs this build's image")}
	}
	return x.prepare(ctx, env, RunID, orders, args["image-tag"], swap)
}

func (x Set) renew(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
	var orders []order
	for _, t := range targets {
		if s, _ := env.Fleet.Service(t.Name); isBuiltInPlace(ctx, s) {
			return x.renewInPlace(ctx, env, s, targets, args)
		}

		s, b, err := Of(env.Fleet, t.Name)
		if err != nil {
			return nil, &actions.ArgumentError{Err: err}
		}
		orders = append(orders, order{b, &s})
	}
	return x.prepare(ctx, env, RebuildID, orders, args["image-tag"], true)
}

// prepare checks the builds and their deploys.
func (x Set) prepare(ctx context.Context, env *actions.Env, kind string, orders []order, tag string, swap bool) (*actions.Plan, error) {
	p := params{Kind: kind, Run: actions.NewID(env.Now()), Swap: swap}
	stamp := deployed.OwnTag(env.Now())
	var t services.Findings
	var sides *actions.Sides
	for _, o := range orders {
		b := o.build
		one := built{b.Name, cmp.Or(tag, b.Tag, stamp)}
		for _, other := range orders {
			if tag == "" && b.Tag == "" && other.build.Repository == b.Repository && other.build.Name != b.Name {
				one.Tag = stamp + "-" + b.Name
			}
		}
		if !slices.Contains(p.Builds, one) {
			if err := x.judge(ctx, env, &t, p, b, one.Tag); err != nil {
				return nil, fmt.Errorf("cannot build %s: %w", b.Name, err)
			}
			p.Builds = append(p.Builds, one)
		}
		if o.service == nil {
			continue
		}
		if i := slices.IndexFunc(p.Deploys, func(d plannedDeploy) bool { return d.Service == o.service.Name }); i >= 0 && p.Deploys[i].Build == b.Name {
			continue
		} else if i >= 0 {
			return nil, fmt.Errorf("both %s and %s would be deployed to %s; choose one of them", p.Deploys[i].Build, b.Name, o.service.Name)
		}
		if o.service.InPlace && !fleet.IsEngineOnly(b.Repository) {
			return nil, advice.Errorf("%s is deployed in place, so you need two runs: first run %s, then deploy the image that it pushes", o.service.Name, advice.Command("build", b.Name))
		}
		args := actions.Args{"swap": strconv.FormatBool(swap)}
		if kind == RebuildID {
			args[services.ArgRebuild] = "true"
			p.noteLiveBase(b, services.Look(ctx, x.World, *o.service))
		}
		plan, err := x.prepareUnbuilt(ctx, env, *o.service, unbuilt(env.Fleet, b, p.Run, one.Tag), args)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", o.service.Name, err)
		}
		p.Deploys, t, sides = append(p.Deploys, plannedDeploy{b.Name, o.service.Name, plan.Params}), append(t, plan.Findings...), plan.Sides
	}
	plan, err := x.plan(env, p)
	if err != nil {
		return nil, err
	}
	if plan.Findings = t; len(p.Deploys) == 1 {
		plan.Sides = sides
	}
	return plan, nil
}

func (x Set) machines() machines.Strategy { return machines.Strategy{World: x.World, Builds: x.Store} }

// prepareUnbuilt checks the deploy of an image that the run will build.
func (x Set) prepareUnbuilt(ctx context.Context, env *actions.Env, s fleet.Service, image deploy.Unbuilt, args actions.Args) (*actions.Plan, error) {
	if s.Machines != nil {
		return x.machines().PrepareUnbuilt(ctx, env, s, image.Run, args)
	}
	return x.Prepare(ctx, env, s, image, args)
}

// noteLiveBase keeps the digest of the base that a service's users have, by the labels of its containers.
func (p *params) noteLiveBase(b fleet.Build, st deployed.Service) {
	if st.Live == "" {
		return
	}
	for _, at := range st.Colour(st.Live).Engines {
		if lead := at.Lead(); lead != nil {
			p.LiveBases = append(p.LiveBases, liveBase{b.Name, lead.Labels[fleet.LabelBaseDigest]})
		}
	}
}

// liveBase is stored with a rebuild.
type liveBase struct {
	Build  string `json:"build"`
	Digest string `json:"digest"`
}

func unbuilt(f *fleet.Fleet, b fleet.Build, run, tag string) deploy.Unbuilt {
	_, dir := b.Paths(f)
	return deploy.Unbuilt{Dir: dir, Run: run, Build: b.Name, Engine: b.Engine, Repository: b.Repository, Tag: tag, Environment: b.Environment}
}

// judge adds the findings for one build, which follows those of p.
func (x Set) judge(ctx context.Context, env *actions.Env, t *services.Findings, p params, b fleet.Build, tag string) error {
	sources, err := x.Store().Check(ctx, b)
	if err != nil {
		return err
	}
	records, err := x.Store().Records(b.Name)
	if err != nil {
		return err
	}
	if last, ok := build.Newest(records); ok {
		t.Add("build/duration", actions.Note, b.Name, "the build took %s last time", human.Span(last.Ended.Sub(last.Began)))
	}
	if strings.HasSuffix(sources.Revision, "-dirty") {
		level := actions.Note
		if fleet.IsProduction(b.Environment) {
			level = actions.Warn
		}
		t.Add("revision/uncommitted", level, b.Name, "has uncommitted changes, so its revision will not match the image's contents")
	}
	x.judgeLeaks(ctx, env, t, b, sources.Leaks, records)
	if sources.Plugins {
		t.Add("build/plugins", actions.Note, b.Name, "runs packer init first, which downloads the template's plugins if they are missing")
	}
	if b.Engine == "" {
		return nil
	}
	if !registry.IsTag(tag) {
		return fmt.Errorf("%q is not a valid tag", tag)
	}
	if sources.Base == "" {
		t.Add("base/unknown", actions.Note, b.Name, "its base image is unknown, so Ringside cannot pull it or record its digest; set base: in ringside.yaml")
	}
	e, ok := x.World.Engine(b.Engine)
	if !ok {
		return fmt.Errorf("engine %s is not in the fleet", b.Engine)
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	if _, _, err := e.Ping(ctx); err != nil {
		t.Unseen("engine/unread", actions.Block, b.Engine, "does not answer: %v", err)
	} else if fleet.IsEngineOnly(b.Repository) {
		if _, err := e.ImageOf(ctx, b.Repository+":"+tag); err == nil {
			return fmt.Errorf("%s already has %s:%s, which a rollback may need; choose another tag", b.Engine, b.Repository, tag)
		} else if !docker.IsNotFound(err) {
			t.Unseen("tag/unread", actions.Warn, b.Engine, "cannot tell whether %s:%s would be replaced: %v", b.Repository, tag, err)
		}
	} else if was, err := e.Resolve(ctx, b.Repository+":"+tag); err == nil {
		level := actions.Warn
		if tag == b.Tag {
			level = actions.Note
		}
		t.Add("tag/replaced", level, b.Name, "replaces %s:%s (sha256 %s) in the registry; a rollback does not restore it", b.Repository, tag, services.Short(was))
	}

	bases := services.BaseCheck{Fleet: env.Fleet, Engine: e, Subject: b.Name, IsRebuild: p.Kind == RebuildID}
	for _, earlier := range p.Builds {
		bases.BuiltFirst = append(bases.BuiltFirst, earlier.Name)
	}
	bases.Judge(ctx, t, sources)
	return nil
}
