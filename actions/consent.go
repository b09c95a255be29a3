package actions

import (
	"slices"
	"strings"
	"time"
)

// Consent is what a person accepted for a run, by confirming, overriding or approving its plan.
// It is stored with the run.
type Consent struct {
	At       time.Time    `json:"at"`
	Accepted []Acceptance `json:"accepted,omitempty"`

	Summary []string `json:"summary,omitempty" redact:"text"` // of the plan, as it was shown

	// For the verdict.
	Moves     []Move   `json:"moves,omitempty"`
	Checked   []string `json:"checked,omitempty"`   // topics that the guards found in order
	Unchecked []string `json:"unchecked,omitempty"` // what they could not see
	Limits    []string `json:"limits,omitempty"`    // those of Unchecked that this set-up can never check
}

// Acceptance is a warning or block, as far as it was shown.
type Acceptance struct {
	ID       string   `json:"id"`
	Level    Level    `json:"level"`
	Subjects []string `json:"subjects"` // sorted
	Run      string   `json:"run,omitempty"`
	Text     string   `json:"text"`
	Affects  []string `json:"affects,omitempty"` // sorted
	Extent   int      `json:"extent,omitempty"`
	Total    int      `json:"total,omitempty"`
}

// Given reports whether the consent is known. That of another account's run is not.
func (c Consent) Given() bool { return !c.At.IsZero() }

// Accept returns the consent that covers the findings as well.
func (c Consent) Accept(findings []Finding) Consent {
	c.Accepted = slices.Clip(c.Accepted)
	for _, f := range findings {
		if f.Level >= Warn && !f.Accepted {
			c.Accepted = append(c.Accepted, Acceptance{
				ID: f.ID(), Level: f.Level, Run: f.Run, Text: f.Text, Extent: f.Extent, Total: f.Total,
				Subjects: slices.Sorted(slices.Values(f.subjects())),
				Affects:  slices.Sorted(slices.Values(f.Affects)),
			})
		}
	}
	return c
}

// Beyond returns the warnings and blocks that are new, or worse than what was accepted.
func (c Consent) Beyond(findings []Finding) []Finding {
	return slices.DeleteFunc(slices.Clone(findings), c.Covers)
}

// Covers reports whether a finding was accepted for each of its subjects. A note needs no consent.
func (c Consent) Covers(f Finding) bool {
	if f.Level < Warn || f.Transient {
		return true
	}

	open := slices.Clone(f.subjects())
	for _, a := range c.Accepted {
		if a.includes(f) {
			open = slices.DeleteFunc(open, func(subject string) bool { return sortedHas(a.Subjects, subject) })
		}
	}
	return len(open) == 0 && !f.Firm
}

// includes reports whether a finding is no worse than the accepted one, whatever its subjects.
func (a Acceptance) includes(f Finding) bool {
	switch {
	case a.Level < f.Level:
		return false
	case a.ID != f.ID():
		foreseen := sortedHas(a.Affects, f.ID()) && f.Extent <= a.Extent // as the harm of two runs, of which one has ended
		return foreseen || slices.Contains(f.Within, a.ID)
	case a.Run != f.Run:
		return false
	}

	if a.Affects != nil || a.Extent > 0 {
		hasNewVictim := slices.ContainsFunc(f.Affects, func(name string) bool { return !sortedHas(a.Affects, name) })
		isSpent := a.Total > 0 && f.Total > a.Total // by the waves that lie behind, or by other failures
		return !hasNewVictim && !isSpent && f.Extent <= a.Extent
	}

	// Only the text is left to go by. That of a warning may hold an age, and that of a failed check
	// an error, so those count as the same.
	measured := f.Affects != nil || f.Extent > 0
	textMayVary := f.Unchecked || (f.Level == Warn && !measured)
	return textMayVary || a.Text == f.Text
}

func sortedHas(sorted []string, name string) bool {
	_, found := slices.BinarySearch(sorted, name)
	return found
}

// EarlierConsent returns the warnings that were accepted for a run which the plan takes further in
// the same direction. An override, and leave to take another run's lock, last for one execution.
func (p *Plan) EarlierConsent() (earlier Consent) {
	if !p.Continues() || p.Origin == nil || p.Origin.Back != p.Undo {
		return earlier
	}
	for _, a := range p.Origin.Consent.Accepted {
		if a.Level == Warn && a.Run == "" {
			earlier.Accepted = append(earlier.Accepted, a)
		}
	}
	return earlier
}

// markAccepted marks the warnings that a resume need not ask about again. One that destroys data
// asks about all of them.
func (p *Plan) markAccepted() {
	if p.Destroys() {
		return
	}
	earlier := p.EarlierConsent()
	for i, f := range p.Findings {
		p.Findings[i].Accepted = f.Level == Warn && !f.Transient && earlier.Covers(f)
	}
}

// Consent returns what a person accepts by confirming the plan as it is shown.
func (p *Plan) Consent(now time.Time) Consent {
	c := p.EarlierConsent().Accept(p.Findings)
	c.At = now.UTC()
	c.Moves = p.Moves

	doubted := map[string]bool{}
	for _, f := range p.Findings {
		text := strings.TrimPrefix(f.Subject+": ", ": ") + f.Text
		if f.Unchecked || f.NoMeans {
			doubted[Check{ID: f.ID()}.Topic()] = true
			c.Unchecked = append(c.Unchecked, text)
		}
		if f.NoMeans && !f.Unchecked {
			c.Limits = append(c.Limits, text)
		}
	}
	for _, s := range p.Steps {
		if s.Unchecked != "" && !p.Undo {
			c.Unchecked = append(c.Unchecked, s.Unchecked)
			c.Limits = append(c.Limits, s.Unchecked)
		}
		if s.Unread != "" && !p.Undo {
			c.Unchecked = append(c.Unchecked, s.Unread)
		}
	}
	for _, check := range p.Checks {
		if topic := check.Topic(); !doubted[topic] && !slices.Contains(c.Checked, topic) {
			c.Checked = append(c.Checked, topic)
		}
	}
	return c
}
