// Package actions is the vocabulary of changes. An Action builds a Plan of Steps, which declare
// their Effects. Guards read those and report Findings, to which a person gives Consent. Package
// runner carries the plan out.
package actions

import (
	"cmp"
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
	Subject  string // set if the targets are the parts of one thing: its name, which a confirmation asks for
	Findings []Finding
	Checks   []Check // what the guards found in order
	Steps    []Step
	Confirm  Confirm
	Sides    *Sides // before-and-after comparison for the confirmation; optional
	Parallel int    // lanes that run concurrently within a stage; at least 1
	StopAt   int    // stop starting steps after this many failures; 0 means 1

	// These add to the plan's summary what its effects cannot tell.
	Outcome string // what users and data will meet on the way forward, in whole sentences
	Moves   []Move

	Fleet *fleet.Fleet // set by Check: the configuration that the plan was judged by

	// Waves means that the stages are independent and exist only to pace the run. A stage
	// starts even if steps in the previous one failed, up to the StopAt limit.
	Waves bool
	Pause time.Duration // delay after a stage that changed something

	// Unaffected, if set, lets a serial plan go on after a failure, once the step's group is rolled back.
	// It reports whether a later step may still run.
	Unaffected func(failed, later int) bool

	// Recoveries holds, by the name of a Together group, what takes the place of its plain rollback.
	Recoveries map[string]Recovery

	// Compare says how the targets are judged afterwards. A plan whose effects bring something up gets
	// a default, unless WhyUncompared gives a reason.
	Compare       *Comparing
	WhyUncompared string

	// Waiting means that the steps mostly wait and pace themselves, so the runner's limit on
	// lanes does not apply. Each calls Admit when its turn has come.
	Waiting bool
	Pace    string // how they do, in a few words that take the place of Parallel

	// Harmless means that the plan affects nothing in use and cleans up after itself. Unless
	// a guard warns, a single key confirms it, even in production and for many targets.
	Harmless bool

	// SpansEnvironments means that the plan is meant to: it reaches production only after the others
	// have been compared with before, or it removes only what nothing uses and can be fetched again.
	SpansEnvironments bool

	// Urgent marks a rollback that users are waiting for. The plan runs, with a warning,
	// even if the ledger is broken and cannot record it.
	Urgent bool

	Undo bool // set by Rebuild for a rollback, so that guards check the reverse change

	// Recorded is set by Rebuild: what the run has done so far, with one record for each step.
	Recorded []StepRecord

	// Restored describes the state after a Together group is rolled back, such as "Users are
	// on green 1.9.2."
	Restored string

	// Origin is the run that the plan continues, or that its request asked for. It is nil in a new plan.
	Origin *RunRecord

	// Request is set by runner.Reopen: the approval that the plan uses up.
	Request *Request
	Digest  string // of the plan as Reopen found it

	// HoldPurpose is the Purpose of the holds that the plan places. They never stop its own run.
	HoldPurpose string

	Order  *Order  // what a new plan was built from; nil for the plan of a recorded run
	phases []Phase // set by AtPhases, one for each step

	Mutex Mutex // held during the run to exclude consoles on other machines; optional
	// Tidy frees what the steps have shared, however an execution ends. It may be nil.
	Tidy func()
	// AfterFailure is called once a run has stopped early and has been undone, unless it has paused or was
	// taken over, and also after its rollback. It returns a sentence for the verdict, or "". It may be nil.
	AfterFailure func(context.Context, Progress) string
	// LastTests follow a run that has got to its end, and a rollback that had nothing to undo. They only read,
	// and note for the verdict what users get.
	LastTests []func(context.Context, Progress)
}

// Move names the releases of a service before and after a plan. The effects say whether users follow.
type Move struct {
	Service string   `json:"service"`
	From    string   `json:"from,omitempty"` // "" before the first release
	To      string   `json:"to"`
	Jobs    []string `json:"jobs,omitempty"`   // those that run first
	Shares  []int    `json:"shares,omitempty"` // of a canary, in per cent

	Back     bool `json:"back,omitempty"`     // To is the earlier release
	OneWay   bool `json:"one_way,omitempty"`  // From cannot run on the data afterwards
	Headless bool `json:"headless,omitempty"` // it has work, but no users
	InPlace  bool `json:"in_place,omitempty"` // From stops before To starts
	WasDown  bool `json:"was_down,omitempty"` // From may be serving nobody
}

