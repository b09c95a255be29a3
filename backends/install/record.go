package install

import (
	"fmt"
	"slices"
	"time"
)

// Stage is one link in the chain from power on to tested.
type Stage int

// Stages, in order.
const (
	Power Stage = iota
	DHCP
	Kernel
	Answers
	Installed
	SSH
	Change
	Tests
	Done
)

var stages = []string{"power", "DHCP", "kernel", "answer file", "install", "SSH", "change", "tests", "done"}

func (s Stage) String() string { return stages[s] }

// MarshalText encodes the stage as its name.
func (s Stage) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText decodes the name of a stage.
func (s *Stage) UnmarshalText(text []byte) error {
	i := slices.Index(stages, string(text))
	if i < 0 {
		return fmt.Errorf("unknown stage %q", text)
	}
	*s = Stage(i)
	return nil
}

// Record is how far the latest install of a host has come. Its text is safe to print.
type Record struct {
	Host    string    `json:"host"`
	Profile string    `json:"profile"`
	Run     string    `json:"run"`
	Began   time.Time `json:"began,omitzero"` // when it was powered on; zero while it waits for its turn
	Stage   Stage     `json:"stage"`          // the first one that it has not passed
	Since   time.Time `json:"since,omitzero"` // when it reached that stage
	Seen    string    `json:"last_seen"`
	SeenAt  time.Time `json:"last_seen_at,omitzero"`
	Address string    `json:"address"` // from DHCP
	Missing string    `json:"missing"` // what should have happened; set only if it is stuck
	Cause   string    `json:"cause"`   // the same text for hosts with the same evidence
	Tests   []string  `json:"tests"`   // the count, then the tests that are not green
	Console []string  `json:"console"` // its last lines
	Deaf    string    `json:"console_error"`
	Skipped []Stage   `json:"skipped"`
	Aside   bool      `json:"aside"`
	Used    bool      `json:"has_system"` // a system was seen on it, and has not been erased since
}

// Stuck reports whether the install has stopped at its stage.
func (r *Record) Stuck() bool { return r.Missing != "" }

// Reach moves the record on to a stage, unless it is there already.
func (r *Record) Reach(s Stage, at time.Time) {
	if s <= r.Stage {
		return
	}
	if r.Stage, r.Since = s, at; s >= SSH {
		r.Used = true
	}
}

// Saw notes the latest evidence.
func (r *Record) Saw(at time.Time, format string, args ...any) {
	r.Seen, r.SeenAt = fmt.Sprintf(format, args...), at
}

// State sums up a record.
type State string

// States, the most urgent first.
const (
	Stuck   State = "stuck"
	Paused  State = "paused" // its run was killed or cancelled
	Running State = "installing"
	Waiting State = "waiting"
	New     State = "new"
	Aside   State = "set aside"
	Ready   State = "untested"
	Tested  State = "tested"
)

// States lists them in order.
var States = []State{Stuck, Paused, Running, Waiting, New, Aside, Ready, Tested}

// State returns the record's state. alive says whether its run is running.
func (r *Record) State(alive bool) State {
	switch {
	case r.Run == "":
		return New
	case r.Aside:
		return Aside
	case r.Stuck():
		return Stuck
	case r.Stage == Done && len(r.Tests) > 0 && !slices.Contains(r.Skipped, Tests):
		return Tested
	case r.Stage == Done:
		return Ready
	case !alive:
		return Paused
	case r.Began.IsZero():
		return Waiting
	}
	return Running
}
