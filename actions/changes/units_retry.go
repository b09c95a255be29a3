package changes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
)

// attempts are the jobs of one step on its host. The host remembers them, so a resume never repeats
// a command that is still running, or that has worked.
type attempts struct {
	first     ssh.Job
	hasFailed bool          // the step's last execution
	age       time.Duration // how long ago that began
}

// chooseJob returns the latest job, or a new one if that has ended without its effect.
func (a attempts) chooseJob(ctx context.Context, v unitVerb, units []survey.Unit) (ssh.Job, ssh.JobState, error) {
	latest, next := a.first, a.first
	last := ssh.JobState{Phase: ssh.Absent}
	for number := 2; ; number++ {
		now, err := state(ctx, next)
		if err != nil {
			return next, now, err
		}
		if now.Phase == ssh.Absent {
			break
		}

		latest, last = next, now
		next.ID = fmt.Sprint(a.first.ID, "-", number)
	}

	commandFailed := last.Phase == ssh.Exited && last.Code != 0
	isStillDown := (v == start || v == restart) && slices.ContainsFunc(units, func(u survey.Unit) bool { return u.State == survey.Stopped })
	if a.hasFailed && last.Phase != ssh.Running && (commandFailed || isStillDown) {
		return next, ssh.JobState{Phase: ssh.Absent}, nil
	}
	return latest, last, nil
}

// pickRemaining leaves out the units that came up again before a restart of several failed.
func (a attempts) pickRemaining(v unitVerb, units []fleet.Unit, states []survey.Unit) []fleet.Unit {
	if !a.hasFailed || v != restart {
		return units
	}

	remaining := slices.DeleteFunc(slices.Clone(units), func(unit fleet.Unit) bool {
		return slices.ContainsFunc(states, func(u survey.Unit) bool {
			hasRestarted := !u.Started.IsZero() && u.Age < a.age && u.Restarts == 0
			return u.Name == unit.Name && hasRestarted && v.reached(u)
		})
	})
	if len(remaining) == 0 { // nothing shows which one has failed
		return units
	}
	return remaining
}
