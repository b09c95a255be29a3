package custom

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/base/shellquote"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// IDs has the action for each kind of target.
var IDs = map[string]string{fleet.KindHost: "hosts.custom", fleet.KindContainer: "container.custom", fleet.KindService: "service.custom"}

// Engines finds the fleet's engines by name.
type Engines interface {
	Engine(name string) (*docker.Engine, bool)
}

// params is what a run records.
type params struct {
	Name    string         `json:"name"`
	Targets []fleet.Target `json:"targets"`
	Shown   []string       `json:"shown"` // the call for each target, without passwords
	Via     []string       `json:"via"`   // each host's address
}

// Actions returns the actions that run a command as a plan.
func Actions(engines Engines) (all []actions.Action) {
	for _, kind := range []string{fleet.KindHost, fleet.KindContainer, fleet.KindService} {
		p := planner{engines, kind}
		all = append(all, actions.Action{
			ID: IDs[kind], Verb: "do", Title: "Run one of your commands", Help: `Run a command from "commands:".`, Takes: kind, Many: true, Local: true,
			Args:  []actions.Arg{{Name: "name", Required: true, Help: `its name under "commands:"`}},
			Build: p.build, Rebuild: actions.Rebuilding(p.rebuild),
		})
	}
	return all
}

type planner struct {
	engines Engines
	kind    string
}

func (pl planner) build(_ context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
	p := params{Name: args["name"], Targets: targets}
	for _, t := range targets {
		call, err := prepareByName(env.Fleet, p.Name, t)
		if err != nil {
			return nil, &actions.ArgumentError{Err: err}
		}

		via := ""
		if h, isHost := env.Fleet.Host(t.Name); isHost && t.Kind == fleet.KindHost {
			via = actions.ViaSSH(h)
		}
		p.Shown, p.Via = append(p.Shown, call.String()), append(p.Via, via)
	}
	return pl.plan(env.Fleet, p)
}

func (pl planner) rebuild(_ context.Context, env *actions.Env, p params) (*actions.Plan, error) {
	if len(p.Shown) != len(p.Targets) || len(p.Via) != len(p.Targets) {
		return nil, fmt.Errorf("its parameters do not describe all %d targets", len(p.Targets))
	}
	return pl.plan(env.Fleet, p)
}

func prepareByName(f *fleet.Fleet, name string, t fleet.Target) (Call, error) {
	c, err := Find(f, name)
	if err != nil {
		return Call{}, err
	}
	if c.For != t.Kind {
		return Call{}, fmt.Errorf("%s is for a %s, and %s is a %s", name, c.For, t, t.Kind)
	}
	return Prepare(f, c, t)
}

func (pl planner) plan(f *fleet.Fleet, p params) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	plan := &actions.Plan{Kind: IDs[pl.kind], Params: raw, Targets: p.Targets, Parallel: 1, Title: p.Name + " for " + human.Count(len(p.Targets), pl.kind)}
	if len(p.Targets) == 1 {
		plan.Title = p.Name + " for " + p.Targets[0].String()
	}

	for i, t := range p.Targets {
		call, unfit := prepareByName(f, p.Name, t)
		if unfit == nil && call.String() != p.Shown[i] {
			unfit = fmt.Errorf("%s has changed in the configuration; make a new plan", p.Name)
		}

		succeeded := false
		plan.Steps = append(plan.Steps, actions.Step{
			Target: t, Name: "for " + t.String() + ", run " + p.Shown[i], Timeout: call.timeout + time.Minute, Once: true, Final: "its effects are unknown",
			Effects:  append(workOnEngines(f, t), actions.Effect{Verb: actions.RunsCommand, Target: t, Identity: p.Via[i]}),
			Requires: append(pl.requireSameContainer(t), actions.Precondition{Text: "the command has not changed since the plan was made", Holds: func(context.Context) error { return unfit }}),
			Done:     func(context.Context) (bool, error) { return succeeded, nil },
			Undone:   func(context.Context) (bool, error) { return false, nil },
			Do: func(ctx context.Context, pr actions.Progress) error {
				err := call.runRecorded(ctx, pr)
				succeeded = err == nil
				return err
			},
		})
	}
	return plan, err
}

// workOnEngines makes a hold on a service's engine block its commands, as it blocks its deploys.
func workOnEngines(f *fleet.Fleet, t fleet.Target) (effects []actions.Effect) {
	service, _ := f.Service(t.Name)
	for _, e := range f.Engines {
		if t.Kind == fleet.KindService && slices.Contains(service.Engines, e.Name) {
			effects = append(effects, actions.Changes.On(e.Target())...)
		}
	}
	return effects
}

// requireSameContainer keeps a command from acting on a newer container of the same name.
func (pl planner) requireSameContainer(t fleet.Target) []actions.Precondition {
	if t.Kind != fleet.KindContainer {
		return nil
	}
	return []actions.Precondition{{Text: "the container has not been replaced", Holds: func(ctx context.Context) error {
		e, known := pl.engines.Engine(t.Scope)
		if !known {
			return fmt.Errorf("engine %s is not in the fleet any more", t.Scope)
		}
		c, err := e.Get(ctx, t.Name)
		if err == nil && c.ID != t.ID {
			return fmt.Errorf("%s was replaced after the plan was made; run the command again", t)
		}
		return err
	}}}
}

// masked returns the arguments without their passwords. Any of them may be a script.
func (c Call) masked() []string {
	argv := slices.Clone(redact.Args(c.argv))
	for i := range argv {
		argv[i], _ = redact.Shell(argv[i])
	}
	return argv
}

// String returns the call as it would be typed, without passwords.
func (c Call) String() string {
	return sanitize.Line(strings.ReplaceAll(shellquote.Join(c.masked()...), "\n", `\n`))
}

func (c Call) runRecorded(ctx context.Context, pr actions.Progress) error {
	mask := secrets.Own(redact.Parts(strings.Join(c.argv, " "), strings.Join(c.masked(), " ")))
	out := &bound.LineWriter{Line: func(line string) { pr.Log("%s", redact.Text(mask(line))) }}
	defer out.Flush()
	return c.Run(ctx, out)
}
