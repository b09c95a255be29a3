package actions

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// Comparing says how the runner judges whether a plan's targets still work: after each wave or, in a
// plan without Waves, at its end.
type Comparing struct {
	Settle   time.Duration // how long whatever was started must stay up
	Patience time.Duration // how long something may take to start; 0 for the default
	Canaries int           // how many of the first waves are; at least one

	// Tolerant means that the user has chosen StopAt. A step that breaks its target then counts as
	// one failure, and does not pause the run.
	Tolerant bool

	// FindsSupervised also looks for web servers among the processes of containers, at a request for each,
	// and on their host.
	FindsSupervised bool

	// Judged, if set, gets the results that no step has waited for.
	Judged func(place fleet.Target, result Comparison) error
}

// Expectation is what a step tells the judge of its target's health, besides its effects.
type Expectation struct {
	Unjudged bool // nothing there can be read
	WasDown  bool // reading it first would only delay the step
	Midway   bool // users need no answer from it until a later step
	Stirs    bool // daemons may react without a restart, so they are watched for all of Settle

	Starts   []string // units
	Packages []string // removed ones, whose units may stop
	Retires  []string // patterns of what may go, such as "port 8000"
}

// Comparer reads what works, and later whether it still does. Package health implements it.
type Comparer interface {
	// Note fills in Before and Unread.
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
	Passed bool   // it has been judged, and Before is how it was then

	// For Note.
	Begun    bool   // an earlier execution has acted there
	Previous string // Before of the same target in an earlier wave
	Losses   []Loss // of earlier runs
	Unread   string // the result, if the place did not answer: why

	// For Compare.
	Failed bool // a step has given up there, so it gets no time to boot
	Midway bool // see Expectation
	// Drained means that the run has it out of its pools, so that visitors and clients show nothing.
	Drained bool
	Awaiting
}

// Awaiting is what a step adds when it waits for the judge.
type Awaiting struct {
	OldBoot string            // a boot ID that the host must no longer have
	Waiting func(what string) // told after each reading that decides nothing; may be nil

	// IsBackInPool means that the place has passed while it was Drained, and now has visitors again.
	IsBackInPool bool
	// VisitorsHaveMoved means that its visitors stick to other hosts now, so that it need not wait for them.
	VisitorsHaveMoved bool
}

// Comparison is how a place differs from before.
type Comparison struct {
	Lost       []Finding // each affects the one thing that no longer works
	Report     []string  // the losses with their last log lines, for people
	Compared   []string  // such as "units" and "ports"
	Asked      []string  // ports and sites
	Remarks    []string  // differences that do not pause the run
	Doubts     []string  // what does not work, where nothing is known of before
	Uncompared []string
	Mended     []string // the earlier runs whose losses there are over

	Good string // the last good reading: the next Place.Before
}

// Err returns a *BrokenError if something is lost.
func (c Comparison) Err() error {
	var texts []string
	for _, f := range c.Lost {
		texts = append(texts, f.Text)
	}
	if texts == nil {
		return nil
	}
	return &BrokenError{Why: human.Few(texts, 3), Report: c.Report}
}

// BrokenError is the error of a step whose target no longer works. It pauses the run.
type BrokenError struct {
	Why    string
	Report []string // optional
}

func (e *BrokenError) Error() string { return e.Why }

// UnreadBefore returns the finding for a host that did not answer before its wave.
func UnreadBefore(host, why string) Finding {
	return NewFinding("compare/unread", Warn, host, "Ringside cannot tell what the run breaks there: "+why)
}

// Keys of the notes about a comparison. The runner keeps them, whatever the step itself notes.
const (
	NoteWorked     = "compare-before" // Place.Before, until the run has succeeded
	NotePassed     = "compare-passed"
	NoteJudgedBack = "compare-back"   // the notes are about the rollback
	NoteUnread     = "compare-unread" // Place.Unread, if the run paused for it
	NoteLost       = "compare-lost"
	NoteMended     = "compare-mended"
	NoteCompared   = "compare-topics"
	NoteAsked      = "compare-asked"
	NoteRemarks    = "compare-remarks"
	NoteUncompared = "compare-unknown"
)

// WithComparisonOf returns the notes with those about a comparison taken from others.
func (n Notes) WithComparisonOf(others Notes) (merged Notes) {
	merged = maps.Clone(n)
	for _, key := range []string{NoteWorked, NotePassed, NoteJudgedBack, NoteUnread, NoteLost, NoteMended, NoteCompared, NoteAsked, NoteRemarks, NoteUncompared} {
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

	isDrained := map[key]bool{}
	for _, i := range steps {
		s := p.Steps[i]
		t := s.Target
		if records[i].Notes[NoteDrained] != nil {
			isDrained[key{s.Stage, t.Key()}] = true
		}

		switch {
		case s.Expects.Unjudged:
			continue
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
			notes := records[i].Notes
			places = append(places, Place{Target: t, Before: strings.Join(notes[NoteWorked], ""), Passed: notes[NotePassed] != nil})
		}
		places[at].Steps = append(places[at].Steps, i)
		places[at].Midway = places[at].Midway || s.Expects.Midway
		places[at].Drained = isDrained[k]
	}
	return places
}

// PausedForLosses reports whether the run has paused because something stopped working.
func (r *RunRecord) PausedForLosses() bool {
	return r.Status == Interrupted && !r.Back &&
		slices.ContainsFunc(r.Steps, func(s StepRecord) bool {
			return s.Notes[NotePaused] != nil && (s.Notes[NoteLost] != nil || s.Notes[NoteBroke] != nil)
		})
}
