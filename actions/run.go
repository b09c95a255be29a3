package actions

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Status is the status of a run or step.
type Status string

// Statuses. A run that the ledger shows as Pending or Running after its process has exited
// is unfinished, and can be resumed or rolled back.
const (
	Pending     Status = "pending"
	Running     Status = "running"
	Succeeded   Status = "done"
	Sent        Status = "sent, not confirmed" // accepted, but the effect cannot be verified
	Skipped     Status = "skipped"             // step: already done
	NotStarted  Status = "not started"         // step: an earlier one failed
	Failed      Status = "failed"              // run: at least one step failed
	Cancelled   Status = "cancelled"           // run: cancelled by the user; step: not started as a result
	Interrupted Status = "interrupted"         // run: stopped at a safe point after SIGHUP or SIGTERM; resumable
	RolledBack  Status = "rolled back"
)

// Final reports whether s is a terminal status.
func (s Status) Final() bool {
	return s == Succeeded || s == Sent || s == Failed || s == Cancelled || s == RolledBack
}

// Actor identifies who runs a plan.
type Actor struct {
	User    string `json:"user"` // login name and the person using it: "ops (mika)"
	Host    string `json:"host"`
	PID     int    `json:"pid"`
	Started int64  `json:"started"` // process start time, to detect PID reuse (Linux: clock ticks since boot)
	Session string `json:"session"` // unique per process
	Console string `json:"console"` // "console" or "command"

	Person string `json:"person,omitempty"` // the person using a shared login, if known
	From   string `json:"from,omitempty"`   // remote address of the login

	Machine string `json:"machine,omitempty"` // unlike Host, it stays when the machine is renamed
}

// SharesMachine reports whether two processes are known to run on one machine.
func (a Actor) SharesMachine(other Actor) bool { return a.Machine != "" && a.Machine == other.Machine }

// Named formats an account and the person using it: "ops (mika)". People choose their own
// names, so the name is sanitized and truncated.
func Named(account, person string) string {
	person = strings.TrimSpace(strings.NewReplacer("(", "", ")", "").Replace(sanitize.Line(person)))
	if r := []rune(person); len(r) > 40 {
		person = string(r[:40])
	}
	// For the account mika, "mika@laptop" adds no information.
	if name, _, _ := strings.Cut(person, "@"); name == account || person == "" {
		return account
	}
	return account + " (" + person + ")"
}

// RunRecord is an immutable snapshot of one execution of a plan, as stored in the ledger and
// shown on screen.
type RunRecord struct {
	ID       string          `json:"id"` // sorts by time
	Kind     string          `json:"kind"`
	Version  int             `json:"version"` // of its action; see VersionOf
	Title    string          `json:"title"`
	Params   json.RawMessage `json:"params"`
	Actor    Actor           `json:"actor"`
	Earlier  []Actor         `json:"earlier,omitempty"`                // previous owners, before a resume or rollback
	Reason   string          `json:"reason,omitempty" redact:"text"`   // entered with a typed confirmation
	Override string          `json:"override,omitempty" redact:"text"` // why a Block was overridden
	Status   Status          `json:"status"`
	Error    string          `json:"error,omitempty" redact:"text"`
	Created  time.Time       `json:"created"`
	Ended    time.Time       `json:"ended,omitzero"`
	Targets  []fleet.Target  `json:"targets"`
	Findings []Finding       `json:"findings,omitempty"`
	Consent  Consent         `json:"consent,omitzero"` // for the latest execution
	Steps    []StepRecord    `json:"steps"`
	Back     bool            `json:"back,omitempty"` // its latest execution was a rollback
	Alive    bool            `json:"alive"`          // its process is still alive

	// Keys identify what another account's run changed, since its steps are private. Keys is
	// nil for our own runs, and for runs in progress unless they have taken over from another.
	Keys Keys `json:"-"`
	// Outcome is how that account says that its run ended, or "". It is only for display.
	Outcome Status `json:"-"`
	// Switches identifies the hosts that its live run reboots or powers off. It is only for display too.
	Switches Keys `json:"-"`
	// IsPoolChange marks a record that has only the hosts which its run has drained or put back.
	IsPoolChange bool `json:"-"`

	Terms   Terms    `json:"-"` // set by the runner, for Ledger.Begin
	Request *Request `json:"-"` // set if this stands for a request, and not for a run
	// Elsewhere names the account and bastion that have the run's files, unless they are ours.
	Elsewhere string `json:"-"`

	// Resting is the start time of the next stage while the run pauses between stages. It is
	// set only by Live and is not stored in the ledger.
	Resting time.Time `json:"-"`
	// Comparing names the places that are being compared with before. Only Live sets it.
	Comparing string `json:"-"`
}

