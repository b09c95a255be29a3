package services

import (
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/base/human"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// AddOnce is like Add, for what several parts or engines may have in common.
func (t *Findings) AddOnce(id string, level actions.Level, subject, format string, args ...any) (added bool) {
	text := fmt.Sprintf(format, args...)
	if slices.ContainsFunc(*t, func(f actions.Finding) bool { return f.Subject == subject && f.Text == text }) {
		return false
	}
	t.Add(id, level, subject, format, args...)
	return true
}

// Lead adds one of the notes that the plan opens with.
func (t *Findings) Lead(id, subject, format string, args ...any) {
	if t.AddOnce(id, actions.Note, subject, format, args...) {
		(*t)[len(*t)-1].Leads = true
	}
}

// LeadingFirst returns the findings in the order in which a plan shows them.
func (t *Findings) LeadingFirst() (sorted []actions.Finding) {
	var others []actions.Finding
	for _, f := range *t {
		if f.Leads {
			sorted = append(sorted, f)
		} else {
			others = append(others, f)
		}
	}
	return append(sorted, others...)
}

// ComposeNotes reports what a plan does differently from the Compose file, once for all engines.
func (t *Findings) ComposeNotes(s fleet.Service, notes []compose.Note) {
	for _, n := range notes {
		level := actions.Note
		switch {
		case n.Risk == compose.Harmful && fleet.IsProduction(s.Environment):
			level = actions.Block
		case n.Risk != compose.Harmless:
			level = actions.Warn
		}
		t.AddOnce("compose/"+n.Key, level, s.Name, "%s", n.Text)
	}
}

// ChangedVariables says how those of a release differ from the live one's.
func (t *Findings) ChangedVariables(s fleet.Service, v record.Variables) {
	const shown = 12
	distinct := func(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

	if removed := distinct(v.Removed); removed != nil {
		text := "loses variables that the live release has: " + human.Few(removed, shown) + "; check that your .env and your shell are up to date"
		*t = append(*t, actions.NewFinding("differs/variables-removed", actions.Warn, s.Name, text).Affecting(removed...))
	}
	if v.Changed != nil {
		t.Lead("differs/variables-changed", s.Name, "changes the value of %s", human.Few(distinct(v.Changed), shown))
	}
	if v.Added != nil {
		t.Lead("differs/variables-added", s.Name, "sets %s for the first time", human.Few(distinct(v.Added), shown))
	}
}

// Findings is what the checks of a plan have found, in the order in which they found it.
type Findings []actions.Finding

// Include adds the result of a check.
func (t *Findings) Include(more Findings) { *t = append(*t, more...) }

// Add adds the finding with the given ID.
func (t *Findings) Add(id string, level actions.Level, subject, format string, args ...any) {
	f := actions.NewFinding(id, level, subject, fmt.Sprintf(format, args...))
	f.Advice = advice.Among(args)
	f.Options = advice.OptionsAmong(args)
	*t = append(*t, f)
}

// Offer gives the last finding the options that its text names.
func (t *Findings) Offer(options ...advice.Option) { (*t)[len(*t)-1].Options = options }

// Unseen is like Add, for something that could not be checked.
func (t *Findings) Unseen(id string, level actions.Level, subject, format string, args ...any) {
	t.Add(id, level, subject, format, args...)
	(*t)[len(*t)-1].Unchecked = true
}

// Into adds the findings to a plan, unless that could not be made.
func (t *Findings) Into(p *actions.Plan, err error) (*actions.Plan, error) {
	if err != nil {
		return nil, err
	}
	p.Findings = append(p.Findings, *t...)
	return p, nil
}

// Refuse adds a block that no override passes.
func (t *Findings) Refuse(id, subject, format string, args ...any) {
	t.Add(id, actions.Block, subject, format, args...)
	(*t)[len(*t)-1].Firm = true
}
