package actions

import (
	"context"
	"errors"
	"time"

	"ringside/backends/base/human"
)

// ErrNoTeam is wrapped by every error that the team's database, or the way to it, has caused.
var ErrNoTeam = errors.New("the team's database cannot be used")

// Team is what the bastions of a team share beyond a Ledger. Package team implements it.
type Team interface {
	// State never fails: without the database, it returns what it saw last.
	State(ctx context.Context) TeamState
	// Refresh exchanges what this bastion and the team have recorded, as far as it can.
	Refresh(ctx context.Context)
	Ask(ctx context.Context, q Request) error
	// Answer approves or declines a colleague's request, if it is still as q shows it.
	Answer(ctx context.Context, q Request, yes bool, note string) error
	// Void ends one of our own requests.
	Void(ctx context.Context, id, why string) error
}

// TeamState is a reading of the team's database. It is zero without a team.
type TeamState struct {
	Role     string    // ours
	Requests []Request // newest first
	Overlaps []Overlap
	Restore  *Restore  // nil unless there was one lately
	At       time.Time // when it was read; zero if never
	Err      error     // why it is not current

	ClockAhead time.Duration // the database's, of this machine's, in whole seconds
}

// Overlap reports two runs that worked on a target at the same time, since one of them ran without
// the database. Run and Other are the same if two bastions continued one run.
type Overlap struct {
	Run   string    `json:"run"`
	Other string    `json:"other"`
	At    time.Time `json:"at"` // when it was found
}

// Restore says that the database was restored, or has lost its latest writes in a failover.
type Restore struct {
	ID      string    `json:"id"`
	At      time.Time `json:"at"`      // when it was noticed
	Missing []string  `json:"missing"` // the bastions that have not uploaded their journals since
}

// Lacks says what the database may still lack.
func (r Restore) Lacks() string {
	if len(r.Missing) == 0 {
		return "all known workstations have uploaded their records again"
	}
	return "it may be missing holds and runs from " + human.Few(r.Missing, 4)
}

// States of a request. One that is used has become a run.
const (
	Waiting  Status = "waiting"
	Approved Status = "approved"
	Declined Status = "declined"
	Void     Status = "void" // withdrawn, or its plan has changed
	Expired  Status = "expired"
)

// Request is a plan that waits for a second person.
type Request struct {
	ID      string    `json:"id"`                // the run's, unless it resumes one
	Run     RunRecord `json:"run"`               // the plan, as a run that has not started
	Resumes bool      `json:"resumes,omitempty"` // Run exists, and is to continue
	Undoes  bool      `json:"undoes,omitempty"`  // it continues as a rollback
	Places  string    `json:"places"`            // a hash of the targets' addresses
	Shown   Shown     `json:"shown"`
	Order   *Order    `json:"order,omitempty"` // to check it again as a new plan

	// The database vouches for these.
	State     Status    `json:"-"`
	Requester string    `json:"-"`
	Approver  string    `json:"-"` // also who declined
	Note      string    `json:"-"`
	Expires   time.Time `json:"-"`
	Mine      bool      `json:"-"`
}

// Shown is what the confirmation of a plan shows besides its steps and findings.
type Shown struct {
	Confirm  Confirm       `json:"Confirm"`
	Sides    *Sides        `json:"Sides"`
	Parallel int           `json:"Parallel"`
	StopAt   int           `json:"StopAt"`
	Waves    bool          `json:"Waves"`
	Pause    time.Duration `json:"Pause"`
	Outline  []string      `json:"Outline,omitempty" redact:"text"`
}

// Open reports whether the request can still lead to a run.
func (q Request) Open() bool { return q.State == Waiting || q.State == Approved }

// LeaseLost is the TakenOver of a run whose lease another run has taken, as happens if it cannot reach the database.
type LeaseLost struct{ TakenOver }

func (e LeaseLost) Unwrap() error { return e.TakenOver }

type committedKey struct{}

// AsCommitted marks the writes of a run that cannot stop safely; see Step.Commits.
func AsCommitted(ctx context.Context) context.Context {
	return context.WithValue(ctx, committedKey{}, true)
}

// IsCommitted reports whether a write must succeed without the team's database, and be uploaded later.
func IsCommitted(ctx context.Context) bool { return ctx.Value(committedKey{}) != nil }
