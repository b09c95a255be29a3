package sandbox

import "time"

// Chore is what a reap does to a sandbox.
type Chore string

// The chores. A sandbox has at most one at a time.
const (
	Warn   Chore = "warn"   // it expires soon
	Stop   Chore = "stop"   // it has expired
	Delete Chore = "delete" // its grace period is over, or its owner no longer needs it
	Spare  Chore = "spare"  // others have stopped using its remaining parts
	Share  Chore = "share"  // others are using its remaining parts again
)

// SpareFor is how long a shared part must be unused before a reap deletes it. The container
// that uses it may just be restarting.
const SpareFor = 24 * time.Hour

// MaxSkew is the maximum allowed difference between two clocks. If they differ by more,
// neither is trusted.
const MaxSkew = 5 * time.Minute

// Due returns the chore that is due, or "". The grace period starts when the sandbox was
// actually stopped, so neither a long outage nor a clock jump can skip it.
func (s *Sandbox) Due(now time.Time) Chore {
	switch {
	case s.Lost != "":
	case s.Deleting && len(s.Parts) == 0:
		return Delete
	case s.Shared && len(s.InUse()) == 0:
		return Spare
	case !s.Shared && now.Before(s.Spared) && len(s.InUse()) > 0:
		return Share
	case s.Shared || now.Before(s.Spared):
	case s.Deleting || s.Done:
		return Delete
	case s.ending(now) && s.Warned.IsZero():
		return Warn
	case now.Before(s.Ends):
	case s.Grace == 0:
		return Delete
	case s.Stopped.IsZero() || s.Stopped.After(now.Add(MaxSkew)) || s.Running():
		return Stop
	case !now.Before(s.Deletion(now)):
		return Delete
	}
	return ""
}

// ending reports whether the lease expires soon. For a short lease, the warning comes at
// the halfway point.
func (l *Lease) ending(now time.Time) bool {
	return now.Before(l.Ends) && l.Ends.Sub(now) <= min(l.Warn, l.Ends.Sub(l.Created)/2)
}

// Deletion returns the earliest time at which a reap deletes the sandbox.
func (l *Lease) Deletion(now time.Time) time.Time {
	switch {
	case l.Deleting || l.Done:
		return later(now, l.Spared)
	case l.Stopped.IsZero():
		return later(l.Ends, now).Add(l.Grace)
	}
	return later(l.Ends, l.Stopped).Add(l.Grace)
}

// State describes a sandbox's condition in a word or two.
type State string

// The states, in order of precedence.
const (
	NoLease    State = "no lease"
	Leftovers  State = "leftovers" // deleted, except for parts that are or were shared
	Deleting   State = "deleting"
	Done       State = "done"
	Overdue    State = "overdue" // expired, but not yet stopped by a reap
	Ended      State = "ended"
	Incomplete State = "incomplete" // still being created, or creation failed
	Ending     State = "ending"
	Asleep     State = "asleep"
	Down       State = "down" // nothing is running, although it was not put to sleep
	Running    State = "running"
)

// State returns the sandbox's state.
func (s *Sandbox) State(now time.Time) State {
	ended := !now.Before(s.Ends)
	for _, row := range []struct {
		state State
		holds bool
	}{
		{NoLease, s.Lost != ""}, {Leftovers, s.Shared || now.Before(s.Spared)}, {Deleting, s.Deleting}, {Done, s.Done},
		{Overdue, ended && s.Stopped.IsZero()}, {Ended, ended}, {Incomplete, !s.Built}, {Ending, s.ending(now)},
		{Running, s.Running()}, {Asleep, s.Awake.IsZero()},
	} {
		if row.holds {
			return row.state
		}
	}
	return Down
}
