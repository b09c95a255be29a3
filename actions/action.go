package actions

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// Action is an operation that an operator can start. One declaration provides the menu and
// palette entry, the help line, the CLI command and the documentation.
type Action struct {
	ID     string // "container.stop"; also the Kind of its plans
	Verb   string // "stop": the command name and menu label
	Title  string // "Stop containers"
	Help   string // one sentence for help and docs
	Takes  string // target kind, such as fleet.KindContainer
	Many   bool   // accepts multiple targets
	Urgent bool   // its plans run even if the ledger is broken
	Looks  bool   // affects nothing live, so the console starts it without a dialog
	Args   []Arg

	// Completes marks an action that only finishes what an earlier run began, so it needs no approval.
	Completes bool
	// Local marks an action whose runs depend on files of the bastion that started them.
	Local bool

	// Why returns the reason the action does not currently apply to the targets, or "" if it
	// does. It uses only cached state.
	Why func(env *Env, targets []fleet.Target) string
	// Build reads the current state and fills in the plan's Title, Params and Steps.
	Build func(ctx context.Context, env *Env, targets []fleet.Target, args Args) (*Plan, error)
	// Rebuild recreates the plan from Params, for a resume or rollback.
	Rebuild func(ctx context.Context, env *Env, params json.RawMessage) (*Plan, error)
	// Next, if non-nil, suggests a follow-up to a finished run.
	Next func(run RunRecord) (Next, bool)
}

// Next is a suggested follow-up to a finished run, such as forcing off hosts that did not
// shut down. It is only an offer: its plan is built, checked and confirmed like any other.
type Next struct {
	Action  string
	Targets []fleet.Target
	Args    Args
	Why     string // "3 hosts are still on"
}

// Arg is an argument of an action: a flag on the command line, a field in the console.
type Arg struct {
	Name     string // "timeout"
	Help     string
	Default  string
	Required bool
	Flag     bool                    // boolean; takes no value
	Check    func(text string) error // nil accepts any text
	// Suggest prefills the field in the console, for example with the current name for a
	// rename. If it is nil, Default is used.
	Suggest func(env *Env, targets []fleet.Target) string
	// Choices, if non-nil, returns values for the console to offer, such as known tags. It
	// uses only cached state. The user can always type a different value.
	Choices func(env *Env, targets []fleet.Target) []Choice
	// More, if non-nil, queries servers for additional values while Choices are shown.
	More func(ctx context.Context, env *Env, targets []fleet.Target) []Choice
	// Failed, if non-nil, returns the values that failed when they were last tried, each with
	// a note. The console never preselects them. runs is sorted newest first.
	Failed func(runs []RunRecord, targets []fleet.Target) map[string]string
}

// Choice is a suggested value for an argument, with a short description.
type Choice struct{ Value, Note string }

// Args holds argument values by name. Missing arguments take their Default.
type Args map[string]string

// Env holds the dependencies of actions, guards and plans.
type Env struct {
	Fleet  *fleet.Fleet
	State  func() *watch.State // returns the latest snapshot
	Ledger Ledger
	Team   Team // nil without a team
	Actor  Actor
	Now    func() time.Time

	// EngineAddress resolves an engine's Docker context. If it is nil, only addresses count.
	EngineAddress func(fleet.Engine) string
}

// Registry holds a program's actions and guards.
type Registry struct {
	actions map[string]Action
	order   []string
	guards  []Guard
}

// NewRegistry returns a registry with the given guards.
func NewRegistry(guards ...Guard) *Registry {
	return &Registry{actions: map[string]Action{}, guards: guards}
}

// Add registers actions. Menus list them in registration order.
func (r *Registry) Add(actions ...Action) {
	for _, a := range actions {
		if _, ok := r.actions[a.ID]; ok {
			panic("actions: duplicate action ID " + a.ID)
		}
		r.actions[a.ID] = a
		r.order = append(r.order, a.ID)
	}
}

// Get returns the action with the given ID.
func (r *Registry) Get(id string) (Action, bool) { a, ok := r.actions[id]; return a, ok }

// All returns the actions for one target kind, in registration order. If takes is "", it
// returns every action.
func (r *Registry) All(takes string) []Action {
	var out []Action
	for _, id := range r.order {
		if a := r.actions[id]; takes == "" || a.Takes == takes {
			out = append(out, a)
		}
	}
	return out
}

