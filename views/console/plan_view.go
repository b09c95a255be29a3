package console

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/views/kit"
)

// Sizes of the plan dialog.
const (
	planWidth = 92 // columns at most
	foldAfter = 12 // steps that a plan shows before the rest is folded
	foldLeast = 3  // and when room is short
	lastLines = 3  // of a step's output
)

// View draws the phase: a part that scrolls, a part below it that stays, keys.
func (d *planDialog) View(w, h int) string {
	inner := min(w, planWidth) - 4
	content, fixed, note := d.content(inner, h-3)
	room := max(1, h-3-len(fixed))
	d.page = max(1, room-1)
	d.most = max(0, len(content)-room)
	if !d.scrolled {
		d.top = d.follow(content, room)
	}
	d.top = min(d.top, d.most)
	shown := content[d.top:min(len(content), d.top+room)]
	if d.most > 0 {
		note = strings.TrimSpace(note + fmt.Sprintf("  %d-%d of %d lines", d.top+1, d.top+len(shown), len(content)))
	}
	d.cursor = nil
	lines := make([]string, 0, len(shown)+len(fixed))
	lines = append(lines, shown...)
	for _, l := range fixed {
		if l.cursor != nil {
			d.cursor = moved(l.cursor, 2+l.x, 1+len(lines))
		}
		lines = append(lines, l.text)
	}
	for i := range lines {
		lines[i] = kit.Fit(lines[i], inner, false, d.theme.Glyph.Ellipsis)
	}
	return d.theme.Dialog(d.op.title, note, lines, w, h, d.keys()...)
}

// fixedLine is a line of the part that does not scroll.
type fixedLine struct {
	text   string
	cursor *tea.Cursor // relative to x, nil for none
	x      int
}

// content is what the dialog says in w columns and about h rows.
func (d *planDialog) content(w, h int) (scrolled []string, fixed []fixedLine, note string) {
	t := d.theme
	switch d.phase {
	case building:
		return []string{d.alive("looking at the world")}, nil, ""
	case starting:
		return []string{d.alive("taking the locks and writing it down")}, nil, ""
	case refused:
		return d.refusal(w), nil, ""
	case review:
		if fixed = d.confirmLines(w); d.early() {
			fixed = make([]fixedLine, len(fixed)) // what would be dropped is not asked for
		}
		return d.planLines(w, h-len(fixed)), fixed, d.verdict()
	}
	count := d.record.Tally()
	elapsed := ""
	if !d.record.Created.IsZero() {
		end := d.record.Ended
		if end.IsZero() {
			end = d.now()
		}
		elapsed = kit.Age(end.Sub(d.record.Created))
	}
	head := fmt.Sprintf("%s  %d of %d", t.Busy.Paint(t.Bar(share(int64(count.Good), int64(count.All)), 20)), count.Good, count.All)
	if d.phase == ended {
		g, style := statusLook(t, d.record.Status)
		head = style.Paint(g + " " + string(d.record.Status))
		if d.record.Error == "" { // which begins with the count
			head += t.Dim.Paint("  " + count.String())
		}
	}
	fixed = append(fixed, fixedLine{}, fixedLine{text: head})
	if left := d.record.Resting.Sub(d.now()); d.phase == running && left > 0 {
		fixed = append(fixed, fixedLine{text: t.Dim.Paint(t.Glyph.Paused + " the next wave starts in " + kit.Age(left))})
	}
	if d.record.Error != "" {
		for _, l := range kit.Wrap(d.record.Error, w) {
			fixed = append(fixed, fixedLine{text: t.Bad.Paint(l)})
		}
	}
	if d.next != nil {
		for _, l := range kit.Wrap(d.next.Why, w) {
			fixed = append(fixed, fixedLine{text: t.Warn.Paint(l)})
		}
	}
	if d.asking() {
		fixed = append(fixed, fixedLine{text: t.Warn.Paint("Cancel? The running steps are broken off, no new one starts.")})
	}
	return d.stepLines(w), fixed, elapsed
}

