package actions

import (
	"context"
	"errors"
	"slices"

	"ringside/backends/fleet"
)

// Turns is the target of a step that decides, while the run is under way, when the other steps
// run; see Turn. It must be the plan's first step. Such a run may take days, so it locks only this
// target, which keeps two of them apart. It must check holds and locks itself before each turn, and
// put the targets whose turn it is on hold.
var Turns = fleet.Target{Kind: "waves", Name: "waves"}

// TakesTurns reports whether the plan's first step runs the others.
func (p *Plan) TakesTurns() bool { return len(p.Steps) > 0 && p.Steps[0].Target == Turns }

// Locked returns the targets that the run locks.
func (r RunRecord) Locked() []fleet.Target {
	if len(r.Steps) > 0 && r.Steps[0].Target == Turns {
		return []fleet.Target{Turns}
	}
	return r.Targets
}

// InWave is the Purpose of the holds on the hosts whose turn it is in a run.
func InWave(run string) string { return "wave/" + run }

// Conductor is what the runner offers to a running step, through its context.
type Conductor interface {
	Turn(targets []fleet.Target) ([]StepRecord, error)
	Admit() error
	AwaitHealth(context.Context, Awaiting) (Comparison, error)
	Owned() context.Context
	StillOwned() error
	ReportWait(answer string)
	DrainNotes() Notes
	SaveDrainNotes(Notes) error
	HeldServers() []DrainedServer
	IsEnding() bool
	IsOverridden() bool
	IsAccepted(id string) bool
	Env() *Env
}

type conductorKey struct{}

// WithConductor returns the context for a step.
func WithConductor(ctx context.Context, c Conductor) context.Context {
	return context.WithValue(ctx, conductorKey{}, c)
}

func conductorOf(ctx context.Context) Conductor { return ctx.Value(conductorKey{}).(Conductor) }

// Turn runs the steps of the given targets, a lane for each, and returns all steps as they are
// afterwards. It fails if the run has stopped or paused. Only the step on Turns may call it.
func Turn(ctx context.Context, targets []fleet.Target) ([]StepRecord, error) {
	return conductorOf(ctx).Turn(targets)
}

// ErrPaused means that a step did not act, because the run has paused.
var ErrPaused = errors.New("the run has paused")

// Admit asks the guards again for a Detached step that has waited for its turn. If the error is
// ErrPaused, the step must return it without acting.
func Admit(ctx context.Context) error { return conductorOf(ctx).Admit() }

// IsEnding reports whether the step's run has stopped or paused, so that no step after it will start.
func IsEnding(ctx context.Context) bool { return conductorOf(ctx).IsEnding() }

// AwaitHealth has the runner judge the step's target now, for a step whose result depends on that. If
// something is lost, the error is a *BrokenError, which the step must pass on.
func AwaitHealth(ctx context.Context, a Awaiting) (Comparison, error) {
	return conductorOf(ctx).AwaitHealth(ctx, a)
}

// WhileOwned returns a context for what a step owes, such as the power-on of a restart. It outlasts
// a cancellation and a timeout, and ends only if another run takes the step's target over.
func WhileOwned(ctx context.Context) context.Context { return conductorOf(ctx).Owned() }

// StillOwned asks the ledger, and returns a TakenOver if the step's target is another run's now.
func StillOwned(ctx context.Context) error { return conductorOf(ctx).StillOwned() }

// ReportWait shows the last answer of what a step waits for. Outside a step it does nothing.
func ReportWait(ctx context.Context, answer string) {
	if c, isInStep := ctx.Value(conductorKey{}).(Conductor); isInStep {
		c.ReportWait(answer)
	}
}

// IsOverridden reports whether a step's execution has an override, for a check that no plan can make in advance.
func IsOverridden(ctx context.Context) bool {
	c, isInStep := ctx.Value(conductorKey{}).(Conductor)
	return isInStep && c.IsOverridden()
}

// IsAccepted reports whether a step's run may go past a warning that only the step can be sure of: its
// plan has shown that warning, or the command names its key.
func IsAccepted(ctx context.Context, id string) bool {
	c, isInStep := ctx.Value(conductorKey{}).(Conductor)
	return isInStep && (c.IsAccepted(id) || c.Env().NamesWarning(id))
}

// EnvIn returns the environment of a step's run. Outside a step it has only an empty fleet.
func EnvIn(ctx context.Context) *Env {
	if c, isInStep := ctx.Value(conductorKey{}).(Conductor); isInStep && c.Env().Fleet != nil {
		return c.Env()
	}
	return &Env{Fleet: &fleet.Fleet{}}
}

// NamesWarning reports whether the command accepts a warning by its key.
func (e *Env) NamesWarning(id string) bool { return slices.Contains(e.AcceptedKeys, SpellKey(id)) }
