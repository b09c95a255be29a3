package oneoff

import (
	"context"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// ContainerID is the ID of the action for any container.
const ContainerID = "container.exec"

// InContainer returns the action that runs a command in a container that the user names.
func InContainer(w Engines) actions.Action {
	return actions.Action{
		ID: ContainerID, Verb: "exec", Title: "Run a command", Takes: fleet.KindContainer, Help: "Run a command or a shell in a container.",
		Args: []actions.Arg{commandArg},
		Why:  func(*actions.Env, []fleet.Target) string { return "" },
		Build: func(ctx context.Context, _ *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			user, argv, err := asked(ctx, args)
			if err != nil {
				return nil, err
			}
			return plan(w, params{Container: targets[0], Command: masked(argv)}, func(ctx context.Context, pr actions.Progress, e *docker.Engine) error {
				return user.run(ctx, pr, e, targets[0], argv)
			})
		},
		Rebuild: rebuild(w),
	}
}