// StepRecord is one step of a run.
type StepRecord struct {
	Index   int          `json:"index"`
	Key     string       `json:"key"`
	Part    string       `json:"part,omitempty"`
	Stage   int          `json:"stage"`
	Name    string       `json:"name"`
	Target  fleet.Target `json:"target"`
	Status  Status       `json:"status"`
	Error   string       `json:"error,omitempty" redact:"text"`
	Started time.Time    `json:"started,omitzero"`
	Ended   time.Time    `json:"ended,omitzero"`
	Output  []string     `json:"output,omitempty" redact:"text"`
	Done    int64        `json:"progress_done,omitempty"`
	Total   int64        `json:"progress_total,omitempty"`
	Unit    string       `json:"progress_unit,omitempty"`
	Undoing bool         `json:"undoing,omitempty"`
	Acted   bool         `json:"acted,omitempty"`             // it started, so it may have had an effect
	Saw     string       `json:"saw,omitempty" redact:"text"` // state found by the last check, if not yet done: "still on"
	Final   string       `json:"final,omitempty"`             // why it cannot be undone
	Log     []string     `json:"log,omitempty" redact:"text"` // of a build, a failed program or a removed container; loaded only by Ledger.Run
	Effects []Effect     `json:"effects,omitempty"`           // in the direction of the latest execution
	Notes   Notes        `json:"-"`
	Advice  []*Advice    `json:"-"` // what Error recommends; not stored
	Remarks []string     `json:"-"` // Output without its details; not stored

	ForwardLines int `json:"-"` // how many lines of Output are from before its undo began; not stored
}

// Notes are what a step found, for the program to read later. Output is only for people.
type Notes map[string][]string

// Keys of Notes. They are stored, so they never change.
const (
	NoteExitCode   = "exit-code"   // of a command that failed
	NoteStarted    = "started"     // units that run despite a hold
	NoteOwed       = "owed"        // units that still use their old configuration
	NoteDown       = "down"        // units that a rollback or a failed step found stopped
	NoteTakenOver  = "taken-over"  // why the step's target is no longer the run's
	NotePaused     = "paused"      // what had changed when the run paused before the step
	NoteBroke      = "broke"       // the run paused because something no longer works
	NoteReload     = "owed-reload" // those of NoteOwed for which a reload is enough
	NoteUnsure     = "unsure"      // the step was not repeated, since it may have worked
	NoteVerdict    = "verdict"     // lines that a successful step adds to the verdict
	NoteGaveWay    = "gave-way"    // a takeover has cut the step short
	NoteOvertaken  = "overtaken"   // on the first step: the execution that lost its service to another run
	NoteDeadline   = "deadline"    // until when the step's target may be down without an alert
	NoteRemarked   = "remarked"    // its output is more than detail
	NoteDismissed  = "dismissed"   // of the first step: the number of the execution that only ended the run
	NoteWaitsFor   = "waits-for"   // the Rival that goes first
	NoteMissedTurn = "missed-turn" // the number of the execution that gave up waiting
	NoteLasting    = "lasting"     // of the first step; see MarkIfLasting
	NoteUnproven   = "unproven"    // the step may not have drained its host at all; see Left.NeedsProof
)

