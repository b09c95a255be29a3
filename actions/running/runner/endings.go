package runner

import (
	"errors"

	"ringside/actions"
)

// noteEnding acts on the errors of a step that change how its run ends.
func (x *run) noteEnding(why error) {
	var taken actions.TakenOver
	if errors.As(why, &taken) && x.plan.Mutex != nil { // by a run that only the mutex knows of
		for _, own := range x.owns {
			own.lose(taken)
		}
	}
}
