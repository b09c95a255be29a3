package hosts

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// State is how far a command got on a host.
type State string

// States.
const (
	Waiting   State = "waiting"
	Succeeded State = "ok"
	Failed    State = "failed"  // it ran and exited with an error code
	NotRun    State = "not run" // Error says why
	Unknown   State = "unknown" // it started, but its result was never seen
)

// Outcome is the result of a command on one host. Its text is safe to display.
type Outcome struct {
	Host   string `json:"host"`
	State  State  `json:"state"`
	Code   *int   `json:"exit_code"` // null if there is no exit code
	Output string `json:"output"`    // stdout and stderr together
	Error  string `json:"error"`

	Verdict string `json:"verdict"` // of the whole run, if there is one; newline-separated
}

// Retry reports whether the command failed and is definitely no longer running.
func (o Outcome) Retry() bool { return o.State == Failed || o.State == NotRun }

// noMatch is the Error of a grep that has read all its input. As with grep itself, that is no success.
const noMatch = "no match"

// FoundNothing reports whether the command was a search that worked, and had no match.
func (o Outcome) FoundNothing() bool { return o.State == Failed && o.Error == noMatch }

func exited(host string, code int, output string) Outcome {
	if code != 0 {
		return Outcome{Host: host, State: Failed, Code: &code, Output: output, Error: fmt.Sprintf(exitCode, code)}
	}
	return Outcome{Host: host, State: Succeeded, Code: &code, Output: output}
}

func cleanOutput(b []byte) string { return strings.TrimRight(sanitize.Lines(string(b)), "\n") }

// why returns the error text without the host name, so that identical failures can be
// grouped.
func why(err error) string {
	if e := (*fleet.Error)(nil); errors.As(err, &e) {
		return e.Why
	}
	return sanitize.Line(err.Error())
}

func plain(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(why(err))
}

// Outcomes returns the outcome of each step in a command's run.
func Outcomes(rec actions.RunRecord) []Outcome {
	out := make([]Outcome, len(rec.Steps))
	for i, s := range rec.Steps {
		o := Outcome{Host: s.Target.Name, State: NotRun, Output: strings.Join(s.Output, "\n"), Error: s.Why()}
		code, err := strconv.Atoi(strings.Join(s.Notes[actions.NoteExitCode], ""))
		switch {
		case s.Status == actions.Succeeded, s.Status == actions.Failed && err == nil:
			o = exited(o.Host, code, o.Output)
		case rec.Alive && (s.Status == actions.Pending || s.Status == actions.Running):
			o.State = Waiting
		case s.Acted:
			o.State = Unknown
		case s.Status == actions.Pending && o.Error == "":
			o.Error = "not started yet: resume the run"
		}
		out[i] = o
	}
	return out
}

// Group is a set of hosts with the same outcome.
type Group struct {
	Outcome // from the first host
	Hosts   []string
}

// Fold groups identical outcomes: successes first, then the largest groups.
func Fold(outcomes []Outcome) (out []Group) {
	at := map[Outcome]int{}
	for _, o := range outcomes {
		key := Outcome{State: o.State, Output: o.Output, Error: o.Error}
		i, known := at[key]
		if !known {
			i, at[key], out = len(out), len(out), append(out, Group{Outcome: o})
		}
		out[i].Hosts = append(out[i].Hosts, o.Host)
	}
	order := []State{Succeeded, Failed, Unknown, NotRun, Waiting}
	slices.SortStableFunc(out, func(a, b Group) int {
		if a.State != b.State {
			return slices.Index(order, a.State) - slices.Index(order, b.State)
		}
		return len(b.Hosts) - len(a.Hosts)
	})
	return out
}
