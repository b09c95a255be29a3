package actions

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/fleet"
)

// Lock is a lock on one target.
type Lock struct {
	Target string // fleet.Target.Key
	Run    string
	Title  string
	Actor  Actor
	Since  time.Time

	Building bool // the run, on another account or machine, is reported as still building

	Account string // the owning account, if not ours
	Keys    Keys   // identifies the target regardless of its name; if nil, Target is used

	// Of a run whose record is private to another account.
	Kind string
	Down Keys // the hosts and containers that it takes down

	Team    bool // it is from the team's database, which has its run too
	Expired bool // its lease has run out, so a plan that shows it may take it
}

// HeldError reports that a target is locked by another run.
type HeldError struct {
	Target fleet.Target
	Lock   Lock
}

func (e *HeldError) Error() string {
	return fmt.Sprintf("%s is locked by %s: %s", e.Target, e.Lock.Holder(), e.Lock.Title)
}

// TakenOver is the reason a process may no longer continue its run.
type TakenOver string

func (t TakenOver) Error() string { return string(t) }

// TakenOverBy returns the reason for a run that has given way to taker.
func TakenOverBy(taker RunRecord) TakenOver {
	why := fmt.Sprintf("run %s (%s) by %s took over", taker.ID, taker.Title, taker.Actor.User)
	if taker.Reason != "" {
		why += ": " + taker.Reason
	}
	return TakenOver(why)
}

// AloneError explains why locks and holds apply only to this account, rather than to all
// accounts on the machine.
type AloneError struct {
	Why    error
	Unread bool // nor can this account read those of the others
}

func (e *AloneError) Error() string {
	if e.Unread {
		return fmt.Sprintf("other accounts' locks and holds cannot be read, and they cannot see yours: %v", e.Why)
	}
	return fmt.Sprintf("other accounts cannot see your locks and holds: %v", e.Why)
}

func (e *AloneError) Unwrap() error { return e.Why }

// Yields reports whether the lock yields to a rollback because its run is still building.
func (l Lock) Yields(ctx context.Context, env *Env) bool {
	if env.Ledger == nil || l.Account != "" || l.Building {
		return l.Building
	}
	run, err := env.Ledger.Run(ctx, l.Run)
	return err == nil && run.Building()
}

// Holder describes the lock's holder: "aoi on ops-1 (console, pid 4711) since 12:04:31, run
// 01J…".
func (l Lock) Holder() string {
	at := l.Actor.Console
	if l.Actor.PID > 0 {
		at = strings.TrimPrefix(fmt.Sprintf("%s, pid %d", at, l.Actor.PID), ", ")
	}
	return fmt.Sprintf("%s on %s (%s) since %s, run %s", l.Actor.User, l.Actor.Host, at, l.Since.Local().Format(time.TimeOnly), l.Run)
}

// MarkOvertaken records that another run has taken the service from this execution.
func (r *RunRecord) MarkOvertaken() {
	r.Steps[0].Notes = r.Steps[0].Notes.With(NoteOvertaken, strconv.Itoa(len(r.Earlier)))
}

// WasOvertaken reports whether the run has ended because another took its service.
func (r *RunRecord) WasOvertaken() bool {
	return slices.ContainsFunc(r.Steps, func(s StepRecord) bool {
		wasCutShort := s.Status == Failed && s.Notes[NoteGaveWay] != nil
		return wasCutShort || slices.Contains(s.Notes[NoteOvertaken], strconv.Itoa(len(r.Earlier)))
	})
}
