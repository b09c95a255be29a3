// Package powerlog reads from the runs which power changes were requested through Ringside.
package powerlog

import (
	"time"

	"ringside/backends/bmc/bmcstate"
)

// Restarts reports whether the host goes down and comes back.
func (a Request) Restarts() bool {
	return a.Verb == bmcstate.Cycle || a.Verb == bmcstate.Reset || a.Verb == bmcstate.Restart
}

const (
	askedSkew   = time.Minute      // clock skew between consoles
	askedSlack  = 5 * time.Minute  // time for a requested change to show up
	failedSlack = 30 * time.Minute // likewise, if the request timed out
)

// Request is a power change requested through Ringside.
type Request struct {
	Host   string
	Want   bmcstate.Power // target state
	Verb   bmcstate.Verb
	By     string // user
	Run    string
	At     time.Time // start time
	Until  time.Time // end time; zero while in progress
	Failed bool

	Deadline time.Time // until when the run waits for the host; zero if it does not
	Back     time.Time // when the run's own check saw the host answer again; zero if it has not

	LeftOff  bool // a restart has cut the power, and has not restored it
	Installs bool // the step goes on long after the power is on, and reports its own trouble
}

// FindBehind returns the newest request that explains the host's last power change.
func FindBehind(f *bmcstate.Facts, asked []Request) (last Request, ok bool) {
	for _, a := range asked {
		towards := a.Want == FinalState(f.Power) || a.Restarts()
		slack := askedSlack
		if a.Failed {
			slack = failedSlack
		}
		within := !f.Changed.Before(a.At.Add(-askedSkew)) && (a.Until.IsZero() || !f.Changed.After(a.Until.Add(slack)))
		isNewest := !ok || a.At.After(last.At)
		if towards && within && isNewest {
			last = a
			ok = true
		}
	}
	return last, ok
}

// Grace is how long a power change waits for a run to explain it: another console's ledger entry
// takes time to show up here.
const Grace = 5 * time.Second

// FinalState returns the final state that p leads to.
func FinalState(p bmcstate.Power) bmcstate.Power {
	switch p {
	case bmcstate.TurningOn:
		return bmcstate.On
	case bmcstate.TurningOff:
		return bmcstate.Off
	}
	return p
}