// Build returns a checked plan: the action's steps, the guards' findings and the
// confirmation required for its risk level. It has no side effects.
func (r *Registry) Build(ctx context.Context, env *Env, id string, targets []fleet.Target, args Args) (*Plan, error) {
	a, ok := r.actions[id]
	if !ok {
		return nil, fmt.Errorf("unknown action %q", id)
	}
	if len(targets) == 0 {
		return nil, fmt.Errorf("%s: no target given", a.Verb)
	}
	if len(targets) > 1 && !a.Many {
		return nil, fmt.Errorf("%s takes one target, got %d", a.Verb, len(targets))
	}
	full, err := a.complete(args)
	if err != nil {
		return nil, err
	}
	ctx = r.fresh(ctx, env)
	p, err := a.Build(ctx, env, targets, full)
	if err != nil {
		return nil, err
	}
	if _, ok := r.actions[p.Kind]; !ok {
		return nil, fmt.Errorf("action %s made a plan of the unknown kind %q, which could not be resumed or rolled back", id, p.Kind)
	}
	r.check(ctx, env, p)
	return p, nil
}

// Rebuild recreates and rechecks the plan of a recorded run, in order to resume it or roll
// it back.
func (r *Registry) Rebuild(ctx context.Context, env *Env, run RunRecord, undo bool) (*Plan, error) {
	a, ok := r.actions[run.Kind]
	if !ok {
		return nil, fmt.Errorf("run %s is a %q run, which this version of ringside does not support", run.ID, run.Kind)
	}
	if a.Local && run.Elsewhere != "" {
		return nil, fmt.Errorf("%w: run %s depends on the files of %s; continue it there", ErrNoWay, run.ID, run.Elsewhere)
	}
	ctx = r.fresh(ctx, env)
	p, err := a.Rebuild(ctx, env, run.Params)
	if err != nil {
		return nil, fmt.Errorf("cannot read the plan of run %s: %w", run.ID, err)
	}
	p.Undo, p.approved = undo, run.stillApproved()
	if err := p.fit(run); err != nil {
		return nil, err
	}
	p.Findings = append(p.Findings, Fold(since(ctx, env, run, undo))...)
	r.check(ctx, env, p)
	return p, nil
}

// Next returns the suggested follow-up to a finished run, if any.
func (r *Registry) Next(run RunRecord) (Next, bool) {
	a, ok := r.actions[run.Kind]
	if !ok || a.Next == nil || run.Status != Failed && run.Status != RolledBack {
		return Next{}, false
	}
	n, ok := a.Next(run)
	return n, ok && len(n.Targets) > 0
}

// fresh prepares for building a plan from the team's latest records.
func (r *Registry) fresh(ctx context.Context, env *Env) context.Context {
	if env.Team != nil {
		env.Team.Refresh(ctx)
	}
	return OneReading(ctx)
}

func (r *Registry) check(ctx context.Context, env *Env, p *Plan) {
	findings, checks := r.ask(ctx, env, p, nil)
	p.weigh(p.Findings)
	p.Findings, p.Checks = append(p.Findings, findings...), checks
	p.Findings = append(p.Findings, r.approval(env, p)...)
	slices.SortStableFunc(p.Findings, func(a, b Finding) int { return int(b.Level) - int(a.Level) })
	p.Confirm = confirmation(p)
}

func (a Action) complete(args Args) (Args, error) {
	full := Args{}
	for name := range args {
		if !slices.ContainsFunc(a.Args, func(x Arg) bool { return x.Name == name }) {
			return nil, fmt.Errorf("%s has no argument %q", a.Verb, name)
		}
	}
	for _, x := range a.Args {
		v, given := args[x.Name]
		if !given {
			v = x.Default
		}
		if v == "" && x.Required {
			return nil, fmt.Errorf("%s: %s is required: %s", a.Verb, x.Name, x.Help)
		}
		if v != "" && x.Check != nil {
			if err := x.Check(v); err != nil {
				return nil, fmt.Errorf("%s: %s %q: %w", a.Verb, x.Name, v, err)
			}
		}
		full[x.Name] = v
	}
	return full, nil
}

// ArgumentError reports a missing or invalid argument. Nothing was read or changed.
type ArgumentError struct{ Err error }

func (e *ArgumentError) Error() string { return e.Err.Error() }

func (e *ArgumentError) Unwrap() error { return e.Err }
