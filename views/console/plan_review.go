package console

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/views/kit"
)

// This file draws a plan before it runs: its findings and its steps.

// verdict summarises the plan for the title: its risk and whether it is blocked or has
// warnings.
func (d *planDialog) verdict() string {
	t, warnings, unchecked := d.theme, 0, 0
	for _, f := range gathered(d.plan.Findings) {
		if f.Unchecked {
			unchecked++
		}
	}
	for _, f := range d.plan.Findings {
		if f.Level == actions.Warn {
			warnings++
		}
	}
	says := ""
	switch {
	case d.plan.Blocked():
		says = t.Bad.Paint(t.Glyph.Bad + " BLOCKED")
	case unchecked > 0:
		says = t.Warn.Paint(fmt.Sprintf("%s %d NOT CHECKED", t.Glyph.Unknown, unchecked))
	case warnings > 0:
		says = t.Warn.Paint(t.Glyph.Warn + " " + strings.ToUpper(human.Count(warnings, "warning")))
	case len(d.plan.Findings) > 0: // only notes, which could be mistaken for warnings
		says = t.Good.Paint(t.Glyph.Done + " no warnings")
	}
	if d.plan.Confirm.Why == human.Count(warnings, "warning") && unchecked == 0 { // avoid repeating the count
		return says
	}
	return strings.TrimSpace(d.plan.Confirm.Why + "  " + says)
}

// planLines describes the plan: its impact first, then the steps. Where space is short, notes
// give way to the first steps, and steps to warnings.
func (d *planDialog) planLines(w, room int) []string {
	command := d.commandLines(w)
	room -= len(command)
	names, final := d.stepNames()
	head := d.meaning(w, final, room-len(d.stepList(names, stepsBeforeNotes)))

	sides := sidesLines(d.theme, d.plan.Sides, w)
	whole := slices.Concat(head, sides, d.stepList(names, foldAfter))
	if d.all || len(whole) <= room {
		return append(whole, command...)
	}

	head = head[:len(head)-1] // its blank line
	sides = shortSides(d.theme, d.plan.Sides, w)
	fold := foldAfter
	for fold > foldLeast && len(head)+len(d.stepList(names, fold))+len(sides) > room {
		fold--
	}
	return slices.Concat(head, d.stepList(names, fold), sides, command)
}

// commandLines shows the command that makes this plan: its beginning, or unfolded all of it.
func (d *planDialog) commandLines(w int) []string {
	const longest = 4000 // it may name thousands of targets
	t, line := d.theme, sanitize.Line(kit.Cut(d.op.command, longest, d.theme.Glyph.Ellipsis))
	switch {
	case line == "":
		return nil
	case d.all:
		return hanging(t.Dim.Paint("$"), line, w)
	}
	return []string{kit.Join(t.Dim.Paint("$ ")+line, "  "+t.Key.Paint("ctrl+y")+t.Dim.Paint(" copy"), w, t.Glyph.Ellipsis)}
}

// stepList lists the steps in at most fold lines, collapsing the rest into a count.
func (d *planDialog) stepList(names []string, fold int) []string {
	t, p := d.theme, d.plan
	head, inWaves := "Steps", p.TakesTurns() && d.was == nil && !d.all
	switch {
	case inWaves:
		head, names = "Waves", wavesOf(p)
	case d.op.undo && len(names) == 0:
		head = "Nothing to undo"
	case d.op.undo:
		head = "Undo steps"
	}
	out := []string{t.Strong.Paint(head)}
	for i, n := range names {
		if i == fold-1 && len(names) > fold && !d.all {
			out = append(out, t.Dim.Paint(fmt.Sprintf("  %s %d more", t.Glyph.Ellipsis, len(names)-i)))
			break
		}
		out = append(out, fmt.Sprintf("  %s %s", t.Dim.Paint(fmt.Sprintf("%2d", i+1)), n))
	}
	if len(names) > 1 && !p.TakesTurns() {
		stop := "stops at the first failure"
		if p.StopAt > 1 {
			stop = fmt.Sprintf("stops after %d failures", p.StopAt)
		}
		at := "     one at a time"
		if p.Parallel > 1 && slices.ContainsFunc(p.Steps, func(s actions.Step) bool { return s.Target != p.Steps[0].Target }) {
			at = fmt.Sprintf("     up to %d at a time", p.Parallel)
		}
		if p.Waves && p.Pause > 0 && p.Steps[len(p.Steps)-1].Stage > 0 {
			at += ", " + human.Span(p.Pause) + " between waves"
		}
		out = append(out, t.Dim.Paint(at+"; "+stop))
	}
	if a := d.op.argsText(); a != "" && (d.op.command == "" || len(d.op.command) > minWidth) { // a short command shows them
		out = append(out, t.Dim.Paint("     with "+a))
	}
	return out
}

// longDigest matches a whole digest, and captures as much as Docker shows.
var longDigest = regexp.MustCompile(`\b([0-9a-f]{12})[0-9a-f]{52}\b`)

