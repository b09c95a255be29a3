// Package actions carries out changes. Every change is a Plan that is built from data,
// checked by guards, confirmed, and run step by step. Each step is recorded before and
// after it runs. The package does no rendering.
package actions

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"ringside/backends/fleet"
)

// Plan is an intended change. It can be rebuilt from Kind and Params alone: a killed run is
// resumed by rebuilding its plan and calling each step's Done.
type Plan struct {
	ID       string          // run ID, if the plan needs it in advance; if empty, the runner chooses
	Kind     string          // action ID: "container.stop"
	Title    string          // "stop 3 containers on 2 engines"
	Params   json.RawMessage // everything Rebuild needs; no secrets
	Targets  []fleet.Target
	Findings []Finding
	Checks   []Check // what the guards found in order
	Steps    []Step
	Confirm  Confirm
	Sides    *Sides // before-and-after comparison for the confirmation; optional
	Parallel int    // lanes that run concurrently within a stage; at least 1
	StopAt   int    // stop starting steps after this many failures; 0 means 1

	// Waves means that the stages are independent and exist only to pace the run. A stage
	// starts even if steps in the previous one failed, up to the StopAt limit.
	Waves bool
	Pause time.Duration // delay after a stage that changed something

	// Waiting means that the steps mostly wait and pace themselves, so the runner's limit on
	// lanes does not apply.
	Waiting bool

	// Harmless means that the plan affects nothing in use and cleans up after itself. Unless
	// a guard warns, a single key confirms it, even in production.
	Harmless bool

	// Urgent marks a rollback that users are waiting for. The plan runs, with a warning,
	// even if the ledger is broken and cannot record it.
	Urgent bool

	Undo bool // set by Rebuild for a rollback, so that guards check the reverse change

	// Recorded is set by Rebuild: what the run has done so far, with one record for each step.
	Recorded []StepRecord

	// Restored describes the state after a Together group is rolled back, such as "Users are
	// on green 1.9.2."
	Restored string

	// Request is set by Reopen: the approval that the plan uses up.
	Request  *Request
	digest   string // of the plan as Reopen found it
	approved bool   // it resumes a run that was approved

	Mutex Mutex // held during the run to exclude consoles on other machines; optional
}

// Sides compares two states side by side.
type Sides struct {
	Titles [2]string // "live now", "live after"
	Rows   []SideRow
}

// SideRow is one row of the comparison.
type SideRow struct {
	Name   string
	Values [2]string
}

// Step is one part of a plan. Steps in a stage that share a target form a lane and run in
// sequence. Up to Plan.Parallel lanes run concurrently. A stage starts once the previous one
// has succeeded.
type Step struct {
	// Key says what the step does: "switch". With Part and Target, it identifies the step in
	// recorded runs, so it never changes; Name is only for people. If it is empty, the plan's
	// Kind is used, which suits a plan with one step for each target.
	Key  string
	Part string // the service that the step belongs to, in a plan that deploys several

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
	// It is called when an earlier execution of the step was killed.
	Begun func(context.Context) (bool, error)
	// Looks marks a read-only step. It has nothing to undo and is repeated on resume.
	Looks bool
	// Detached marks a step whose work continues without Ringside, such as a job on a host.
	// Do starts the work or reattaches to it, and its result is final. When Ringside is asked
	// to exit, Do's context ends with a cause other than context.Canceled, and the step is
	// left to be resumed.
	Detached bool
	// Release, if non-nil, frees what the plan reserved for the step. It is called when the
	// step's lane ends, whether or not the step ran.
	Release func()
	// Together names an all-or-nothing group of steps. If one of them fails, or the run is
	// stopped partway through, those that ran are undone immediately. Other steps in the same
	// stages must not be part of the group. Empty means no group.
	Together string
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

	// Destroys marks a step that deletes data for good. It needs at least one precondition, and
	// whatever a guard could not check blocks its plan.
	Destroys bool
	Requires []Precondition // checked just before Do
	// UndoDestroys and UndoRequires say the same of Undo. Such a step comes after those that take
	// users back, so that its preconditions are never in their way.
	UndoDestroys bool
	UndoRequires []Precondition

	Removes *Removal // the container this step removes, so guards can report what is lost
}

// Removal describes a container that is permanently removed.
type Removal struct {
	Container fleet.Target // identified by name if its ID is still unknown
	Volumes   bool         // its anonymous volumes are removed too
	Back      bool         // removed by Undo rather than Do
}

// Observed is a short description of the state that a check found: "still running".
type Observed string

func (o Observed) Error() string { return string(o) }

// Unconfirmed explains why the effect of an accepted request cannot be verified. A step
// whose check returns it ends as Sent, never as Succeeded.
type Unconfirmed string

func (u Unconfirmed) Error() string { return string(u) }

