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
	Menu   Menu

	// Completes marks an action that only finishes what an earlier run began, so it needs no approval.
	Completes bool
	// Local marks an action whose runs depend on files of the bastion that started them.
	Local bool
	// ForwardOnly says why no rollback may even close one of its runs.
	ForwardOnly string
	// ResumesAfter lists the actions that clear the way for its paused runs. A resume keeps what they changed.
	ResumesAfter []string

	// TakesOver lists the actions whose runs give way to a new run of this one on the same target.
	// They stop at once, and undo nothing there.
	TakesOver []string

	// Why returns the reason the action does not currently apply to the targets, or "" if it
	// does. It uses only cached state.
	Why func(env *Env, targets []fleet.Target) string
	// AdaptMenu, if non-nil, fits a copy of Menu to the targets. It uses only cached state.
	AdaptMenu func(menu *Menu, env *Env, targets []fleet.Target)
	// Sweeps, if non-nil, reports whether the plan may go on without some targets; see Unattended.
	Sweeps func(Args) bool
	// JudgesOneByOne means that it leaves out a target which only a filter has chosen, if that is on hold or has
	// a warning that is not accepted.
	JudgesOneByOne bool
	// Build reads the current state and fills in the plan's Title, Params and Steps.
	Build func(ctx context.Context, env *Env, targets []fleet.Target, args Args) (*Plan, error)
	// Rebuild recreates the plan from Params, for a resume or rollback.
	Rebuild func(ctx context.Context, env *Env, params json.RawMessage) (*Plan, error)
	// Next, if non-nil, suggests a follow-up to a finished run.
	Next func(run RunRecord) (Next, bool)
}

// Rebuilding returns a Rebuild that decodes a run's parameters, and passes them to plan.
func Rebuilding[P any](plan func(context.Context, *Env, P) (*Plan, error)) func(context.Context, *Env, json.RawMessage) (*Plan, error) {
	return func(ctx context.Context, env *Env, raw json.RawMessage) (*Plan, error) {
		var params P
		if err := json.Unmarshal(raw, &params); err != nil {
			return nil, fmt.Errorf("cannot read its parameters: %w", err)
		}
		return plan(ctx, env, params)
	}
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
	Flag     bool // boolean; takes no value
	// OnlyIfGiven keeps the Default out of Args, for an action that treats a chosen value differently.
	OnlyIfGiven bool

	// OneOf lists the values of an argument with fixed choices. Forms and the shell's completion offer them.
	OneOf []string

	Check func(text string) error // nil accepts any text
	// Join makes one value of a repeated flag's values. If it is nil, the last one wins.
	Join func(values []string) string
	// Suggest prefills the field in the console, for example with the current name for a
	// rename. If it is nil, Default is used.
	Suggest func(env *Env, targets []fleet.Target) string
	// Choices, if non-nil, returns values for the console to offer, such as known tags. It
	// uses only cached state. The user can always type a different value.
	Choices func(env *Env, targets []fleet.Target) []Choice
	// More, if non-nil, queries servers for additional values while Choices are shown.
	More func(ctx context.Context, env *Env, targets []fleet.Target) []Choice
	// NoChoices is what the console says if neither Choices nor More has a value.
	NoChoices string
	// Failed, if non-nil, returns the values that failed when they were last tried, each with
	// a note. The console never preselects them. runs is sorted newest first.
	Failed func(env *Env, runs []RunRecord, targets []fleet.Target) map[string]string
}

// Choice is a suggested value for an argument, with a short description.
type Choice struct {
	Value, Note string
	Title       string // what a menu shows, if that is not Value
}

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

	StateDir  string // for what unattended work remembers; "" remembers nothing
	SharedDir string // where the machine's accounts post to each other; "" for none
	ReadOnly  bool   // planning may not even create something temporary

	AcceptedKeys []string // the warnings in --accept

	// Read reads what runs on the targets and depends on them, except the sources that are in known.
	// If it is nil, State is all that there is.
	Read func(ctx context.Context, targets []fleet.Target, known *watch.State) *watch.State

	// ReadPeers is like Read, for hosts, the hosts that may stand in for them, and their fronts.
	ReadPeers func(ctx context.Context, hosts []string, known *watch.State) *watch.State
	// ReadLapses reads how long ago the storage nodes on some hosts have replicated. It may be nil.
	ReadLapses func(ctx context.Context, hosts []string) *watch.State
	// RecordedFaults returns what is known to be wrong with a host's hardware, without a request. It may be nil.
	RecordedFaults func(host string) []string

	Comparer     Comparer     // nil compares nothing
	Arbiter      Arbiter      // nil lets all runs go ahead
	Declarations Declarations // nil with a team, and in the demo
	Actions      *Registry    // set while a guard is asked

	// EngineAddress resolves an engine's Docker context. If it is nil, only addresses count.
	EngineAddress func(fleet.Engine) string
	// SSHRoute applies ssh_config to a login. If it is nil, SSH addresses are taken for DNS names.
	SSHRoute func(context.Context, fleet.SSH) fleet.Route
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
		if !given && x.OnlyIfGiven {
			continue
		}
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
