// Package oneoff implements the actions that run a command or a shell in a service's live release, or in any container.
package oneoff

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// ID is the action's ID.
const ID = "service.exec"

// Is reports whether a kind of run is a command in a container.
func Is(kind string) bool { return kind == ID || kind == ContainerID }

// Engines finds the fleet's engines by name.
type Engines interface {
	Engine(name string) (*docker.Engine, bool)
}

// limit is how long Ringside stays attached to a command.
const limit = 24 * time.Hour

// User connects a command to whoever started it. With the zero value, its output is only recorded.
type User struct {
	Line func(docker.LogLine)
	// In and Out, if non-nil, carry data. That is neither changed nor recorded.
	In  io.Reader
	Out io.Writer
	// Terminal, if non-nil, lends the user's terminal to use. Nothing that passes through it is recorded.
	Terminal func(ctx context.Context, use func(docker.ShellOptions) error) error
}

// params is what a run records. Passwords in the command are masked, so it cannot be rebuilt.
type params struct {
	Service   string       `json:"service"`
	Container fleet.Target `json:"container"`
	Command   []string     `json:"command"`
}

type userKey struct{}

// For returns a context in which plans are built for the given user.
func For(ctx context.Context, u User) context.Context { return context.WithValue(ctx, userKey{}, u) }

// Action returns the action.
func Action(w services.World) actions.Action {
	return actions.Action{
		ID: ID, Verb: "exec", Title: "Run a command", Takes: fleet.KindService, Help: "Run a command or a shell in a container of the live release.",
		Args: []actions.Arg{
			commandArg,
			{Name: "part", Help: "run it in this worker, singleton or long-lived part (default: the web role)"},
			{Name: "engine", Help: "run it on this engine (default: the first that has the role)"},
		},
		Why: func(*actions.Env, []fleet.Target) string { return "" },
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			s, err := services.Find(env, targets[0])
			if err != nil {
				return nil, err
			}
			user, argv, err := asked(ctx, args)
			if err != nil {
				return nil, err
			}
			t, err := choose(ctx, w, services.Now(ctx, env, w, s).Service, args["part"], args["engine"])
			if err != nil {
				return nil, err
			}
			p, err := plan(w, params{s.Name, t, masked(argv)}, func(ctx context.Context, pr actions.Progress, e *docker.Engine) error {
				return user.run(ctx, pr, e, t, argv)
			})
			if err == nil {
				p.Steps[0].Effects = append(p.Steps[0].Effects, actions.Changes.On(s.Target())...)
			}
			return p, err
		},
		Rebuild: rebuild(w),
	}
}

var commandArg = actions.Arg{Name: "command", Required: true, Help: "the command to run with sh, or its arguments as a JSON list"}

// asked returns who asks for a command, and its arguments. A shell has none.
func asked(ctx context.Context, args actions.Args) (user User, argv []string, err error) {
	user, _ = ctx.Value(userKey{}).(User)
	if json.Unmarshal([]byte(args["command"]), &argv) != nil {
		argv = []string{"sh", "-c", args["command"]}
	}
	if len(argv) == 0 && user.Terminal == nil {
		err = &actions.ArgumentError{Err: errors.New("exec: a shell needs a terminal; give a command after --")}
	}
	return user, argv, err
}

func rebuild(w Engines) func(context.Context, *actions.Env, json.RawMessage) (*actions.Plan, error) {
	return actions.Rebuilding(func(_ context.Context, _ *actions.Env, p params) (*actions.Plan, error) {
		return plan(w, p, func(context.Context, actions.Progress, *docker.Engine) error {
			return actions.NothingDone(errors.New("a command cannot be resumed; run it again"))
		})
	})
}

// masked returns a command without its passwords. Any argument may be a script.
func masked(argv []string) []string {
	out := slices.Clone(redact.Args(argv))
	for i := range out {
		out[i], _ = redact.Shell(out[i])
	}
	return out
}

