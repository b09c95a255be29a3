package actions

import (
	"context"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
)

// Step is one part of a plan. Steps in a stage that share a target form a lane and run in
// sequence. Up to Plan.Parallel lanes run concurrently. A stage starts once the previous one
// has succeeded.
type Step struct {
	// Key says what the step does: "switch". With Part and Target, it identifies the step in
	// recorded runs, so it never changes; Name is only for people. If it is empty, the plan's
	// Kind is used, which suits a plan with one step for each target.
	Key  string
	Part string // the service that the step belongs to, in a plan that deploys several

	// Heading stands for all steps that share it in a plan's outline: a phase, or an application. If
	// any step has one, the outline leaves out those without.
	Heading string

	Target  fleet.Target
	Stage   int
	Name    string        // "stop tokyo-1/web"
	Timeout time.Duration // for Do or Undo; 0 means DefaultStepTimeout
	Pace    time.Duration // maximum polling interval while waiting; 0 means one second

	// ShowsWithin limits the wait for the effect after a Do that may itself take very long.
	ShowsWithin time.Duration

	// Once marks a step whose effect cannot be observed, such as a reboot. If an earlier
	// execution started the step, it is not repeated. If its outcome was never recorded, it
	// fails, leaving the decision to the operator.
	Once bool
	// Begun, if non-nil, reports whether the step has taken effect since the plan was built.
	// It is called when an earlier execution of the step was killed. After ErrHalfDone, the step
	// runs again, and Do must do only the rest.
	Begun func(context.Context) (bool, error)
	// Looks marks a read-only step. It has nothing to undo and is repeated on resume.
	Looks bool
	// LeavesOut marks a step that only says why the plan does not touch its target.
	LeavesOut bool
	// Detached marks a step whose work continues without Ringside, such as a job on a host.
	// Do starts the work or reattaches to it, and its result is final. When Ringside is asked
	// to exit, Do's context ends with a cause other than context.Canceled, and the step is
	// left to be resumed.
	Detached bool
	// Release, if non-nil, frees what the plan reserved for the step. It is called when the
	// step's lane ends, whether or not the step ran.
	Release func()
	// Pooling is set on one step of each lane whose host is in the pools of an HAProxy with "drain: true".
	Pooling *Pooling
	// Together names an all-or-nothing group of steps. If one of them fails, or the run is
	// stopped partway through, those that ran are undone immediately. Other steps in the same
	// stages must not be part of the group. Empty means no group.
	Together string
	// Unbroken names a series of steps within which the run never pauses. It defaults to Together.
	Unbroken string
	// Commits marks a step that closes a site or begins a migration. Once it acts, stopping is no longer
	// safe, so the plan's Mutex alone keeps others out, and the run does not need the team's database.
	Commits bool
	// SkipsReconnect, if non-nil, is asked when the step has lost a server that stays unreachable. If it
	// returns true, users are better off if the run goes on without that server than if it waits.
	SkipsReconnect func(context.Context) bool
	// RestoredIfSkipped replaces Plan.Restored if the step found its effect in place, since a
	// rollback then leaves it so.
	RestoredIfSkipped string
	// RestoredIfUnreached likewise replaces it if the run never got to this step.
	RestoredIfUnreached string
	// Done reports whether the step's effect is already in place. It may return an Observed
	// error that describes the current state, or true with an Unconfirmed error. Any other
	// error means that the state could not be read.
	Done func(context.Context) (bool, error)
	Do   func(context.Context, Progress) error
	// Undo reverses the effect. If it is nil, the step cannot be undone, and the plan shows a
	// warning before it starts, with Final as the reason.
	Undo  func(context.Context, Progress) error
	Final string
	// Undone reports whether the effect has been reversed, for steps where that takes time
	// and is not simply the opposite of Done. If nil, Done is negated.
	Undone func(context.Context) (bool, error)

	// Unchecked says what the step should check, but cannot in this set-up. It goes into the verdict.
	Unchecked string
	// Unread is like Unchecked, for what should have answered. A verdict never shortens it.
	Unread string

	// Effects say what Do does, and UndoEffects what Undo does. Guards judge a plan by them. Unless
	// it only Looks, a step also counts as a change to its target.
	Effects, UndoEffects []Effect
	Expects              Expectation

	// Requires is checked just before Do, and UndoRequires just before Undo. Whichever destroys data
	// needs at least one precondition. Such an undo comes after those that take users back, so that
	// its preconditions are never in their way.
	Requires, UndoRequires []Precondition
}

// DefaultStepTimeout applies to steps that do not set a Timeout.
const DefaultStepTimeout = 60 * time.Second

// Precondition is something that must be true at the moment a step acts: that this is the very
// object that the plan named, or that nobody uses it.
type Precondition struct {
	Text string // "nothing uses the volume"
	// Holds reads the present, and returns nil only if it is true. An error marked with LeftOut
	// skips the step; any other, including a failure to read, fails it.
	Holds func(context.Context) error
}

// Progress lets a running step report its progress.
type Progress interface {
	// Log adds a line of output, which is sanitized and recorded.
	Log(format string, args ...any)
	// Detail is Log for what is going as planned. If the step succeeds, people need not read it.
	Detail(format string, args ...any)
	// Note replaces the step's notes.
	Note(Notes)
	// Amount reports progress in the given unit ("bytes", "layers"). A total of 0 means
	// unknown.
	Amount(done, total int64, unit string)
	// SaveLog stores the tail of a log that the step is about to remove. It returns once the
	// lines are on disk.
	SaveLog(lines []string) error
}

// complaint matches what tools say about trouble. apt begins such lines with "W:" or "E:".
var complaint = lazyregexp.New(`^[WE]: |(?i:warn|error|fail|fatal|critical|deprecat|denied|cannot|could not|unable|reboot required)`)

// LogToolOutput records what a user's tool has printed. Apart from its warnings and errors, that is detail.
func LogToolOutput(p Progress, text string) {
	for line := range strings.Lines(text) {
		if complaint.MatchString(line) {
			p.Log("%s", line)
		} else {
			p.Detail("%s", line)
		}
	}
}
