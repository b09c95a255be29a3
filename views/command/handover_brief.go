package command

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/base/human"
)

// briefHandover leaves out empty sections, and only counts what is routine.
func briefHandover(rows []handoverRow, now time.Time, back time.Duration) string {
	lines := map[string]string{} // by section
	routine := map[string]int{}  // by kind
	for i, r := range rows {
		switch {
		case r.isRoutine(rows[:i]):
			routine[r.Kind]++
		case r.Kind == "hold" && r.Until != nil:
			lines["holds"] += "- **until " + strings.TrimPrefix(r.markdown(now), "**") + "\n"
		default:
			lines[r.Section] += "- " + r.markdown(now) + "\n"
		}
	}

	var notes string
	for _, s := range handoverSections {
		if lines[s.name] != "" {
			notes += "## " + s.title + "\n" + lines[s.name]
		}
	}
	if notes != "" && lines["problems"] == "" {
		notes = "No open problems.\n" + notes
	}
	notes = cmp.Or(notes, "Nothing is open.\n")

	var counts []string
	if n := routine["run"]; n > 0 {
		counts = append(counts, human.Count(n, "successful run"))
	}
	if n := routine["event"]; n > 0 {
		counts = append(counts, human.Count(n, "other event"))
	}
	if counts == nil {
		return notes
	}
	return fmt.Sprintf("%sThe last %s also had %s; --verbose lists them.\n", notes, human.Span(back), strings.Join(counts, " and "))
}

// isRoutine reports whether a row is neither trouble nor the end of trouble in the earlier rows.
func (r handoverRow) isRoutine(earlier []handoverRow) bool {
	if r.Kind == "event" {
		return !slices.Contains([]string{problem.Critical.String(), problem.Warning.String(), "gap"}, r.Status)
	}
	isRemarkable := r.action == "service.rollback" || strings.Contains(r.Note, "override: ")
	if r.Kind != "run" || r.Status != string(actions.Succeeded) || isRemarkable {
		return false
	}

	for _, before := range slices.Backward(earlier) {
		sameWork := before.Text == r.Text || r.Targets != "" && before.Targets == r.Targets
		if before.Kind == "run" && sameWork {
			return before.Status == r.Status
		}
	}
	return true
}