// meaning lists the checks' findings, worst first, and then what cannot be undone. It folds the
// notes that do not fit in room, which excludes its blank last line.
func (d *planDialog) meaning(w int, final []string, room int) []string {
	t := d.theme
	findings := gathered(unsaid(d.plan))
	slices.SortStableFunc(findings, func(a, b actions.Finding) int { return int(b.Level) - int(a.Level) })

	var out, permanent []string
	var notes [][]string
	for _, f := range findings {
		if !d.all {
			f.Text = longDigest.ReplaceAllString(f.Text, "$1")
		}

		isEssential := f.Leads || f.Unchecked || f.ID() == "command"
		if f.Level > actions.Note || isEssential && !d.plan.Blocked() {
			out = append(out, findingLines(t, f, w)...)
		} else {
			notes = append(notes, findingLines(t, f, w))
		}
	}
	for _, f := range final {
		permanent = append(permanent, hanging(t.Dim.Paint(t.Glyph.Bullet), "cannot be undone: "+f, w)...)
	}

	room -= len(out) + len(permanent)
	shown := slices.Concat(notes...)
	checks := d.checkLines(w)
	hasFindings := len(findings) > 0
	if !d.all && hasFindings && len(shown)+len(checks) > room {
		shown = d.foldNotes(notes, room)
		checks = nil
	}

	out = slices.Concat(out, shown, permanent, checks)
	if len(out) == 0 {
		out = hanging(t.Good.Paint(t.Glyph.Good), "the checks found no problems", w)
	}
	return append(out, "")
}

// foldNotes returns the lines of the first notes that fit in room, and counts the others.
func (d *planDialog) foldNotes(notes [][]string, room int) (out []string) {
	if all := slices.Concat(notes...); len(all) <= max(1, room) {
		return all
	}

	for len(out)+len(notes[0]) < room {
		out = append(out, notes[0]...)
		notes = notes[1:]
	}
	return append(out, d.theme.Dim.Paint(d.theme.Glyph.Fold+" "+human.Count(len(notes), "note")+": ctrl+a shows everything"))
}

// checkLines says what the guards found in order: in one line, or unfolded with the evidence.
func (d *planDialog) checkLines(w int) (out []string) {
	t := d.theme
	sign, oldest := t.Good.Paint(t.Glyph.Done), d.opened
	age := func(at time.Time) string {
		if age := d.opened.Sub(at); age >= time.Second {
			return " (read " + kit.Age(age) + " before this plan)"
		}
		return ""
	}
	var topics []string
	for _, c := range d.plan.Checks {
		out = append(out, hanging(sign, c.Text+age(c.At), w)...)
		if !slices.Contains(topics, c.Topic()) {
			topics = append(topics, c.Topic())
		}
		if c.At.Before(oldest) {
			oldest = c.At
		}
	}
	if d.all || len(out) == 0 {
		return out
	}
	return hanging(sign, "checked: "+strings.Join(topics, ", ")+age(oldest), w)
}

// hanging wraps text after a sign, with a hanging indent.
func hanging(sign, text string, w int) (out []string) {
	for _, l := range kit.Wrap(text, w-2) {
		out = append(out, sign+" "+l)
		sign = " "
	}
	return out
}

// stepNames returns the steps in execution order, and the distinct reasons why some cannot
// be undone.
func (d *planDialog) stepNames() (names, final []string) {
	count := map[string]int{}
	for _, i := range d.order() {
		s := d.plan.Steps[i]
		why := s.Final
		if why == "" && s.Undo == nil {
			why = "this change is permanent"
		}
		if s.Undo == nil {
			if count[why] == 0 {
				final = append(final, why)
			}
			count[why]++
		}
		switch {
		case !d.op.undo && i < len(d.was) && d.was[i].Status == actions.Succeeded:
			names = append(names, s.Name+" "+d.theme.Dim.Paint("(done)"))
		case !d.op.undo:
			names = append(names, s.Name)
		case s.Undo != nil:
			names = append(names, "undo: "+s.Name)
		}
	}
	for i, f := range final {
		if n := count[f]; n > 1 && len(d.plan.Steps) > 1 {
			final[i] = fmt.Sprintf("%s (%d steps)", f, n)
		}
	}
	return names, final
}

// order returns the plan's steps in execution order. For a rollback, these are the steps
// that had an effect, reversed.
func (d *planDialog) order() []int {
	run := actions.RunRecord{Steps: d.was}
	if d.op.undo {
		return run.ToUndo()
	}
	out := make([]int, len(d.plan.Steps))
	for i := range out {
		out[i] = i
	}
	return out
}

// gathered merges findings that differ only in their subject, to keep plans for many targets
// readable.
func gathered(findings []actions.Finding) []actions.Finding {
	const most = 3 // maximum number of subjects to name
	type said struct {
		level actions.Level
		text  string
	}
	at, count := map[said]int{}, map[said]int{}
	var out []actions.Finding
	for _, f := range findings {
		key := said{f.Level, f.Text}
		i, again := at[key]
		if count[key]++; !again {
			at[key] = len(out)
			out = append(out, f)
		} else if n := count[key]; n <= most && f.Subject != "" {
			out[i].Subject += ", " + f.Subject
		}
	}
	for i, f := range out {
		if more := count[said{f.Level, f.Text}] - most; more > 0 && f.Subject != "" {
			out[i].Subject += fmt.Sprintf(" and %d more", more)
		}
	}
	return out
}

func findingLines(t *kit.Theme, f actions.Finding, w int) []string {
	look := map[actions.Level]struct {
		glyph string
		style kit.Style
	}{actions.Block: {t.Glyph.Bad, t.Bad}, actions.Warn: {t.Glyph.Warn, t.Warn}, actions.Note: {t.Glyph.Bullet, t.Dim}}[f.Level]
	if f.Unchecked {
		look.glyph = t.Glyph.Unknown
	}
	text := f.Says()
	if f.Predicate {
		text = f.Subject + " " + text
	} else if f.Subject != "" {
		text = f.Subject + ": " + text
	}
	return hanging(look.style.Paint(look.glyph), text, w)
}
