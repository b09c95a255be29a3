package builds

import (
	"context"
	"errors"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

func isInPlace(f *fleet.Fleet, name string) bool {
	s, _ := f.Service(name)
	return s.InPlace
}

// isBuiltInPlace reports whether a service's own deploy builds some of its images.
func isBuiltInPlace(ctx context.Context, s fleet.Service) bool {
	return s.InPlace && slices.ContainsFunc(services.ReadParts(ctx, s), func(p compose.Part) bool { return p.Built })
}

// renewInPlace plans a deploy that builds every part on fresh bases. It is recorded like any other deploy.
func (x Set) renewInPlace(ctx context.Context, env *actions.Env, s fleet.Service, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
	switch {
	case len(targets) > 1:
		return nil, &actions.ArgumentError{Err: advice.Errorf("%s is deployed in place, so it needs a run of its own: %s", s.Name, advice.Action(RebuildID, s.Target()))}
	case args["image-tag"] != "":
		return nil, &actions.ArgumentError{Err: errors.New(s.Name + " is deployed in place, and its Compose file names its images; leave out the tag")}
	}
	return x.Deploy().Build(ctx, env, targets, actions.Args{"image": deployed.ComposeImage, "swap": "true", services.ArgRebuild: "true"})
}
