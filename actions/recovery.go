package actions

import "context"

// Recovery brings a half-done Together group to a state that works. Going back is a change too: old code
// may refuse data that new code has run on. The runner calls it instead of undoing the group, and also
// when a requested rollback has failed within the group.
type Recovery func(context.Context, Mover) Recovered

// Mover moves the steps of one group, and of the Unbroken series of that name, and records each. It goes on
// after a failure, and returns the first.
type Mover interface {
	// Back undoes the chosen steps that are in effect, last first.
	Back(chosen func(Step) bool) error
	// Forward runs the chosen steps that are not in effect.
	Forward(chosen func(Step) bool) error
	// Failed returns the step that has failed by itself, or nil if the run was only stopped.
	Failed() *Step
}

// Recovered is how a Recovery has left its group.
type Recovered struct {
	Text string     // one or more sentences; "" after a plain rollback
	Lost Comparison // what still does not work
}
