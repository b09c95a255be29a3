package impact

import (
	"time"

	"ringside/backends/bmc"
)

// Asked is a power change requested through Ringside. Callers build these from the run
// history, because this package knows nothing about plans.
type Asked struct {
	Host   string
	Want   bmc.Power // target state
	Verb   bmc.Verb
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

func (a Asked) restarts() bool {
	return a.Verb == bmc.Cycle || a.Verb == bmc.Reset || a.Verb == bmc.Restart
}
