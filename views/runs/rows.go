// Package runs implements the run history screen: a list of who ran what, when, and with
// what result, and a detail view with each step's output. Rows and Steps provide the same
// information as data for the command line.
package runs

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/backends/fleet"
)

// Row is a flat record of one run, with stable field names. Unknown values are null.
type Row struct {
	ID         string     `json:"id"`     // sorts by time
	Status     string     `json:"status"` // pending, running, done, failed, cancelled, interrupted, rolled back; of a request: waiting, approved, declined, void, expired
	Kind       string     `json:"kind"`   // action ID: container.stop
	Title      string     `json:"title"`
	User       string     `json:"user"`
	Host       string     `json:"host"`    // where ringside ran
	Console    string     `json:"console"` // console or command
	Targets    int        `json:"targets"`
	Steps      int        `json:"steps"`       // for a rollback, only steps that had an effect
	Ended      int        `json:"steps_ended"` // steps that succeeded or were already done; for a rollback, steps undone
	Failed     int        `json:"steps_failed"`
	NotStarted int        `json:"steps_not_started"`
	Sent       int        `json:"steps_not_confirmed"`
	Alive      bool       `json:"alive"`      // a live process is executing it
	Unfinished bool       `json:"unfinished"` // incomplete; can be resumed or rolled back
	Created    time.Time  `json:"created"`
	End        *time.Time `json:"ended"`
	Duration   *float64   `json:"duration_seconds"` // elapsed time while running; null if its process died
	Reason     string     `json:"reason"`
	Override   string     `json:"override"`
	Error      string     `json:"error"`
	Paused     string     `json:"paused"`  // what had changed, if it has paused; newline-separated
	Verdict    string     `json:"verdict"` // likewise; see FullRows

	names string // of the targets, for the filter
}

// Rows returns active runs first, then unfinished ones, then the rest, each group newest
// first.
func Rows(list []actions.RunRecord, now time.Time) []Row {
	out := make([]Row, len(list))
	for i, r := range list {
		out[i] = row(r, now)
	}
	slices.SortStableFunc(out, func(a, b Row) int {
		return cmp.Or(a.class()-b.class(), b.Created.Compare(a.Created), strings.Compare(b.ID, a.ID))
	})
	return out
}

// FullRows is like Rows, and adds the verdicts, which a list on screen has no use for.
func FullRows(list []actions.RunRecord, now time.Time) []Row {
	verdicts := map[string]string{}
	for _, r := range list {
		verdicts[r.ID] = strings.Join(verdict.Lines(&r), "\n")
	}

	rows := Rows(list, now)
	for i := range rows {
		rows[i].Verdict = verdicts[rows[i].ID]
	}
	return rows
}

func row(r actions.RunRecord, now time.Time) Row {
	count := verdict.CountSteps(&r)
	out := Row{
		ID: r.ID, Status: string(r.Status), Kind: r.Kind, Title: r.Title, User: r.Actor.User, Host: r.Actor.Host,
		Console: r.Actor.Console, Targets: len(r.Targets), Steps: count.All, Ended: count.Good, Failed: count.Failed, NotStarted: count.NotStarted, Sent: count.Sent, Alive: r.Alive, Unfinished: r.Unfinished(),
		Created: r.Created, Reason: r.Reason, Override: r.Override, Error: r.Error, Paused: strings.Join(r.Paused(), "\n"),
	}
	out.names = joinTargets(r)
	if d, ok := took(r.Created, r.Ended, r.Alive, now); ok {
		seconds := d.Seconds()
		out.Duration = &seconds
	}
	if !r.Ended.IsZero() {
		out.End = &r.Ended
	}
	return out
}

// class returns a sort key that puts runs needing attention first.
func (r Row) class() int {
	switch {
	case r.going():
		return 0
	case r.Unfinished, r.Status == string(actions.Waiting), r.Status == string(actions.Approved):
		return 1
	}
	return 2
}

func (r Row) going() bool { return r.Alive && !actions.Status(r.Status).Final() }

// Step is a flat record of one step of a run.
type Step struct {
	Run      string     `json:"run"`
	Index    int        `json:"step"`
	Stage    int        `json:"stage"`
	Key      string     `json:"key"` // what the step does, whatever its name says
	Name     string     `json:"name"`
	Target   string     `json:"target"`
	Engine   string     `json:"engine"`
	Status   string     `json:"status"`
	Error    string     `json:"error"`
	Started  *time.Time `json:"started"`
	Ended    *time.Time `json:"ended"`
	Duration *float64   `json:"duration_seconds"`
	Final    string     `json:"final"`  // why it cannot be undone; "" if it can
	Output   string     `json:"output"` // newline-separated
	Log      string     `json:"log"`    // tail of the removed container's log, newline-separated
}

// engine returns a step's engine. For a proxy it is the service, which scripts have read
// from this key since the first release.
func engine(t fleet.Target) string {
	if t.Kind == fleet.KindProxy {
		return t.Scope
	}
	return t.Engine()
}

// Steps returns the steps of a run.
func Steps(r actions.RunRecord, now time.Time) []Step {
	out := make([]Step, len(r.Steps))
	for i, s := range r.Steps {
		s = s.Shown()
		out[i] = Step{
			Run: r.ID, Index: s.Index + 1, Stage: s.Stage, Key: s.Key, Name: s.Name, Target: s.Target.String(), Engine: engine(s.Target),
			Status: string(s.Status), Error: s.Error, Started: moment(s.Started), Ended: moment(s.Ended), Final: s.Final,
			Output: strings.Join(s.Output, "\n"), Log: strings.Join(s.Log, "\n"),
		}
		if d, ok := took(s.Started, s.Ended, r.Alive && s.Status == actions.Running, now); ok {
			seconds := d.Seconds()
			out[i].Duration = &seconds
		}
	}
	return out
}

// took returns the duration of a finished interval, or the time elapsed so far if it is
// still running.
func took(from, to time.Time, alive bool, now time.Time) (time.Duration, bool) {
	switch {
	case from.IsZero():
		return 0, false
	case !to.IsZero():
		return max(0, to.Sub(from)), true
	case alive:
		return max(0, now.Sub(from)), true
	}
	return 0, false
}

func moment(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}
