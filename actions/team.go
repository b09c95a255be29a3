package actions

import (
	"context"
	"errors"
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
	Restore  *Restore  // nil unless there was one lately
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

// Restore says that the database was restored, or has lost its latest writes in a failover.
type Restore struct {
	ID      string    `json:"id"`
	At      time.Time `json:"at"`      // when it was noticed
	Missing []string  `json:"missing"` // the bastions that have not uploaded their journals since
}

// Lacks says what the database may still lack.
func (r Restore) Lacks() string {
	if len(r.Missing) == 0 {
		return "every bastion that it knows has uploaded its journal again"
	}
	return "it may lack holds and runs of " + human.Few(r.Missing, 4)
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
