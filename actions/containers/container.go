// Package containers implements the container actions: start, stop, restart, kill, pause,
// unpause, remove, rename, limits, recreate, rollback and pull.
//
// Each action is an entry in the table in acts.go. A plan is built in two phases: look reads
// the current state of every target into Params, and plan derives the steps from Params
// alone. That lets a killed run be rebuilt from its record.
package containers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/services/replicas"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Engines looks up engines by name. It is implemented by docker.Set. A restart of a service takes its replicas
// out of their proxies if the value is a services.World too.
type Engines interface {
	Engine(name string) (*docker.Engine, bool)
}

// Actions returns the container actions in menu order.
func Actions(engines Engines) []actions.Action {
	var out []actions.Action
	for _, a := range acts {
		out = append(out, a.action(engines))
	}
	return append(out, recreate(engines), rollback(engines), pullOfContainers(engines), pullOnEngines(engines))
}

// act defines one container action. In functions that take both a seen and a params, seen
// is the target's entry in params.
type act struct {
	verb, title, help string
	menu              actions.Menu
	one               bool // takes a single target
	args              []actions.Arg
	parse             func(actions.Args, *params) error     // nil if there are no arguments
	phrase            func(targets string, p params) string // "rename web to web-2"; nil for the verb and the targets

	there  func(*docker.Container) string                    // why there is nothing to do, or ""
	same   func(*docker.Container, params) string            // like there, but depends on the arguments; may be nil
	cannot func(*docker.Container, params) string            // why the target is skipped; may be nil
	notes  func(*docker.Container, params) []actions.Finding // extra findings; may be nil
	done   func(c *docker.Container, s seen, p params) bool  // c is nil if the container is gone
	do     func(context.Context, call) error                 // one request
	undo   func(context.Context, call) error                 // if nil, final says why; a stop is undone by its stopper
	final  string                                            // why it cannot be undone
	limit  func(p params, own time.Duration) time.Duration   // step timeout; nil for the default
	ends   func(params) bool                                 // whether the container stops; nil means never
	blind  func(params) bool                                 // whether the effect is unobservable; may be nil
}

// call is the argument to do and undo.
type call struct {
	*docker.Engine
	seen
	params
	actions.Progress
}

// params holds a plan's parameters as stored in the ledger.
type params struct {
	Targets  []seen         `json:"targets"`
	Project  string         `json:"project,omitempty"` // that all of several targets belong to
	Service  string         `json:"service,omitempty"` // whose live release they are, if the order named it
	Timeout  *time.Duration `json:"timeout,omitempty"` // nanoseconds
	Signal   string         `json:"signal,omitempty"`
	Force    bool           `json:"force,omitempty"`
	Volumes  bool           `json:"volumes,omitempty"`
	Start    bool           `json:"start,omitempty"`
	Name     string         `json:"name,omitempty"`
	NanoCPUs *int64         `json:"nano_cpus,omitempty"`
	Memory   *int64         `json:"memory,omitempty"` // bytes

	VoidHold string `json:"void_hold,omitempty"` // see findVoidHold
}

// seen is a target and its state at planning time, which Done compares against and Undo
// restores.
type seen struct {
	fleet.Target
	position
	reach
	Turn      int           `json:"turn,omitempty"`    // among the replicas of a live release's part, from 0
	Listens   listeners     `json:"listens,omitempty"` // only of those that take turns
	State     docker.State  `json:"state"`
	Started   time.Time     `json:"started,omitzero"`
	Finished  time.Time     `json:"finished,omitzero"`
	Fleeting  bool          `json:"fleeting,omitempty"` // the engine removes it when it stops
	Grace     time.Duration `json:"grace,omitempty"`
	NanoCPUs  int64         `json:"was_nano_cpus,omitempty"`
	MemLimit  int64         `json:"was_memory,omitempty"`     // bytes
	AllCPUs   int64         `json:"host_nano_cpus,omitempty"` // host capacity; 0 if unknown
	AllMemory int64         `json:"host_memory,omitempty"`

	Servers []replicas.Server `json:"servers,omitempty"`  // that a replica's turn takes out of their proxies
	MayFail bool              `json:"may_fail,omitempty"` // it has users while it restarts
}

func (a act) action(engines Engines) actions.Action {
	return actions.Action{
		ID: "container." + a.verb, Verb: a.verb, Title: a.title, Help: a.help,
		Menu:  a.menu,
		Takes: fleet.KindContainer, Many: !a.one, Args: a.args,
		Why: a.why,
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			var p params
			targets, p.Service = splitService(targets)
			if a.parse != nil {
				if err := a.parse(args, &p); err != nil {
					return nil, &actions.ArgumentError{Err: fmt.Errorf("%s: %w", a.verb, err)}
				}
			}
			findings, err := a.look(ctx, env, engines, targets, &p)
			if err != nil {
				return nil, err
			}
			plan, err := a.plan(env, engines, p)
			if err != nil {
				return nil, err
			}
			plan.Findings = findings
			return plan, nil
		},
		Rebuild: actions.Rebuilding(func(_ context.Context, env *actions.Env, p params) (*actions.Plan, error) {
			return a.plan(env, engines, p)
		}),
	}
}

