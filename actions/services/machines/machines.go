// Package machines deploys and retires the releases of a service that consists of virtual machines. It creates
// and deletes their groups, and gives HAProxy their addresses. The gate, the swap, the canary and the rollback
// are those of any other service.
package machines

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/instances"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/swap"
	"ringside/backends/build"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

const (
	deployID = "service.deploy"
	retireID = "service.retire"
	settleID = "service.settle"
	execID   = "service.exec"
	removeID = "service.remove"
)

// sharedActions work for machines as they are.
var sharedActions = []string{"service.swap", "service.rollback", settleID, swap.Promote, swap.Abort}

// containerArgs are the arguments that mean nothing for machines.
var containerArgs = []string{"sync", "contract-migration", "skip-jobs", "start-missing", "without", "keep-images", "roles", "without-saving", "with-data"}

// Strategy holds what the plans of machines need. Builds is a function, because actions are declared before a
// fleet is loaded.
type Strategy struct {
	World  services.World
	Builds func() *build.Store
}

// Extend makes the actions on services work for those of machines, or refuse them.
func (x Strategy) Extend(all []actions.Action) []actions.Action {
	for i, plain := range all {
		if plain.Takes == fleet.KindService {
			all[i] = x.extend(plain)
		}
	}
	return all
}

func (x Strategy) extend(plain actions.Action) actions.Action {
	extended := plain
	extended.Build = func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
		s, isOfMachines := findService(env, targets)
		if !isOfMachines {
			return plain.Build(ctx, env, targets, args)
		}
		if !isSupported(plain) {
			return nil, &actions.ArgumentError{Err: x.refuse(ctx, plain, s)}
		}
		if err := checkArgs(plain, s, args); err != nil {
			return nil, &actions.ArgumentError{Err: err}
		}

		switch plain.ID {
		case deployID:
			return x.prepareDeploy(ctx, env, s, args)
		case retireID:
			return x.prepareRetire(ctx, env, s)
		}
		return plain.Build(ctx, env, targets, args)
	}

	extended.Rebuild = func(ctx context.Context, env *actions.Env, raw json.RawMessage) (*actions.Plan, error) {
		switch {
		case plain.ID == deployID && Owns(raw):
			return x.PlanDeploy(env, raw)
		case plain.ID == retireID && Owns(raw):
			return services.Rebuilding(x.World, retireParams.plan)(ctx, env, raw)
		}
		return plain.Rebuild(ctx, env, raw)
	}

	extended.AdaptMenu = func(menu *actions.Menu, env *actions.Env, targets []fleet.Target) {
		if plain.AdaptMenu != nil {
			plain.AdaptMenu(menu, env, targets)
		}
		if _, isOfMachines := findService(env, targets); isOfMachines {
			menu.Hidden = !isSupported(plain)
			menu.HiddenArgs = containerArgs
		}
	}

	if plain.ID == deployID {
		extended.Args = slices.Clone(plain.Args)
		image := &extended.Args[slices.IndexFunc(plain.Args, func(a actions.Arg) bool { return a.Name == "image" })]
		allowNewest(image)
	}
	return extended
}

// allowNewest lets the argument "image" be deployed.NewestImage, and suggests that for machines.
func allowNewest(image *actions.Arg) {
	plain := *image
	image.Check = func(text string) error {
		if text == deployed.NewestImage {
			return nil
		}
		return plain.Check(text)
	}
	image.Suggest = func(env *actions.Env, targets []fleet.Target) string {
		if _, isOfMachines := findService(env, targets); isOfMachines {
			return deployed.NewestImage
		}
		if plain.Suggest == nil {
			return ""
		}
		return plain.Suggest(env, targets)
	}
}

// findService returns the first of the targets that consists of machines.
func findService(env *actions.Env, targets []fleet.Target) (_ fleet.Service, isFound bool) {
	for _, t := range targets {
		if s, _ := services.Find(env, t); s.Machines != nil {
			return s, true
		}
	}
	return fleet.Service{}, false
}

// Owns reports whether the parameters of a deploy or a retire are those of machines.
func Owns(params json.RawMessage) bool {
	var p struct {
		Machines json.RawMessage `json:"machines"`
	}
	return json.Unmarshal(params, &p) == nil && p.Machines != nil
}

func isSupported(a actions.Action) bool {
	return a.ID == deployID || a.ID == retireID || slices.Contains(sharedActions, a.ID)
}

// refuse names what to do instead of an action that is for containers.
func (x Strategy) refuse(ctx context.Context, a actions.Action, s fleet.Service) error {
	refusal := fmt.Sprintf("%s is for containers, and %s consists of machines", a.Verb, s.Name)
	show := advice.Command("services show", s.Name)
	switch a.ID {
	case execID:
		return advice.Errorf("%s; log in to one with ssh. For their addresses, run: %s", refusal, show)
	case removeID:
		return x.refuseRemoval(ctx, refusal, s)
	}
	return advice.Errorf("%s; Ringside neither saves nor replaces their data. To list them, run: %s", refusal, show)
}

// refuseRemoval names each machine, since a copy has the same tags. The proxy comes first: it must not send users to
// whatever gets their addresses next.
func (x Strategy) refuseRemoval(ctx context.Context, refusal string, s fleet.Service) error {
	has, err := services.ReadMachines(ctx, x.World, s)
	if err != nil {
		return fmt.Errorf("%s, which cannot be listed: %w", refusal, err)
	}

	var all []fleet.Target
	for _, g := range has.Groups {
		for _, r := range deployed.GroupReplicas(s.Machines.Cloud, g) {
			all = append(all, r.Target)
		}
	}
	const first = "To end it, remove it from HAProxy and from Ringside's configuration"
	if all == nil {
		return fmt.Errorf("%s, of which none exists. %s", refusal, first)
	}
	return advice.Errorf("%s. %s, then run: %s", refusal, first, advice.Action(instances.DeleteID, all...))
}

func checkArgs(a actions.Action, s fleet.Service, args actions.Args) error {
	for _, name := range containerArgs {
		if args[name] != "" && args[name] != "false" {
			return fmt.Errorf("%s: --%s is for containers, and %s consists of machines", a.Verb, name, s.Name)
		}
	}
	return nil
}