// alive is a sign of life for what takes longer than a moment.
func (d *planDialog) alive(what string) string {
	waited := d.now().Sub(d.opened)
	if waited < spinAfter {
		return ""
	}
	return string(`|/-\`[int(waited/spinEvery)%4]) + " " + what
}

func (d *planDialog) refusal(w int) []string {
	t := d.theme
	var held *actions.HeldError
	switch {
	case errors.As(d.err, &held):
		lines := []string{t.Warn.Paint(t.Glyph.Warn + " " + held.Target.String() + " is locked by another run; nothing was started."), ""}
		lines = append(lines, kit.Wrap("what   "+held.Lock.Title, w)...)
		return append(lines, kit.Wrap("who    "+held.Lock.Holder(), w)...)
	case errors.Is(d.err, actions.ErrNothingToDo):
		return append([]string{t.Good.Paint(t.Glyph.Good + " there is nothing to do"), ""}, kit.Wrap(fleet.Clean(d.err.Error()), w)...)
	}
	return append([]string{t.Bad.Paint(t.Glyph.Bad + " nothing was started"), ""}, kit.Wrap(fleet.Clean(d.err.Error()), w)...)
}

// verdict is the plan in two words, for the title: how bad it is, and where.
func (d *planDialog) verdict() string {
	t, warnings := d.theme, 0
	for _, f := range d.plan.Findings {
		if f.Level == actions.Warn {
			warnings++
		}
	}
	says := ""
	switch {
	case d.plan.Blocked():
		says = t.Bad.Paint(t.Glyph.Bad + " BLOCKED")
	case warnings > 0:
		says = t.Warn.Paint(t.Glyph.Warn + " " + strings.ToUpper(plural(warnings, "warning")))
	}
	return strings.TrimSpace(d.plan.Confirm.Why + "  " + says)
}

// planLines is the plan in words: what it means first, then the steps. The list of steps
// gives way, so that no finding hides below the end.
func (d *planDialog) planLines(w, room int) []string {
	names, final := d.stepNames()
	head := d.meaning(w, final, actions.Note)
	if d.plan.Blocked() && !d.all && len(head)+foldLeast+2 > room { // what blocks it matters; the notes can wait
		head = d.meaning(w, final, actions.Warn)
	}
	sides := sidesLines(d.theme, d.plan.Sides, w, false)
	if steps := min(len(names), foldLeast) + 3; len(head)+len(sides)+steps > room {
		sides = sidesLines(d.theme, d.plan.Sides, w, true)
	}
	return slices.Concat(head, sides, d.stepList(names, min(foldAfter, max(foldLeast, room-len(head)-len(sides)-3))))
}

// stepList lists the steps, the rest folded after some.
func (d *planDialog) stepList(names []string, fold int) []string {
	t, p := d.theme, d.plan
	head := "What will happen"
	switch {
	case d.op.undo && len(names) == 0:
		head = "There is nothing to undo"
	case d.op.undo:
		head = "What will be undone, last first"
	}
	out := []string{t.Strong.Paint(head)}
	for i, n := range names {
		if i == fold-1 && len(names) > fold && !d.all {
			out = append(out, t.Dim.Paint(fmt.Sprintf("  %s %d more", t.Glyph.Ellipsis, len(names)-i)))
			break
		}
		out = append(out, fmt.Sprintf("  %s %s", t.Dim.Paint(fmt.Sprintf("%2d", i+1)), n))
	}
	if len(names) > 1 {
		stop := "the first failure stops it"
		if p.StopAt > 1 {
			stop = fmt.Sprintf("%d failures stop it", p.StopAt)
		}
		at := "     one at a time"
		if p.Parallel > 1 {
			at = fmt.Sprintf("     up to %d at once", p.Parallel)
		}
		if p.Waves && p.Pause > 0 && p.Steps[len(p.Steps)-1].Stage > 0 {
			at += fmt.Sprintf(", %v between waves", p.Pause)
		}
		out = append(out, t.Dim.Paint(at+"; "+stop))
	}
	if a := d.op.argsText(); a != "" {
		out = append(out, t.Dim.Paint("     with "+a))
	}
	return out
}

// meaning is what the plan breaks, by what the checks found, the worst first, and what
// of it is for good.
func (d *planDialog) meaning(w int, final []string, least actions.Level) []string {
	t := d.theme
	findings := gathered(unsaid(d.plan))
	slices.SortStableFunc(findings, func(a, b actions.Finding) int { return int(b.Level) - int(a.Level) })
	var out []string
	for i, f := range findings {
		if f.Level < least {
			out = append(out, t.Dim.Paint(t.Glyph.Fold+" "+plural(len(findings)-i, "note")+": ctrl+a shows everything"))
			break
		}
		out = append(out, findingLines(t, f, w)...)
	}
	for _, f := range final {
		out = append(out, hanging(t.Dim.Paint(t.Glyph.Bullet), "for good: "+f, w)...)
	}
	if len(out) == 0 {
		out = hanging(t.Good.Paint(t.Glyph.Good), "the checks found nothing against it", w)
	}
	return append(out, "")
}

// hanging is a text behind a sign, its further lines below the first.
func hanging(sign, text string, w int) (out []string) {
	for _, l := range kit.Wrap(text, w-2) {
		out = append(out, sign+" "+l)
		sign = " "
	}
	return out
}

// stepNames lists the steps in the order in which they run, and why some of them
// are for good, each reason once.
func (d *planDialog) stepNames() (names, final []string) {
	count := map[string]int{}
	for _, i := range d.order() {
		s := d.plan.Steps[i]
		why := s.Final
		if why == "" && s.Undo == nil {
			why = "there is no way back from this"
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

// order lists the plan's steps as they will run: on the way back those that had an
// effect, last first.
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

// gathered makes one finding of those that say the same of several subjects, so
// that a plan for many targets can be read.
func gathered(findings []actions.Finding) []actions.Finding {
	const most = 3 // subjects that are named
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
	text := f.Text
	if f.Subject != "" {
		text = f.Subject + ": " + text
	}
	return hanging(look.style.Paint(look.glyph), text, w)
}

// confirmLines is what must be done so that the plan runs.
func (d *planDialog) confirmLines(w int) []fixedLine {
	t, f := d.theme, &d.form
	out := []fixedLine{{}}
	switch {
	case d.readOnly:
		return append(out, fixedLine{text: t.Warn.Paint("Ringside runs read-only: this can be looked at, not run.")})
	case len(f.fields) == 0:
		return append(out, fixedLine{text: d.plan.Confirm.Why + ": enter runs it"})
	}
	if d.safe != nil {
		out = append(out, fixedLine{text: d.offerLine(w)}, fixedLine{text: t.Dim.Paint("Or override the block:")})
	}
	label := 0
	for _, x := range f.fields {
		label = max(label, kit.Width(x.label))
	}
	for i, x := range f.fields {
		mark, style := " ", t.Dim
		if i == f.focus {
			mark, style = t.Glyph.Cursor, t.Strong
		}
		feedback := ""
		if x.name == "word" && x.input.Value() != "" {
			switch v := f.value("word"); {
			case v == f.word:
				feedback = t.Good.Paint(" " + t.Glyph.Good + " right")
			case strings.HasPrefix(f.word, v):
				feedback = t.Dim.Paint(" " + t.Glyph.Ellipsis)
			default:
				feedback = t.Bad.Paint(" " + t.Glyph.Bad + " differs")
			}
		}
		left := t.Focus.Paint(mark) + " " + style.Paint(kit.Fit(x.label, label, false, "")) + "  "
		line := fixedLine{text: left + x.input.View(max(10, w-label-4-10)) + feedback, x: label + 4}
		if i == f.focus {
			line.cursor = x.input.Cursor()
		}
		out = append(out, line)
	}
	if f.hint != "" {
		out = append(out, fixedLine{text: "  " + t.Warn.Paint(t.Glyph.Warn+" "+f.hint)})
	}
	return out
}

func (d *planDialog) keys() []string {
	if d.early() {
		return []string{"esc", "leave it"}
	}
	switch d.phase {
	case refused:
		keys := []string{"r", "try again", "esc", "close"}
		if d.op.edit != nil {
			keys = append(keys, "ctrl+o", "arguments")
		}
		return keys
	case review:
		return d.reviewKeys()
	case running:
		if d.asking() {
			return []string{"y", "cancel it", "n", "let it run"}
		}
		return []string{"esc", "to the background", "x", "cancel"}
	case ended:
		keys := []string{"enter", "close"}
		if d.next != nil {
			keys = append(keys, "n", "plan that")
		}
		if d.canResume() {
			keys = append(keys, "u", "resume")
		}
		if d.canRollBack() {
			keys = append(keys, "b", "roll back")
		}
		return keys
	}
	return []string{"esc", "close"}
}

func (d *planDialog) reviewKeys() []string {
	var keys []string
	switch {
	case d.readOnly:
	case d.offers():
		keys = append(keys, "enter", "keep the safe ones", "tab", "next field")
	case len(d.form.fields) > 1:
		keys = append(keys, "enter", "run", "tab", "next field")
	default:
		keys = append(keys, "enter", "run")
	}
	keys = append(keys, "esc", "leave it")
	if d.op.edit != nil {
		keys = append(keys, "ctrl+o", "arguments")
	}
	if len(d.plan.Steps) > foldLeast {
		keys = append(keys, "ctrl+a", "all steps")
	}
	return keys
}
