package containers

import (
	"context"
	"fmt"
	"time"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

var timeoutArg = actions.Arg{Name: "timeout", Check: checkTimeout,
	Help: "how long to wait before killing it, such as 30s; empty: the container's or engine's default"}

// acts lists the actions that make one request per container.
var acts = []act{
	{
		verb: "start", title: "Start containers", help: "Start stopped containers.",
		menu:   actions.Menu{Group: actions.GroupRun, OnlyStarts: true},
		there:  inState("is already running", docker.Running),
		cannot: not(map[docker.State]string{docker.Paused: "is paused: unpause it", docker.Restarting: "is already restarting", docker.Removing: "is being removed", docker.Dead: "is dead: remove it"}),
		done: func(c *docker.Container, s seen, _ params) bool {
			return (c != nil && c.State == docker.Running) || (s.Job && completed(c) && c.Started.After(s.Started))
		},
		do:   func(ctx context.Context, c call) error { return c.Engine.Start(ctx, c.ID) },
		undo: func(ctx context.Context, c call) error { return c.Stop(ctx, c.ID, nil) },
	},
	{
		verb: "stop", title: "Stop containers", help: "Stop containers: send their stop signal, then SIGKILL after the timeout.",
		menu: actions.Menu{Group: actions.GroupRun},
		args: []actions.Arg{timeoutArg}, parse: parseTimeout, limit: stopLimit,
		there: inState("is already stopped", docker.Exited, docker.Created, docker.Dead), cannot: not(removing),
		notes: comesBack, ends: func(params) bool { return true },
		done: func(c *docker.Container, _ seen, _ params) bool { return !lives(c) },
		do:   func(ctx context.Context, c call) error { return c.Stop(ctx, c.ID, c.Timeout) }, // a stopper takes over, unless it was started with --rm
	},
	{
		verb: "restart", title: "Restart containers", help: "Stop containers and start them again.",
		menu: actions.Menu{Group: actions.GroupRun},
		args: []actions.Arg{timeoutArg}, parse: parseTimeout, limit: stopLimit,
		there: never, cannot: not(removing),
		done: func(c *docker.Container, s seen, _ params) bool {
			if c == nil || !c.Started.After(s.Started) {
				return false
			}
			return c.State == docker.Running || (s.Job && completed(c))
		},
		do:    func(ctx context.Context, c call) error { return c.Restart(ctx, c.ID, c.Timeout) },
		final: "the container's processes are interrupted",
	},
	{
		verb: "kill", title: "Kill containers", help: "Send a signal to containers. Default: SIGKILL.",
		menu:   actions.Menu{Group: actions.GroupRun},
		args:   []actions.Arg{{Name: "signal", Default: "KILL", Check: checkSignal, Help: "signal name or number, such as HUP"}},
		parse:  func(a actions.Args, p *params) error { p.Signal = signalName(a["signal"]); return nil },
		phrase: func(targets string, p params) string { return "kill " + targets + " with SIG" + p.Signal },
		there:  inState("is not running", docker.Exited, docker.Created, docker.Dead), cannot: not(map[docker.State]string{docker.Removing: "is being removed", docker.Restarting: "is restarting: stop it instead"}),
		notes: comesBack, blind: func(p params) bool { return !deadly[p.Signal] }, ends: func(p params) bool { return deadly[p.Signal] },
		done: func(c *docker.Container, s seen, _ params) bool {
			return !lives(c) || c.Started.After(s.Started) || c.Finished.After(s.Finished)
		},
		do:    func(ctx context.Context, c call) error { return c.Kill(ctx, c.ID, "SIG"+c.Signal) },
		final: "the process gets the signal at once; you can start a stopped container again",
	},
	{
		verb: "pause", title: "Pause containers", help: "Freeze all processes in containers.",
		menu:   actions.Menu{Group: actions.GroupRun, Instead: "container.unpause"},
		there:  inState("is already paused", docker.Paused),
		cannot: not(stopped),
		done:   func(c *docker.Container, _ seen, _ params) bool { return c != nil && c.State == docker.Paused },
		do:     func(ctx context.Context, c call) error { return c.Pause(ctx, c.ID) },
		undo:   func(ctx context.Context, c call) error { return c.Unpause(ctx, c.ID) },
	},
	{
		verb: "unpause", title: "Unpause containers", help: "Resume paused containers.",
		menu:   actions.Menu{Group: actions.GroupRun, OnlyStarts: true},
		there:  inState("is not paused", docker.Running, docker.Exited, docker.Created, docker.Restarting, docker.Dead),
		cannot: not(removing),
		done:   func(c *docker.Container, _ seen, _ params) bool { return c != nil && c.State == docker.Running },
		do:     func(ctx context.Context, c call) error { return c.Unpause(ctx, c.ID) },
		undo:   func(ctx context.Context, c call) error { return c.Pause(ctx, c.ID) },
	},
	{
		verb: "remove", title: "Remove containers", help: "Remove containers and the data written in them.",
		menu: actions.Menu{Group: actions.GroupRemove},
		args: []actions.Arg{
			{Name: "force", Flag: true, Default: "false", Check: checkBool, Help: "kill running containers"},
			{Name: "volumes", Flag: true, Default: "false", Check: checkBool, Help: "also remove their anonymous volumes"},
		},
		parse: func(a actions.Args, p *params) error {
			p.Force, p.Volumes = a["force"] == "true", a["volumes"] == "true"
			return nil
		},
		there: inState("is already being removed", docker.Removing),
		cannot: func(c *docker.Container, p params) string {
			if lives(c) && !p.Force {
				return fmt.Sprintf("is %s: stop it first, or use force", c.State)
			}
			return ""
		},
		notes: killed,
		done:  func(c *docker.Container, _ seen, _ params) bool { return c == nil },
		do: func(ctx context.Context, c call) error {
			return carryover.Remove(ctx, c.Progress, c.Engine, c.ID, c.Force, c.params.Volumes)
		},
		final: "data written in a removed container is lost",
	},
	{
		verb: "rename", title: "Rename a container", help: "Give a container a new name.", one: true,
		args: []actions.Arg{{Name: "name", Required: true, Check: checkName, Help: "the new name",
			Suggest: func(_ *actions.Env, t []fleet.Target) string { return t[0].Name }}},
		parse:  func(a actions.Args, p *params) error { p.Name = a["name"]; return nil },
		phrase: func(targets string, p params) string { return "rename " + targets + " to " + p.Name },
		there:  never, cannot: not(removing),
		same: func(c *docker.Container, p params) string {
			if c.Name == p.Name {
				return "already has that name"
			}
			return ""
		},
		done: func(c *docker.Container, _ seen, p params) bool { return c != nil && c.Name == p.Name },
		do:   func(ctx context.Context, c call) error { return c.Rename(ctx, c.ID, c.params.Name) },
		undo: func(ctx context.Context, c call) error { return c.Rename(ctx, c.ID, c.seen.Name) },
	},
	limits,
}

// stopLimit returns the step timeout for a stop: the grace period plus time for the engine
// to respond. own is the container's own grace period.
func stopLimit(p params, own time.Duration) time.Duration {
	switch {
	case p.Timeout != nil:
		return *p.Timeout + 30*time.Second
	case own < 0: // the engine waits for ever
		return 24 * time.Hour
	}
	return max(2*time.Minute, own+30*time.Second)
}

var (
	removing = map[docker.State]string{docker.Removing: "is being removed"}
	stopped  = map[docker.State]string{docker.Exited: "is not running", docker.Created: "has never run", docker.Restarting: "is restarting", docker.Dead: "is dead", docker.Removing: "is being removed"}
)

func never(*docker.Container) string { return "" }

// inState returns a function that returns text if a container is in one of the given
// states.
func inState(text string, states ...docker.State) func(*docker.Container) string {
	return func(c *docker.Container) string {
		for _, s := range states {
			if c.State == s {
				return text
			}
		}
		return ""
	}
}

// not returns a function that looks up why a container's state rules out the action.
func not(why map[docker.State]string) func(*docker.Container, params) string {
	return func(c *docker.Container, _ params) string { return why[c.State] }
}

// lives reports whether a container has any processes.
func lives(c *docker.Container) bool {
	return c != nil && (c.State == docker.Running || c.State == docker.Paused || c.State == docker.Restarting)
}

func comesBack(c *docker.Container, p params) []actions.Finding {
	if c.Policy != "always" || p.Signal != "" && !deadly[p.Signal] {
		return nil
	}
	return []actions.Finding{{Guard: "restart policy", Level: actions.Note,
		Text: `its restart policy is "always": it starts again when the engine restarts ("unless-stopped" does not)`}}
}

func killed(c *docker.Container, _ params) []actions.Finding {
	if !lives(c) {
		return nil
	}
	return []actions.Finding{{Guard: "remove", Level: actions.Warn, Text: fmt.Sprintf("is %s and will be killed first", c.State)}}
}
