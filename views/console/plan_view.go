package console

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Plan dialog dimensions.
const (
	planWidth = 92 // maximum columns
	foldAfter = 12 // steps shown before the rest are collapsed
	foldLeast = 3  // the same, when space is short
	lastLines = 3  // lines of a step's output to show
)

// View draws the current phase: a scrolling part, a fixed part below it, and the keys.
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
	title := d.op.title
	if d.plan != nil && d.op.retitle != nil {
		title = d.op.retitle(d.plan)
	}
	return d.theme.Dialog(title, note, lines, w, h, d.keys()...)
}

// fixedLine is a line in the fixed part.
type fixedLine struct {
	text   string
	cursor *tea.Cursor // relative to x; nil if there is none
	x      int
}

// content returns the dialog's lines for w columns and about h rows.
func (d *planDialog) content(w, h int) (scrolled []string, fixed []fixedLine, note string) {
	t := d.theme
	switch d.phase {
	case building:
		return []string{d.alive("checking current state")}, nil, ""
	case starting:
		return []string{d.alive("locking targets and recording the run")}, nil, ""
	case refused:
		return d.refusal(w), nil, ""
	case review:
		if fixed = d.confirmLines(w); d.early() {
			fixed = make([]fixedLine, len(fixed)) // don't prompt for input that would be dropped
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
		g, style := screen.StatusLook(t, d.record.Status)
		head = style.Paint(g + " " + string(d.record.Status))
		if d.record.Error == "" { // an error already starts with the count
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
		fixed = append(fixed, fixedLine{text: t.Warn.Paint("Cancel? Running steps are stopped; no new steps start.")})
	}
	return d.stepLines(w), fixed, elapsed
}

// alive returns a spinner and label once the wait becomes noticeable.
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
	var waiting *actions.WaitingError
	switch {
	case errors.As(d.err, &waiting):
		q := waiting.Request
		return append([]string{t.Warn.Paint(t.Glyph.Paused + " request " + q.ID + " is " + string(q.State)), ""},
			kit.Wrap("Your colleagues see it in Attention. Once one of them has approved it, start it from Runs.", w)...)
	case errors.As(d.err, &held):
		lines := []string{t.Warn.Paint(t.Glyph.Warn + " " + held.Target.String() + " is locked by another run; nothing was started."), ""}
		lines = append(lines, kit.Wrap("what   "+held.Lock.Title, w)...)
		return append(lines, kit.Wrap("who    "+held.Lock.Holder(), w)...)
	case errors.Is(d.err, actions.ErrNothingToDo):
		return append([]string{t.Good.Paint(t.Glyph.Good + " nothing to do"), ""}, kit.Wrap(sanitize.Line(d.err.Error()), w)...)
	}
	return append([]string{t.Bad.Paint(t.Glyph.Bad + " nothing was started"), ""}, kit.Wrap(sanitize.Line(d.err.Error()), w)...)
}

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

// planLines describes the plan: its impact first, then the steps. The step list shrinks so
// that no finding is pushed off screen.
func (d *planDialog) planLines(w, room int) []string {
	names, final := d.stepNames()
	head := d.meaning(w, final, actions.Note)
	steps := min(len(names), foldLeast) + 3
	if d.plan.Blocked() && !d.all && len(head)+steps > room { // show the blockers and collapse the notes
		head = d.meaning(w, final, actions.Warn)
	}
	sides := sidesLines(d.theme, d.plan.Sides, w, false)
	if len(head)+len(sides)+steps > room {
		sides = sidesLines(d.theme, d.plan.Sides, w, true)
	}
	return slices.Concat(head, sides, d.stepList(names, min(foldAfter, max(foldLeast, room-len(head)-len(sides)-3))))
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
		if p.Parallel > 1 {
			at = fmt.Sprintf("     up to %d at a time", p.Parallel)
		}
		if p.Waves && p.Pause > 0 && p.Steps[len(p.Steps)-1].Stage > 0 {
			at += ", " + human.Span(p.Pause) + " between waves"
		}
		out = append(out, t.Dim.Paint(at+"; "+stop))
	}
	if a := d.op.argsText(); a != "" {
		out = append(out, t.Dim.Paint("     with "+a))
	}
	return out
}

// meaning lists the checks' findings, worst first, and then what cannot be undone.
func (d *planDialog) meaning(w int, final []string, least actions.Level) []string {
	t := d.theme
	findings := gathered(unsaid(d.plan))
	slices.SortStableFunc(findings, func(a, b actions.Finding) int { return int(b.Level) - int(a.Level) })
	var out []string
	for i, f := range findings {
		if f.Level < least {
			out = append(out, t.Dim.Paint(t.Glyph.Fold+" "+human.Count(len(findings)-i, "note")+": ctrl+a shows everything"))
			break
		}
		out = append(out, findingLines(t, f, w)...)
	}
	for _, f := range final {
		out = append(out, hanging(t.Dim.Paint(t.Glyph.Bullet), "cannot be undone: "+f, w)...)
	}
	if least == actions.Note {
		out = append(out, d.checkLines(w)...)
	}
	if len(out) == 0 {
		out = hanging(t.Good.Paint(t.Glyph.Good), "the checks found no problems", w)
	}
	return append(out, "")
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

// confirmLines renders the confirmation prompt.
func (d *planDialog) confirmLines(w int) []fixedLine {
	t, f := d.theme, &d.form
	out := []fixedLine{{}}
	switch {
	case d.readOnly:
		return append(out, fixedLine{text: t.Warn.Paint("Read-only mode: you can view this plan but not run it.")})
	case d.plan.Refused():
		if d.safe != nil {
			out = append(out, fixedLine{text: d.offerLine(w)})
		}
		return append(out, fixedLine{text: t.Warn.Paint("This block cannot be overridden.")})
	case len(f.fields) == 0:
		return append(out, fixedLine{text: d.plan.Confirm.Why + ": press enter to " + d.verb()})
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
				feedback = t.Good.Paint(" " + t.Glyph.Good + " matches")
			case strings.HasPrefix(f.word, v):
				feedback = t.Dim.Paint(" " + t.Glyph.Ellipsis)
			default:
				feedback = t.Bad.Paint(" " + t.Glyph.Bad + " wrong")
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
		return []string{"esc", "cancel"}
	}
	switch d.phase {
	case refused:
		keys := []string{"r", "retry", "esc", "close"}
		if d.op.edit != nil {
			keys = append(keys, "ctrl+o", "arguments")
		}
		return keys
	case review:
		return d.reviewKeys()
	case running:
		if d.asking() {
			return []string{"y", "cancel the run", "n", "keep running"}
		}
		return []string{"esc", "run in background", "x", "cancel"}
	case ended:
		keys := []string{"enter", "close"}
		if d.next != nil {
			keys = append(keys, "n", "plan it")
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
	case d.readOnly, d.plan.Refused() && !d.offers():
	case d.plan.Refused():
		keys = append(keys, "enter", "keep the safe ones")
	case d.offers():
		keys = append(keys, "enter", "keep the safe ones", "tab", "next field")
	case len(d.form.fields) > 1:
		keys = append(keys, "enter", d.verb(), "tab", "next field")
	default:
		keys = append(keys, "enter", d.verb())
	}
	keys = append(keys, "esc", "cancel")
	if d.op.edit != nil {
		keys = append(keys, "ctrl+o", "arguments")
	}
	if len(d.plan.Steps) > foldLeast {
		keys = append(keys, "ctrl+a", "all steps")
	}
	return keys
}
