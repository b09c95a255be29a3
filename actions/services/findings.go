package services

import (
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/base/human"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// AddOnce is like Add, for what several parts or engines may have in common.
func (t *Tell) AddOnce(id string, level actions.Level, subject, format string, args ...any) (added bool) {
	text := fmt.Sprintf(format, args...)
	if slices.ContainsFunc(t.Findings, func(f actions.Finding) bool { return f.Subject == subject && f.Text == text }) {
		return false
	}
	t.Add(id, level, subject, format, args...)
	return true
}

// Lead adds one of the notes that the plan opens with.
func (t *Tell) Lead(id, subject, format string, args ...any) {
	if t.AddOnce(id, actions.Note, subject, format, args...) {
		t.Findings[len(t.Findings)-1].Leads = true
	}
}

// LeadingFirst returns the findings in the order in which a plan shows them.
func (t *Tell) LeadingFirst() (sorted []actions.Finding) {
	var others []actions.Finding
	for _, f := range t.Findings {
		if f.Leads {
			sorted = append(sorted, f)
		} else {
			others = append(others, f)
		}
	}
	return append(sorted, others...)
}

// ComposeNotes reports what a plan does differently from the Compose file, once for all engines.
func (t *Tell) ComposeNotes(s fleet.Service, notes []compose.Note) {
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
func (t *Tell) ChangedVariables(s fleet.Service, v record.Variables) {
	const shown = 12
	distinct := func(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

	if removed := distinct(v.Removed); removed != nil {
		text := "loses variables that the live release has: " + human.Few(removed, shown) + "; check that your .env and your shell are up to date"
		t.Findings = append(t.Findings, actions.NewFinding("differs/variables-removed", actions.Warn, s.Name, text).Affecting(removed...))
	}
	if v.Changed != nil {
		t.Lead("differs/variables-changed", s.Name, "changes the value of %s", human.Few(distinct(v.Changed), shown))
	}
	if v.Added != nil {
		t.Lead("differs/variables-added", s.Name, "sets %s for the first time", human.Few(distinct(v.Added), shown))
	}
}
