package services

import (
	"fmt"
	"slices"

	"ringside/actions"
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