// Keys of the notes that the runner adds to a step that has failed, or has broken something.
const (
	NoteReason        = "reason"          // its error, less what that quotes from NoteLastLines
	NoteLastLines     = "last-lines"      // of the program that failed
	NoteLog           = "log"             // the name of that program, if its output is saved with the run
	NoteUnreadLog     = "unread-log"      // the engine and the container whose log did not arrive in time
	NoteUndoneInUse   = "undone-in-use"   // units that still run the configuration that a rollback has undone
	NoteNotUndone     = "not-undone"      // what the step has done, and its rollback leaves
	NoteNotRestored   = "not-restored"    // the files that its rollback leaves, since they have no backup
	NoteNothingToUndo = "nothing-to-undo" // the failed step has done nothing that a rollback restores

	NoteStale    = "stale"    // the run cannot get past the step
	NoteSpent    = "spent"    // a resume does not repeat the step
	NoteReturned = "returned" // its group was rolled back automatically
)

// Why returns the step's error without its name.
func (s StepRecord) Why() string { return strings.TrimPrefix(s.Error, s.Name+": ") }

// StepPaused is shown for a step that has paused its run. It is stored as Running, with this word as its error.
const StepPaused Status = "paused"

// HasPaused reports whether the step has paused its run in the middle of its work.
func (s StepRecord) HasPaused() bool { return s.Status == Running && s.Why() == string(StepPaused) }

// Shown returns the step as people and scripts see it.
func (s StepRecord) Shown() StepRecord {
	if s.HasPaused() {
		s.Status, s.Error = StepPaused, ""
	}
	return s
}

// usualAbsence is for a step that has noted no deadline, such as one that takes nothing down.
const usualAbsence = 20 * time.Minute

// Deadline returns until when the step's target may be down without an alert.
func (s StepRecord) Deadline() time.Time {
	at, err := time.Parse(time.RFC3339, strings.Join(s.Notes[NoteDeadline], ""))
	if err != nil {
		return s.Started.Add(usualAbsence)
	}
	return at
}

// With returns a copy of the notes with one more.
func (n Notes) With(key string, values ...string) Notes {
	more := Notes{}
	maps.Copy(more, n)
	more[key] = values
	return more
}

// Without returns a copy of the notes with one less.
func (n Notes) Without(key string) Notes {
	fewer := maps.Clone(n)
	delete(fewer, key)
	return fewer
}

// WithDeadline returns a copy of the notes with a NoteDeadline.
func (n Notes) WithDeadline(at time.Time) Notes {
	return n.With(NoteDeadline, at.UTC().Format(time.RFC3339))
}

// Dismissed reports whether somebody has declared that nobody will finish the run.
func (r RunRecord) Dismissed() bool {
	return len(r.Steps) > 0 && slices.Contains(r.Steps[0].Notes[NoteDismissed], strconv.Itoa(len(r.Earlier)))
}

// Rename changes the step's name, also in its error.
func (s *StepRecord) Rename(name string) {
	if why := s.Why(); why != s.Error {
		s.Error = name + ": " + why
	}
	s.Name = name
}

// Changed returns the target of each step that had an effect.
func (r *RunRecord) Changed() (out []fleet.Target) {
	for _, s := range r.Steps {
		if s.Status == Succeeded && s.Acted || s.Status == Sent || r.Back && s.Status == RolledBack {
			out = append(out, s.Target)
		}
	}
	return out
}

// Building reports whether the run has so far only built images, and has not touched the
// services that it locks.
func (r RunRecord) Building() bool {
	return len(r.Steps) > 0 && r.Steps[0].Target.Kind == fleet.KindBuild && !slices.ContainsFunc(r.Steps, StepRecord.EndsBuilding)
}

// EndsBuilding reports whether the step has touched something other than a build.
func (s StepRecord) EndsBuilding() bool { return s.Acted && s.Target.Kind != fleet.KindBuild }

// Unfinished reports whether the run's process exited before completing it.
func (r RunRecord) Unfinished() bool { return !r.Status.Final() && !r.Alive && r.Request == nil }

// Ran reports whether the step itself may have had an effect. A skipped step was either
// already done or never started, and a step can fail before it acts.
func (s StepRecord) Ran() bool {
	return s.Acted && (s.Status == Running || s.Status == Succeeded || s.Status == Sent || s.Status == Failed)
}

