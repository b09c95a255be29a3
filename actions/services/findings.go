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
func (list *Findings) AddOnce(id string, level actions.Level, subject, format string, args ...any) (added bool) {
	text := fmt.Sprintf(format, args...)
	if list.Says(subject, text) {
		return false
	}
	list.Add(id, level, subject, format, args...)
	return true
}

// Says reports whether a finding has that subject and text.
func (list *Findings) Says(subject, text string) bool {
	return slices.ContainsFunc(*list, func(f actions.Finding) bool { return f.Subject == subject && f.Text == text })
}

// Lead adds one of the notes that the plan opens with.
func (list *Findings) Lead(id, subject, format string, args ...any) {
	if list.AddOnce(id, actions.Note, subject, format, args...) {
		(*list)[len(*list)-1].Leads = true
	}
}

// LeadingFirst returns the findings in the order in which a plan shows them.
func (list *Findings) LeadingFirst() (sorted []actions.Finding) {
	var others []actions.Finding
	for _, f := range *list {
		if f.Leads {
			sorted = append(sorted, f)
		} else {
			others = append(others, f)
		}
	}
	return append(sorted, others...)
}

// ComposeNotes reports what a plan does differently from the Compose file, once for all engines.
func (list *Findings) ComposeNotes(s fleet.Service, notes []compose.Note) {
	for _, n := range notes {
		level := actions.Note
		switch {
		case n.Risk == compose.Harmful && fleet.IsProduction(s.Environment):
			level = actions.Block
		case n.Risk != compose.Harmless:
			level = actions.Warn
		}
		list.AddOnce("compose/"+n.Key, level, s.Name, "%s", n.Text)
	}
}

// ChangedVariables says how those of a release differ from the live one's.
func (list *Findings) ChangedVariables(s fleet.Service, v record.Variables) {
	const shown = 12
	distinct := func(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

	if removed := distinct(v.Removed); removed != nil {
		text := "loses variables that the live release has: " + human.Few(removed, shown) + "; check that your .env and your shell are up to date"
		*list = append(*list, actions.NewFinding("differs/variables-removed", actions.Warn, s.Name, text).Affecting(removed...))
	}
	if v.Changed != nil {
		list.Lead("differs/variables-changed", s.Name, "changes the value of %s", human.Few(distinct(v.Changed), shown))
	}
	if v.Added != nil {
		list.Lead("differs/variables-added", s.Name, "sets %s for the first time", human.Few(distinct(v.Added), shown))
	}
}

// Findings is what the checks of a plan have found, in the order in which they found it.
type Findings []actions.Finding

// Include adds the result of a check.
func (list *Findings) Include(more Findings) { *list = append(*list, more...) }

// Add adds the finding with the given ID.
func (list *Findings) Add(id string, level actions.Level, subject, format string, args ...any) {
	f := actions.NewFinding(id, level, subject, fmt.Sprintf(format, args...))
	f.Advice = advice.Among(args)
	f.Options = advice.OptionsAmong(args)
	*list = append(*list, f)
}

// Offer gives the last finding the options that its text names.
func (list *Findings) Offer(options ...advice.Option) { (*list)[len(*list)-1].Options = options }

// Unseen is like Add, for something that could not be checked.
func (list *Findings) Unseen(id string, level actions.Level, subject, format string, args ...any) {
	list.Add(id, level, subject, format, args...)
	(*list)[len(*list)-1].Unchecked = true
}

// Into adds the findings to a plan, unless that could not be made.
func (list *Findings) Into(p *actions.Plan, err error) (*actions.Plan, error) {
	if err != nil {
		return nil, err
	}
	p.Findings = append(p.Findings, *list...)
	return p, nil
}

// Refuse adds a block that no override passes.
func (list *Findings) Refuse(id, subject, format string, args ...any) {
	list.Add(id, actions.Block, subject, format, args...)
	(*list)[len(*list)-1].Firm = true
}