// NothingDone marks an error from Do or Undo to indicate that nothing changed, because the
// request was refused or never sent.
func NothingDone(err error) error {
	if err == nil {
		return nil
	}
	return &nothingDone{err}
}

// LeftOut marks an error that must not stop the run: during a rollback, one unreachable
// target must not hold up the others. The step is skipped, with err as the reason.
func LeftOut(err error) error { return &leftOut{err} }

type leftOut struct{ err error }

func (l *leftOut) Error() string { return l.err.Error() }
func (l *leftOut) Unwrap() error { return l.err }

type nothingDone struct{ err error }

func (n *nothingDone) Error() string { return n.err.Error() }
func (n *nothingDone) Unwrap() error { return n.err }

// Alone marks an error from Do as unrelated to other steps, so that it does not count
// towards StopAt.
func Alone(err error) error { return &alone{err} }

type alone struct{ err error }

func (a *alone) Error() string { return a.err.Error() }
func (a *alone) Unwrap() error { return a.err }

// DefaultStepTimeout applies to steps that do not set a Timeout.
const DefaultStepTimeout = 60 * time.Second

// Progress lets a running step report its progress.
type Progress interface {
	// Log adds a line of output, which is sanitized and recorded.
	Log(format string, args ...any)
	// Note replaces the step's notes.
	Note(Notes)
	// Amount reports progress in the given unit ("bytes", "layers"). A total of 0 means
	// unknown.
	Amount(done, total int64, unit string)
	// SaveLog stores the tail of a log that the step is about to remove. It returns once the
	// lines are on disk.
	SaveLog(lines []string) error
}

// Level is the severity of a finding.
type Level uint8

// Levels, in increasing severity. Overriding a Block requires a reason, which is recorded.
const (
	Note Level = iota + 1
	Warn
	Block
)

var levels = [...]string{"", "note", "warn", "block"}

func (l Level) String() string { return levels[min(int(l), len(levels)-1)] }

// MarshalText encodes the level as its name, for the ledger and JSON output.
func (l Level) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText parses a level name. An unknown name becomes Warn, so that the run stays
// readable and the finding still gets attention.
func (l *Level) UnmarshalText(text []byte) error {
	*l = Warn
	if i := slices.Index(levels[:], string(text)); i > 0 {
		*l = Level(i)
	}
	return nil
}

// Finding is something that a guard reports about a plan.
type Finding struct {
	Guard   string `json:"guard"`         // "environment", "hold", "lock", "stale"
	Key     string `json:"key,omitempty"` // which of the guard's findings, if it has several: "unread"
	Level   Level  `json:"level"`
	Subject string `json:"subject,omitempty"` // the affected target: "tokyo-1/web"
	Text    string `json:"text"`              // the problem and what to do about it
	Firm    bool   `json:"firm,omitempty"`    // a Block that no override passes
	Run     string `json:"run,omitempty"`     // the run whose lock this is about

	Unchecked bool `json:"unchecked,omitempty"` // the guard could not see; see NotChecked
	Predicate bool `json:"-"`                   // Text goes on from Subject as one sentence

	Advice *Advice `json:"advice,omitempty"` // the command that Text recommends; see Advise
}

// NewFinding returns the finding with the given ID.
func NewFinding(id string, level Level, subject, text string) Finding {
	guard, key, _ := strings.Cut(id, "/")
	return Finding{Guard: guard, Key: key, Level: level, Subject: subject, Text: text}
}

// Says returns Text, marked if it is about something that was not checked.
func (f Finding) Says() string {
	if f.Unchecked {
		return "not checked: " + f.Text
	}
	return f.Text
}

// ID says what was found, however Text words it: "hold/unread". Scripts and recorded runs
// rely on it, so it never changes.
func (f Finding) ID() string { return strings.TrimSuffix(f.Guard+"/"+f.Key, "/") }

// ConfirmKind is what the user must do to confirm a plan.
type ConfirmKind uint8

// Confirmation kinds, in order of increasing risk.
const (
	Enter   ConfirmKind = iota + 1 // press enter
	Yes                            // type yes
	TypeOut                        // type Word
)

// Confirm is the confirmation that a plan requires.
type Confirm struct {
	Kind ConfirmKind
	Word string // TypeOut only: the target's name, or the count
	Why  string // "production", "14 targets", "2 warnings"
}

// Hurries reports whether the plan runs even if the ledger cannot record it: it is urgent, or
// it undoes a run that may have left an all-or-nothing group half done.
func (p *Plan) Hurries() bool {
	return p.Urgent || p.Undo && slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Together != "" })
}

// Blocked reports whether a finding blocks the plan.
func (p *Plan) Blocked() bool {
	return slices.ContainsFunc(p.Findings, func(f Finding) bool { return f.Level == Block })
}

// Refused reports whether the plan is blocked even with an override.
func (p *Plan) Refused() bool {
	return slices.ContainsFunc(p.Findings, func(f Finding) bool { return f.Firm })
}