// choose returns a running container of the live release, or of a long-lived part.
func choose(ctx context.Context, w services.World, st deployed.Service, role, engine string) (fleet.Target, error) {
	if services.IsOutsideRelease(st.Service, role) {
		found, err := services.FindLongLived(ctx, w, st, role)
		for _, c := range found {
			if engine == "" || engine == c.Engine {
				return services.ContainerTarget(st.Service, c.Engine, c.ID, c.Name), nil
			}
		}
		if err != nil && !errors.Is(err, services.ErrNoPart) {
			return fleet.Target{}, fmt.Errorf("exec: nothing was run: %w", err)
		}
	}
	if st.Live == "" {
		return fleet.Target{}, fmt.Errorf("exec: nothing was run: the live colour is unknown: %s", st.Why)
	}

	web := !st.Headless() && (role == "" || role == st.Compose.Service)
	if r, ok := st.Role(role); ok && r.Kind == fleet.Job {
		return fleet.Target{}, &actions.ArgumentError{Err: advice.Errorf("exec: nothing was run: %s is a %s role; %s takes a worker, a singleton or a long-lived part", role, r.Kind, advice.Flag("part"))}
	}
	for _, p := range st.Colour(st.Live).Engines {
		var list []*docker.Container
		if web {
			list = p.Web()
		}
		for _, r := range p.Current() {
			if !web && r.Kind().Lasts() && (role == "" || role == r.Called()) {
				list = append(list, r.Container)
			}
		}
		if i := slices.IndexFunc(list, func(c *docker.Container) bool { return c.State == docker.Running }); i >= 0 && (engine == "" || engine == p.Engine) {
			return services.ContainerTarget(st.Service, p.Engine, list[i].ID, list[i].Name), nil
		}
	}
	return fleet.Target{}, advice.Errorf("exec: nothing was run: no container of %s is known to run in live %s on %s; see %s",
		cmp.Or(role, st.Name), st.Live, cmp.Or(engine, "any engine"), advice.Command("services show", st.Name))
}

// plan locks the container and not the service, so that an open shell never delays a rollback.
func plan(w Engines, p params, do func(context.Context, actions.Progress, *docker.Engine) error) (*actions.Plan, error) {
	e, ok := w.Engine(p.Container.Scope)
	if !ok {
		return nil, fmt.Errorf("engine %s is not in the fleet any more", p.Container.Scope)
	}
	raw, err := json.Marshal(p)
	shown := cmp.Or(strings.Join(p.Command, " "), "a shell")
	if sanitize.Line(shown) != shown { // the user must see control characters before confirming
		shown = sanitize.Line(strconv.Quote(shown))
	}
	kind := ID
	if p.Service == "" {
		kind = ContainerID
	}
	return &actions.Plan{Kind: kind, Params: raw, Targets: []fleet.Target{p.Container}, Parallel: 1, Title: fmt.Sprintf("run in %s: %s", cmp.Or(p.Service, p.Container.String()), shown),
		Findings: []actions.Finding{actions.ShowCommand(shown)},
		Steps: []actions.Step{{Target: p.Container, Key: services.StepExec, Name: "run in " + p.Container.String(), Timeout: limit, Once: true, Detached: true, Final: "its effects are unknown",
			Effects: actions.RunsCommand.On(p.Container),
			Done:    func(context.Context) (bool, error) { return false, nil },
			Undone:  func(context.Context) (bool, error) { return false, nil },
			Do:      func(ctx context.Context, pr actions.Progress) error { return do(ctx, pr, e) }}}}, err
}

func (u User) run(ctx context.Context, pr actions.Progress, e *docker.Engine, t fleet.Target, argv []string) (err error) {
	code := 0
	if u.Terminal != nil {
		err = u.Terminal(ctx, func(o docker.ShellOptions) (err error) {
			o.Command = argv
			code, err = e.Shell(ctx, t.ID, o)
			return err
		})
	} else {
		var hide []string
		for _, secret := range redact.Parts(strings.Join(argv, " "), strings.Join(masked(argv), " ")) {
			hide = append(hide, secret, secrets.Masked)
		}
		mask := strings.NewReplacer(hide...)
		code, err = e.Pipe(ctx, t.ID, argv, docker.Streams{In: u.In, Out: u.Out, Line: func(l docker.LogLine) {
			mayEchoInput := u.In != nil && u.Line != nil
			if !mayEchoInput {
				pr.Log("%s", redact.Text(mask.Replace(l.Text)))
			}
			if u.Line != nil {
				u.Line(l)
			}
		}})
	}
	switch {
	case err != nil:
		return fmt.Errorf("it may still be running: %w", err)
	case code != 0 && len(argv) == 0: // a shell passes on the code of whatever was typed last
		pr.Log("the shell exited with code %d", code)
	case code != 0:
		pr.Note(actions.Notes{actions.NoteExitCode: {strconv.Itoa(code)}})
		return explainExitCode(code)
	}
	return nil
}

func explainExitCode(code int) error {
	const killed = 128 + 9
	if code == killed {
		return fmt.Errorf("exit code %d: it was killed before it finished, as when a deploy stops its container or memory runs out", code)
	}
	return fmt.Errorf("exit code %d", code)
}
