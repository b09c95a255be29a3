package hostrules

import (
	"os"
	"slices"
	"time"

	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

// KindOwnMachine is the kind of the subject that is the machine on which Ringside runs.
const KindOwnMachine = "machine"

func describeClock(c survey.Clock) survey.Finding {
	return survey.Finding{
		Kind:   survey.KindClock,
		Key:    "off",
		Level:  survey.Warning,
		Text:   "its clock and this machine's differ by " + human.About(c.Ahead.Abs()),
		Detail: "the host is " + describeOffset(c.Ahead) + "; certificates, logins and timers may fail",
		Do:     "check the time sync on both, with timedatectl",
	}
}

func describeOffset(ahead time.Duration) string {
	if ahead < 0 {
		return human.About(-ahead) + " behind"
	}
	return human.About(ahead) + " ahead"
}

// findOwnClockError returns how far this machine is ahead, if several hosts answer and all agree on
// another time. Otherwise it returns 0.
func findOwnClockError(state *watch.State) time.Duration {
	var offsets []time.Duration
	isAnyOff := false
	for entry, facts := range watch.Latest[*survey.Facts](state) {
		if entry.Err == nil && facts.Clock.Known {
			offsets = append(offsets, facts.Clock.Ahead)
			isAnyOff = isAnyOff || facts.Clock.IsOff
		}
	}
	if !isAnyOff || len(offsets) < 2 || slices.Max(offsets)-slices.Min(offsets) > survey.ClockLimit/2 {
		return 0
	}
	return -offsets[0]
}

// OwnClockProblems reports this machine's clock, in place of all those of the hosts.
func OwnClockProblems(f *fleet.Fleet, state *watch.State) []problem.Problem {
	ahead := findOwnClockError(state)
	if ahead == 0 {
		return nil
	}

	name, _ := os.Hostname()
	return []problem.Problem{{
		ID:       problem.OwnClock.Of(name),
		Severity: problem.Warning,
		System:   "hosts",
		Subject:  fleet.Target{Kind: KindOwnMachine, Name: name, Environment: f.Environment},
		Text:     "this machine's clock is " + describeOffset(ahead),
		Why:      "all hosts agree on another time",
		Do:       "check this machine's time sync",
	}}
}
