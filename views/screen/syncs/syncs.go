// Package syncs computes the state of a fleet's syncs for screens: how far behind each
// target is, what is being copied and how long that will take.
package syncs

import (
	"fmt"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/synced"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/registry"
	"ringside/backends/watch"
	"ringside/views/kit"
)

// Sync is the current state of one sync.
type Sync struct {
	Spec     *fleet.Sync
	Target   fleet.Target
	Entry    watch.Entry
	Facts    *registry.Facts    // the last comparison; nil before the first
	Activity *registry.Activity // this process's latest transfers; nil if there were none
	Flowing  bool               // data is being transferred now
	Progress Progress           // covers active runs in any process
	Status   Status
}

// fresh is the maximum age at which activity counts as current. Activity is reported four
// times a second.
const fresh = 3 * time.Second

// Read returns the syncs in fleet order.
func Read(f *fleet.Fleet, s *watch.State, runs []actions.RunRecord, now time.Time) []Sync {
	out := make([]Sync, len(f.Syncs))
	for i := range f.Syncs {
		y := &out[i]
		y.Spec, y.Target = &f.Syncs[i], f.SyncTarget(f.Syncs[i])
		y.Facts, y.Entry = registry.Latest(s, y.Spec.Name)
		var moves watch.Entry
		y.Activity, moves = registry.LatestActivity(s, y.Spec.Name)
		if y.Activity != nil {
			y.Flowing = now.Sub(moves.At) < fresh && (len(y.Activity.Transfers) > 0 || y.Activity.Rate > 0)
		}
		y.Progress = progress(y, runs)
		y.Status = status(y, now)
	}
	return out
}

// Rate returns the transfer rate in bytes per second, or false if the rate is not available
// in this process.
func (y *Sync) Rate() (float64, bool) {
	if !y.Flowing {
		return 0, false
	}
	return y.Activity.Rate, true
}

// Insecure describes which of the sync's connections are unverified and why. It returns ""
// if all are verified.
func (y *Sync) Insecure() string {
	if y.Facts == nil {
		return ""
	}
	var out []string
	for _, side := range []registry.Side{y.Facts.From, y.Facts.To} {
		if side.Insecure != "" {
			out = append(out, side.Registry+": "+side.Insecure)
		}
	}
	return strings.Join(out, "; ")
}

// Kind classifies a sync's status.
type Kind uint8

// Status kinds. A sync that could not be read is never Equal.
const (
	Unread     Kind = iota // not compared yet
	Unreadable             // one of the registries cannot be read
	Stale                  // not compared recently
	Unsure                 // some tags could not be read
	Behind                 // the target is missing tags
	Moving                 // a run is copying
	Equal                  // the target has everything
)

// Status is a Kind and its label, such as "3 behind" or "refused".
type Status struct {
	Kind Kind
	Word string
}

func status(y *Sync, now time.Time) Status {
	f := y.Facts
	switch {
	case len(y.Progress.Runs) > 0:
		return Status{Moving, "syncing"}
	case y.Entry.Err != nil:
		word := string(fleet.TroubleOf(y.Entry.Err))
		if word == "" {
			word = string(registry.Other)
		}
		return Status{Unreadable, word}
	case f == nil:
		return Status{Unread, "not read"}
	case f.Swept.IsZero():
		return Status{Unread, "comparing"}
	case synced.IsStale(f, y.Entry.JudgedAt(now)):
		return Status{Stale, "stale"}
	case f.Counts.Behind() > 0:
		return Status{Behind, fmt.Sprintf("%d behind", f.Counts.Behind())}
	case f.Unmatched != nil:
		return Status{Behind, "incomplete"}
	case f.Counts.Unknown > 0:
		return Status{Unsure, fmt.Sprintf("%d unknown", f.Counts.Unknown)}
	}
	return Status{Equal, "equal"}
}

// Current reports whether the status reflects a recent, successful comparison.
func (s Status) Current() bool { return s.Kind != Unread && s.Kind != Unreadable && s.Kind != Stale }

// Look returns the glyph and style for a status.
func (s Status) Look(t *kit.Theme) (glyph string, style kit.Style) {
	g := t.Glyph
	return [...]string{g.Unknown, g.Bad, g.Stale, g.Unknown, g.Warn, g.Busy, g.Good}[s.Kind],
		[...]kit.Style{t.Unknown, t.Bad, t.Warn, t.Unknown, t.Warn, t.Busy, t.Good}[s.Kind]
}

// Speed formats a rate in bytes per second: "5.9 MB/s".
func Speed(rate float64) string { return human.Size(int64(rate)) + "/s" }
