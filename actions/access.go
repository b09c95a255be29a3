package actions

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ringside/backends/fleet"
)

// Access is what an effect needs of a container or a volume, or of all those on a host. Runs take
// turns if they access one object in different modes.
type Access struct {
	Mode   AccessMode   `json:"mode"`
	Target fleet.Target `json:"target"`
}

// AccessMode is the kind of an access. Modes are stored on engines, so they never change.
type AccessMode string

// Modes of access.
const (
	Reading     AccessMode = "reads"
	Migrating   AccessMode = "migrates"
	Overwriting AccessMode = "overwrites"
	Stopping    AccessMode = "stops" // or deletes

	// These two concern only each other, and a command never waits.
	Commanding AccessMode = "runs a command in"
	Closing    AccessMode = "closes" // stops a container once its commands have ended
)

// accessMode returns "" for an effect that can run beside anything.
func (e Effect) accessMode() AccessMode {
	isSpareRelease := e.Manner == WhileIdle || (e.Verb == Destroys && e.DespiteHold)
	switch {
	case isSpareRelease, e.Manner == BySignal, e.Manner == ByRebalance:
		return ""
	case e.Manner == ByOverwrite:
		return Overwriting
	case e.Manner == ToMigrate:
		return Migrating
	case e.Manner == AfterCommands:
		return Closing
	case e.Is(RunsCommand, fleet.KindContainer):
		return Commanding
	case e.Verb == Uses:
		return Reading
	case e.Verb == TakesDown, e.Verb == Destroys:
		return Stopping
	}
	return ""
}

// AccessesAhead returns those of a plan's remaining effects. The emergency never waits, so there are none
// for an action that takes over from others, or for a rollback that writes no data.
func (r *Registry) AccessesAhead(p *Plan) (accesses []Access) {
	if r.actions[p.Kind].TakesOver != nil {
		return nil
	}

	goesBack := p.Undo || p.Urgent
	seen := map[Access]bool{}
	for _, e := range p.EffectsAhead() {
		a := Access{e.accessMode(), e.Target}
		counts := a.Mode == Overwriting || (a.Mode != "" && !goesBack)
		if counts && !seen[a] {
			seen[a] = true
			accesses = append(accesses, a)
		}
	}
	return accesses
}

// Arbiter makes runs take turns, on whichever machines they are. Package arbiter implements it.
type Arbiter interface {
	// Rivals returns the work that the accesses of a run would have to wait for now.
	Rivals(ctx context.Context, env *Env, run string, accesses []Access) ([]Rival, error)
	// Acquire waits until there is no rival, and makes others wait until release is called. If ctx
	// ends first, it returns the cause.
	Acquire(ctx context.Context, env *Env, q AccessRequest) (release func(), err error)
}

// AccessRequest is a run's wish for its turn.
type AccessRequest struct {
	Run      RunRecord
	Accesses []Access
	NoWait   bool

	Waiting func(Rival) // called after each look that finds one
	// Unread is called for an engine that cannot be read. Acquire fails with its result, unless that is nil.
	Unread func(error) error
}

// Rival is work that conflicts with an access.
type Rival struct {
	Access
	Run  string // "" if only its process is known
	What string // "run 01J… (back up shop) by aoi on ops-1"
}

func (r Rival) String() string { return fmt.Sprintf("%s, which %s %s", r.What, r.Mode, r.Target) }

// LongestWait is how long a run waits for its turn.
const LongestWait = 30 * time.Minute

// WaitsFor returns what a run in progress is waiting for, or "".
func (r *RunRecord) WaitsFor() string {
	for i := range r.Steps {
		if rival := r.Steps[i].Notes[NoteWaitsFor]; len(rival) > 0 && r.Alive {
			return rival[0]
		}
	}
	return ""
}

// MissedItsTurn reports whether the run's latest execution gave up waiting.
func (r *RunRecord) MissedItsTurn() bool {
	execution := strconv.Itoa(len(r.Earlier))
	return slices.ContainsFunc(r.Steps, func(s StepRecord) bool { return slices.Contains(s.Notes[NoteMissedTurn], execution) })
}
