// Package hosts renders the state of servers: their power as a glyph and a word, as counts,
// and on a map by site and rack, and what they report over SSH.
package hosts

import (
	"cmp"
	"time"

	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/kit"
	"ringside/views/screen/summary"
)

// Kind classifies a host's current power state.
type Kind uint8

// Only On, Off and Turning come from a reading. The other kinds imply nothing about the
// power state.
const (
	On         Kind = iota
	Off             // as reported by the BMC
	Turning         // turning on or off
	Unknown         // the BMC answers but does not report the power state
	Silent          // no answer, or the last one is too old
	Unreadable      // the BMC refuses the read, or the request cannot be sent
	Unread          // not read yet
	NoBMC           // the host has only an SSH address
	kinds
)

// Status is a host's current status.
type Status struct {
	Kind   Kind
	Word   string          // "on", "turning off", "wrong password"
	Health bmcstate.Health // from the last read; "" if there is no known fault
}

// known maps the power states that a BMC reports to statuses.
var known = map[bmcstate.Power]Status{
	bmcstate.On:         {Kind: On, Word: "on"},
	bmcstate.Off:        {Kind: Off, Word: "off"},
	bmcstate.TurningOn:  {Kind: Turning, Word: "turning on"},
	bmcstate.TurningOff: {Kind: Turning, Word: "turning off"},
}

// staleAfter is the age at which a reading is stale even if no read has failed. BMCs are
// polled less often than engines.
const staleAfter = 2 * watch.StaleAfter

// StatusOf returns the status for an entry; read is false if its source has not reported
// yet.
func StatusOf(e watch.Entry, read bool, now time.Time) Status {
	facts, _ := e.Facts.(*bmcstate.Facts)
	trouble := fleet.TroubleOf(e.Err)
	switch {
	case !read:
		return Status{Kind: Unread, Word: "not read yet"}
	case trouble == bmcstate.Silent:
		return Status{Kind: Silent, Word: string(bmcstate.Silent)}
	case e.Err != nil:
		return Status{Kind: Unreadable, Word: string(cmp.Or(trouble, bmcstate.Other))}
	case facts == nil:
		return Status{Kind: Unread, Word: "not read yet"}
	case e.JudgedAt(now).Sub(e.At) > staleAfter:
		return Status{Kind: Silent, Word: "stale"}
	}
	s, ok := known[facts.Power]
	if !ok {
		s = Status{Kind: Unknown, Word: "unknown"}
	}
	if facts.Health != bmcstate.OK {
		s.Health = facts.Health
	}
	if s.Health == "" && len(facts.Faults) > 0 {
		s.Health = bmcstate.Warning
	}
	return s
}

// Look returns the symbol for the map and the list. A fault takes precedence over the power
// state, because users scan the map for faulty hosts.
func (s Status) Look(t *kit.Theme) kit.HeatSign {
	switch s.Health {
	case bmcstate.Critical:
		return kit.HeatSign{Glyph: t.Glyph.Bad, Style: t.Bad}
	case bmcstate.Warning:
		return kit.HeatSign{Glyph: t.Glyph.Warn, Style: t.Warn}
	}
	return s.Kind.Look(t)
}

func (s Status) mayRun() bool { return s.Kind == On || s.Kind == NoBMC }

// With returns the status to count, in which a running host's health is no better than its worst problem.
func (s Status) With(state summary.Sign) Status {
	switch {
	case !s.mayRun():
	case state == summary.Bad:
		s.Health = bmcstate.Critical
	case state == summary.Warn && s.Health == "":
		s.Health = bmcstate.Warning
	}
	return s
}

// LookWith is like Look, but a running host takes the sign of its worst problem.
func (s Status) LookWith(t *kit.Theme, state summary.Sign) kit.HeatSign {
	if !s.mayRun() || state == summary.Good || s.Health == bmcstate.Critical {
		return s.Look(t)
	}

	glyph, style := state.Look(t)
	return kit.HeatSign{Glyph: glyph, Style: style}
}

// Look returns the symbol for the power state alone.
func (k Kind) Look(t *kit.Theme) kit.HeatSign {
	g := t.Glyph
	return [kinds]kit.HeatSign{
		On: {Glyph: g.Lit, Style: t.Good}, Off: {Glyph: g.Unlit, Style: t.Off}, Turning: {Glyph: g.Busy, Style: t.Busy},
		Unknown: {Glyph: g.Stale, Style: t.Unknown}, Silent: {Glyph: g.Unknown, Style: t.Unknown},
		Unreadable: {Glyph: g.Barred, Style: t.Warn}, Unread: {Glyph: g.Empty, Style: t.Dim}, NoBMC: {Glyph: g.Bullet, Style: t.Dim},
	}[k]
}

// Readable reports whether the BMC can currently be read.
func (s Status) Readable() bool { return s.Kind <= Unknown }
