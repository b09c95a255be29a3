package actions

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/backends/fleet"
)

// Comparing says how the runner compares a plan's targets with how they were before: after each wave
// or, in a plan without Waves, at its end.
type Comparing struct {
	Settle   time.Duration // how long whatever was started must stay up
	Patience time.Duration // how long something may take to start; 0 for the default
	// Undeclared means that the steps cannot declare what they stop, as with a script. What was
	// stopped cleanly is then only reported.
	Undeclared bool
}

// Comparer reads what works, and later whether it still does. Package health implements it.
type Comparer interface {
	// Note fills in Before.
	Note(ctx context.Context, env *Env, p *Plan, places []Place)
	// Compare waits until the places have settled, and returns a result for each. Losses that the
	// consent covers are only remarks.
	Compare(ctx context.Context, env *Env, p *Plan, places []Place, consent Consent) []Comparison
	// Glance is like Compare, but waits for nothing.
	Glance(ctx context.Context, env *Env, p *Plan, places []Place) []Comparison
}

// Place is a host, engine or service that some steps of a wave work on.
type Place struct {
	Target fleet.Target
	Steps  []int  // the notes of the first hold the comparison
	Before string // what worked there, as the Comparer wrote it down
}

// Comparison is how a place differs from before.
type Comparison struct {
	Lost       []Finding // each affects the one thing that no longer works
	Report     []string  // the losses with their last log lines, for people
	Compared   []string  // such as "units" and "ports"
	Remarks    []string  // differences that do not pause the run
	Uncompared []string
}

// Keys of the notes about a comparison. The runner keeps them, whatever the step itself notes.
const (
	NoteWorked     = "compare-before" // Place.Before, until the comparison has passed
	NoteLost       = "compare-lost"   // what the run paused for
	NoteCompared   = "compare-topics"
	NoteRemarks    = "compare-remarks"
	NoteUncompared = "compare-unknown"
)

// WithComparisonOf returns the notes with those about a comparison taken from others.
func (n Notes) WithComparisonOf(others Notes) (merged Notes) {
	merged = maps.Clone(n)
	for _, key := range []string{NoteWorked, NoteLost, NoteCompared, NoteRemarks, NoteUncompared} {
		delete(merged, key)
		if len(others[key]) == 0 {
			continue
		}
		if merged == nil {
			merged = Notes{}
		}
		merged[key] = others[key]
	}
	return merged
}

// Places groups steps by where they are compared. Those of a service all belong to that service.
func (p *Plan) Places(steps []int, records []StepRecord) (places []Place) {
	type key struct {
		stage int
		place string
	}
	position := map[key]int{}
	service := slices.IndexFunc(p.Targets, func(t fleet.Target) bool { return t.Kind == fleet.KindService })

	for _, i := range steps {
		s := p.Steps[i]
		t := s.Target
		switch {
		case service >= 0:
			t = fleet.Target{Kind: fleet.KindService, Name: cmp.Or(s.Part, p.Targets[service].Name)}
		case t.Kind == fleet.KindContainer:
			t = fleet.Target{Kind: fleet.KindEngine, Name: t.Scope}
		case t.Kind != fleet.KindHost:
			continue
		}

		k := key{place: t.Key()}
		if p.Waves {
			k.stage = s.Stage
		}
		at, known := position[k]
		if !known {
			at = len(places)
			position[k] = at
			places = append(places, Place{Target: t, Before: strings.Join(records[i].Notes[NoteWorked], "")})
		}
		places[at].Steps = append(places[at].Steps, i)
	}
	return places
}

// PausedForLosses reports whether the run has paused because something stopped working.
func (r *RunRecord) PausedForLosses() bool {
	return r.Status == Interrupted && !r.Back &&
		slices.ContainsFunc(r.Steps, func(s StepRecord) bool { return s.Notes[NotePaused] != nil && s.Notes[NoteLost] != nil })
}