// NoteInconclusive marks a failed step that says nothing about what it has tested.
const NoteInconclusive = "inconclusive"

// Paused returns what had changed when the run paused, or nil if it is not paused.
func (r *RunRecord) Paused() []string {
	if r.Status != Interrupted {
		return nil
	}
	for _, s := range r.Steps {
		if changes := s.Notes[NotePaused]; changes != nil {
			return changes
		}
	}
	return nil
}

// Order returns step indexes in execution order. For a rollback, it returns only the steps
// that had an effect, last first.
func (r *RunRecord) Order() []int {
	out := make([]int, 0, len(r.Steps))
	for i, s := range r.Steps {
		if !r.Back || s.Undoing || s.Ran() {
			out = append(out, i)
		}
	}
	if r.Back {
		slices.Reverse(out)
	}
	return out
}

// ToUndo returns the indexes of the steps that a rollback would undo, last first.
func (r *RunRecord) ToUndo() (out []int) {
	for i, s := range slices.Backward(r.Steps) {
		if s.Ran() {
			out = append(out, i)
		}
	}
	return out
}

// Again returns an error if the run cannot be resumed or, if back is set, rolled back.
func (r *RunRecord) Again(back bool) error {
	switch {
	case !back && (r.Status == Succeeded || r.Status == Sent):
		return fmt.Errorf("run %s is complete: %w", r.ID, ErrNothingToDo)
	case back && r.Status == RolledBack:
		return fmt.Errorf("run %s is already rolled back: %w", r.ID, ErrNothingToDo)
	case back && !r.CanUndo() && !r.Unfinished(): // an unfinished run can always be closed by a rollback
		return fmt.Errorf("nothing to roll back; %w: run %s did nothing that can be undone", ErrNoWay, r.ID)
	}
	return nil
}

// CanUndo reports whether any step that ran can be undone.
func (r *RunRecord) CanUndo() bool {
	return slices.ContainsFunc(r.Steps, func(s StepRecord) bool { return s.Ran() && s.Final == "" })
}

// IsIrreversible reports whether none of the run's steps could ever be undone.
func (r *RunRecord) IsIrreversible() bool {
	return len(r.Steps) > 0 && !slices.ContainsFunc(r.Steps, func(s StepRecord) bool { return s.Final == "" })
}

// Renumber sets the Index of each step to its position.
func Renumber(steps []StepRecord) {
	for i := range steps {
		steps[i].Index = i
	}
}

// ByTarget returns the steps that have the given key, by the name of their target.
func ByTarget(steps []StepRecord, key string) map[string]StepRecord {
	out := make(map[string]StepRecord, len(steps))
	for _, s := range steps {
		if s.Key == key {
			out[s.Target.Name] = s
		}
	}
	return out
}

// NewID returns a 13-character run ID. The first nine characters encode the time in
// milliseconds, so IDs sort by time; the last four are random. The alphabet is Crockford's
// base32, which is easy to read out over the phone.
func NewID(at time.Time) string {
	var id [13]byte
	ms := at.UnixMilli()
	for i := 8; i >= 0; i-- {
		id[i] = idAlphabet[ms&31]
		ms >>= 5
	}
	rand.Read(id[9:]) // never fails
	for i := 9; i < len(id); i++ {
		id[i] = idAlphabet[id[i]&31]
	}
	return string(id[:])
}

const idAlphabet = "0123456789abcdefghjkmnpqrstvwxyz"

// TimeOfID returns the time that NewID was given.
func TimeOfID(id string) (_ time.Time, ok bool) {
	if len(id) != 13 || strings.Trim(id, idAlphabet) != "" {
		return time.Time{}, false
	}
	var ms int64
	for _, digit := range id[:9] {
		ms = ms<<5 | int64(strings.IndexRune(idAlphabet, digit))
	}
	return time.UnixMilli(ms), true
}

// PublicTitle returns the action and its targets, for other accounts. A title has any command after a colon.
func (r RunRecord) PublicTitle() string {
	action, _, _ := strings.Cut(r.Title, ": ")
	return strings.TrimSuffix(action, ", after") // as in a maintenance
}
