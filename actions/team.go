package actions

import (
	"context"
	"errors"
	"fmt"
	"sync"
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
	At       time.Time // when it was read; zero if never
	Err      error     // why it is not current
}

// Overlap reports two runs that worked on a target at the same time, since one of them ran without
// the database. Run and Other are the same if two bastions continued one run.
type Overlap struct {
	Run   string    `json:"run"`
	Other string    `json:"other"`
	At    time.Time `json:"at"` // when it was found
}

// Terms say how an execution of a run may start. The runner sets them, and a team's ledger checks them.
type Terms struct {
	Back     bool      // it takes users back, so it needs nothing from the database
	Override string    // given for this execution
	Findings []Finding // what the user saw

	Request, Digest string // the approval that it uses up, if it needs one
}

// Terms returns the terms on which a run is adopted.
func (a Approval) Terms() Terms {
	if a.plan == nil {
		return Terms{Override: a.Override}
	}
	return a.plan.terms(a)
}

func (p *Plan) terms(a Approval) Terms {
	t := Terms{Back: p.Urgent || p.Undo, Override: a.Override, Findings: p.Findings}
	if p.Request != nil {
		t.Request, t.Digest = p.Request.ID, p.digest
	}
	return t
}

// Alone reports whether the execution may start and continue without the database.
func (t Terms) Alone() bool {
	for _, f := range t.Findings {
		if f.ID() == teamUnread && t.Override != "" && t.Request == "" {
			return true
		}
	}
	return t.Back
}

// Takes returns the runs whose locks the user agreed to take, by the reason.
func (t Terms) Takes() (overridden, yielding, expired []string) {
	for _, f := range t.Findings {
		switch {
		case f.Run == "":
		case f.Guard == yieldGuard:
			yielding = append(yielding, f.Run)
		case f.Guard == leaseGuard:
			expired = append(expired, f.Run)
		case overrides(t.Override, []Finding{f}, f.Run):
			overridden = append(overridden, f.Run)
		}
	}
	return overridden, yielding, expired
}

const (
	teamUnread = "team/unread"
	leaseGuard = "lease"
)

// teamAnswers blocks new plans while the other bastions' locks and holds are unknown.
func teamAnswers(ctx context.Context, env *Env, p *Plan) Answer {
	if env.Team == nil {
		return DoesNotApply
	}
	s := env.Team.State(ctx)
	if s.Err == nil {
		return Found().Or("team/read", "the team's locks and holds were read", s.At)
	}
	f := NotChecked(teamUnread, "", fmt.Sprintf("other bastions may have locked or held a target, since %v", s.Err))
	if !p.Urgent && !p.Undo {
		f.Level = Block
	}
	return Found(f)
}

// expiredLease returns the finding for a lock whose run has stopped renewing it.
func expiredLease(env *Env, p *Plan, l Lock, subject string) Finding {
	f := Finding{Guard: leaseGuard, Key: "expired", Level: Warn, Subject: subject, Run: l.Run,
		Text: fmt.Sprintf("takes over the lock of %q, which has been silent for more than %s: %s; if that process is only paused or cut off, it may still finish its current steps",
			l.Title, human.Span(env.Fleet.Team.Lease), l.Holder())}
	if p.Urgent || p.Undo {
		f.Level = Note
	}
	return f
}

type readingKey struct{}

// OneReading returns a context under which a team's ledger asks its database only once, however
// many guards ask the ledger.
func OneReading(ctx context.Context) context.Context {
	return context.WithValue(ctx, readingKey{}, new(sync.Map))
}

// ReadOnce calls read, unless ctx is from OneReading and has its result.
func ReadOnce[T any](ctx context.Context, key any, read func() T) T {
	if known, ok := ctx.Value(readingKey{}).(*sync.Map); ok {
		once, _ := known.LoadOrStore(key, sync.OnceValue(read))
		return once.(func() T)()
	}
	return read()
}