// Sides compares two states side by side.
type Sides struct {
	Titles [2]string `json:"Titles"` // "live now", "live after"
	Rows   []SideRow `json:"Rows"`
}

// SideRow is one row of the comparison.
type SideRow struct {
	Name   string    `json:"Name"`
	Values [2]string `json:"Values"`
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

// DefaultParallel is the default limit on concurrent lanes. Most plans ask for fewer; host
// plans, which mostly wait, ask for the most.
const DefaultParallel = 64

// Mutex locks a plan's targets against consoles on other machines while the plan runs. The
// ledger's locks cover only one machine.
type Mutex interface {
	// Lock acquires the mutex for a run. It succeeds if the run already holds it, and
	// returns a *HeldError if another run does.
	Lock(ctx context.Context, run RunRecord) error
	// Unlock releases the mutex. It succeeds if the mutex is already released.
	Unlock(ctx context.Context, run RunRecord) error
}

// LapsingMutex is a Mutex that others may take once its run shows no sign of life.
type LapsingMutex interface {
	// KeepAlive returns nil when ctx ends, or a TakenOver if the run has slept and lost the mutex.
	KeepAlive(ctx context.Context, run RunRecord) error
	// IsHeldBy reports whether the run is seen to have the mutex.
	IsHeldBy(ctx context.Context, run string) bool
	// Reclaim shows a sign of life after a lost connection, until release is called. It returns a TakenOver if
	// another run has had the mutex since the given time.
	Reclaim(ctx context.Context, run RunRecord, since time.Time) (release func(), _ error)
}

// AddAfterFailure has one more function called as AfterFailure. next may be nil.
func (p *Plan) AddAfterFailure(next func(context.Context, Progress) string) {
	first := p.AfterFailure
	switch {
	case first == nil:
		p.AfterFailure = next
	case next != nil:
		p.AfterFailure = func(ctx context.Context, pr Progress) string {
			return strings.TrimSpace(first(ctx, pr) + " " + next(ctx, pr))
		}
	}
}

// Continues reports whether the plan resumes a run or rolls it back.
func (p *Plan) Continues() bool { return p.Recorded != nil }

// TakesUsersBack reports whether users are waiting for the plan, so that no check may delay it.
func (p *Plan) TakesUsersBack() bool {
	sendsUsers := func(e Effect) bool { return e.Verb == SendsUsers }
	return p.Urgent || (p.Undo && slices.ContainsFunc(p.EffectsAhead(), sendsUsers))
}

// PendingSteps returns the initial records for a plan's steps.
func (p *Plan) PendingSteps() []StepRecord {
	out := make([]StepRecord, len(p.Steps))
	for i, s := range p.Steps {
		out[i] = StepRecord{Index: i, Key: cmp.Or(s.Key, p.Kind), Part: s.Part, Stage: s.Stage, Name: s.Name, Target: s.Target, Status: Pending,
			Effects: s.recordedEffects(p.Undo)}
		if s.Undo == nil {
			out[i].Final = cmp.Or(s.Final, "this step cannot be undone")
		}
	}
	return out
}

// defaultSettle is how long something must stay up, if its plan does not say.
const defaultSettle = 2 * time.Second

// DeriveComparison makes sure that a plan is judged if it starts a host, a daemon or a container.
func (p *Plan) DeriveComparison() {
	if p.Compare != nil || p.WhyUncompared != "" {
		return
	}

	startsSoftware := func(e Effect) bool {
		return e.BringsUp() && slices.Contains([]string{fleet.KindHost, fleet.KindUnit, fleet.KindContainer}, e.Target.Kind)
	}
	if slices.ContainsFunc(p.Steps, func(s Step) bool { return slices.ContainsFunc(s.Effects, startsSoftware) }) {
		p.Compare = &Comparing{Settle: defaultSettle}
	}
}
