// Package summary says what a plan will do to users and data, and which of its findings and steps
// a person needs to see. It goes by effects, so every action and every view has the same words.
package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
)

// Of returns the sentences that open a plan: what users meet, what goes down together, and what
// cannot be undone. There is at least one.
func Of(p *actions.Plan) []string {
	if isForReview(p) {
		if shown := p.Request.Run.Consent.Summary; shown != nil {
			return sanitize.All(slices.Clone(shown))
		}
		return []string{sentence(p.Title)}
	}

	steps := stepsAhead(p)
	if steps == nil {
		return []string{"No step is left to run."}
	}

	var lines []string
	for _, m := range p.Moves {
		lines = append(lines, describeMove(p, m)...)
	}
	if p.Outcome != "" && !p.Undo {
		lines = append(lines, p.Outcome)
	}
	if p.Moves == nil {
		lines = append(lines, describeEffects(p, steps)...)
	}
	if lines == nil && p.Undo {
		lines = describeUndo(p, steps)
	} else if lines == nil {
		lines = []string{sentence(p.Title) + " This causes no downtime."}
	}
	return sanitize.All(slices.Concat(describeUsers(p, steps), lines, describePermanent(p, steps)))
}

// describeUndo is for a rollback whose effects say nothing.
func describeUndo(p *actions.Plan, steps []actions.Step) []string {
	lines := []string{fmt.Sprintf("Ringside undoes %s of the run.", human.Count(len(steps), "step"))}
	for _, f := range p.Findings {
		if f.ID() == "restore/reloads" && !slices.Contains(lines, sentence(f.Text)) {
			lines = append(lines, sentence(f.Text))
		}
	}
	return lines
}

// isForReview reports whether a plan only shows a request. Its steps have no effects or headings.
func isForReview(p *actions.Plan) bool { return p.Request != nil && p.Origin == nil }

// stepsAhead returns those that are still to act, in their order. In a rollback, their Effects are those of Undo.
func stepsAhead(p *actions.Plan) (steps []actions.Step) {
	for i, s := range p.Steps {
		if p.PhaseOf(i) != actions.Ahead || s.Target == actions.Turns {
			continue
		}
		if p.Undo {
			s.Effects = s.UndoEffects
		}
		steps = append(steps, s)
	}

	slices.SortStableFunc(steps, func(a, b actions.Step) int { return a.Stage - b.Stage })
	if p.Undo {
		slices.Reverse(steps)
	}
	return steps
}

// describePermanent leaves out starts, stops and commands, of which the summary has said enough.
func describePermanent(p *actions.Plan, steps []actions.Step) []string {
	isPlain := func(e actions.Effect) bool {
		return e.Verb == actions.Starts || e.Verb == actions.TakesDown || e.Verb == actions.RunsCommand
	}

	var reasons []string
	for _, s := range steps {
		why := cmp.Or(s.Final, "this change is permanent")
		isSaid := !p.Undo && slices.ContainsFunc(s.Effects, isPlain) && !slices.ContainsFunc(s.Effects, actions.Effect.LosesData)
		isPermanent := s.Undo == nil && !s.Looks && !isSaid
		if isPermanent && !slices.Contains(reasons, why) {
			reasons = append(reasons, why)
		}
	}

	if reasons == nil {
		return nil
	}
	return []string{"Cannot be undone: " + strings.Join(reasons, "; ") + "."}
}

// sentence makes one of a title, which begins with a verb.
func sentence(title string) string {
	first := min(1, len(title))
	return sanitize.Line(strings.ToUpper(title[:first]) + title[first:] + ".")
}