// parallel is the number of containers handled concurrently: enough to overlap the
// ten-second stop timeouts, but not so many that they overload an engine.
const parallel = 8

// plan builds the plan from its parameters alone.
func (a act) plan(env *actions.Env, engines Engines, p params) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	plan := &actions.Plan{Kind: "container." + a.verb, Params: raw, Parallel: parallel, HoldPurpose: p.VoidHold}
	for _, s := range p.Targets {
		e, ok := engines.Engine(s.Scope)
		if !ok {
			return nil, fmt.Errorf("engine %s of container %s is not in the fleet any more", s.Scope, s.Name)
		}
		plan.Targets = append(plan.Targets, s.Target)
		steps := a.stagedSteps(plan, e, s, p)
		if s.leavesProxies() {
			turn, err := a.newProxyTurn(env, engines, e, s, p)
			if err != nil {
				return nil, err
			}
			steps = turn.surround(plan, steps)
		}
		plan.Steps = append(plan.Steps, steps...)
	}
	sortStages(plan.Steps)
	plan.Waves = p.takesTurns()

	if a.verb == "restart" && slices.ContainsFunc(p.Targets, seen.stopsFirst) { // a failure must not leave them stopped
		plan.Restored = "The containers that were stopped for their dependencies are running again."
		for i := range plan.Steps {
			plan.Steps[i].Together = "restart"
		}
	}
	a.addFollowing(plan, engines, p)

	plan.Title = a.describe(subject(plan.Targets, "container")+inProject(p.Project), p)
	if p.Service != "" {
		plan.Title = a.describe(p.Service, p)
		plan.Subject = p.Service
		plan.Outcome = p.describeLiveRelease()
	}
	return plan, nil
}

func (a act) describe(targets string, p params) string {
	if a.phrase == nil {
		return a.verb + " " + targets
	}
	return a.phrase(targets, p)
}

func (a act) step(plan *actions.Plan, e *docker.Engine, s seen, p params) actions.Step {
	sent := false // for unobservable effects; used by a single lane, so no race
	name := a.describe(s.Target.String(), p)
	goes := s.Fleeting && a.ends != nil && a.ends(p)
	step := actions.Step{
		Target: s.Target, Name: name, Final: a.final, Once: a.blind != nil && a.blind(p),
		Done: func(ctx context.Context) (bool, error) {
			if a.blind != nil && a.blind(p) {
				return sent, nil
			}
			return holdsFor(e, s.ID, func(c *docker.Container) bool { return a.done(c, s, p) })(ctx)
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			if goes {
				carryover.SaveLog(ctx, pr, e, s.ID)
			}
			err := a.do(ctx, call{e, s, p, pr})
			sent = err == nil
			return err
		},
	}
	if a.verb == "remove" || goes {
		step.Requires = []actions.Precondition{{Text: "the container has not changed since the plan was made", Holds: func(ctx context.Context) error {
			c, err := e.Get(ctx, s.ID)
			if err == nil && c.Started.After(s.Started) && !lives(&docker.Container{State: s.State}) {
				return errors.New("it was started after the plan was made")
			}
			return err
		}}}
	}
	if a.starts() {
		step.Requires = []actions.Precondition{noTwinRuns(e, s.ID)}
	}
	if a.undo != nil {
		step.Undo = func(ctx context.Context, pr actions.Progress) error { return a.undo(ctx, call{e, s, p, pr}) }
	}
	if a.verb == "stop" && !goes {
		x := &stopper{e: e, id: s.ID, started: s.Started, timeout: p.Timeout, grace: s.Grace, plan: plan}
		step.Do, step.Undo, step.Undone = x.stop, x.undo, x.undone
		step.UndoRequires = []actions.Precondition{noTwinRuns(e, s.ID)}
	}
	if a.starts() {
		decideAtOnce(&step, e, s)
	}
	step.Effects, step.UndoEffects = a.effects(s, p)
	if goes {
		step.Undo, step.Final = nil, "it was started with --rm: the engine removes it when it stops"
	}
	if a.limit != nil {
		step.Timeout = a.limit(p, s.Grace)
	}
	return step
}

// subject describes the targets: "tokyo-1/web", "3 containers on 2 engines".
func subject(targets []fleet.Target, noun string) string {
	if len(targets) == 1 {
		return targets[0].String()
	}
	engines := map[string]bool{}
	for _, t := range targets {
		engines[t.Scope] = true
	}
	if len(engines) == 1 {
		return fmt.Sprintf("%d %ss on %s", len(targets), noun, targets[0].Scope)
	}
	return fmt.Sprintf("%d %ss on %d engines", len(targets), noun, len(engines))
}

// describe returns a short description of a container's state.
func describe(c *docker.Container) string {
	switch {
	case c == nil:
		return "the container is gone"
	case c.State == docker.Exited:
		return fmt.Sprintf("exited with code %d", c.ExitCode)
	case c.State == docker.Running && c.Health != "":
		return fmt.Sprintf("running since %s, %s", c.Started.Local().Format(time.TimeOnly), c.Health)
	case c.State == docker.Running:
		return "running since " + c.Started.Local().Format(time.TimeOnly)
	}
	return string(c.State)
}
