package console

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/planning/approval"
	"ringside/actions/running/verdict"
	"ringside/backends/base/sanitize"
	"ringside/views/kit"
	"ringside/views/screen"
)

// Plan dialog dimensions.
const (
	planWidth  = 92 // maximum columns
	fewTargets = 12 // whose output is shown whole
	leastSteps = 6  // rows that a verdict leaves to the steps
	lastLines  = 3  // lines of a step's output to show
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
	return d.theme.Dialog(d.nameParts(title), note, lines, w, h, d.keys()...)
}

// fixedLine is a line in the fixed part.
type fixedLine struct {
	text   string
	cursor *tea.Cursor // relative to x; nil if there is none
	x      int
}

// verdictLines returns the verdict of a run that has ended, in at most the given number of rows.
func (d *planDialog) verdictLines(w, rows int) (lines []fixedLine) {
	for _, line := range verdict.Brief(&d.record) {
		for _, part := range kit.Wrap(d.nameParts(line), w) {
			lines = append(lines, fixedLine{text: part})
		}
	}

	if rows = max(1, rows); len(lines) > rows {
		lines = append(lines[:rows-1], fixedLine{text: d.theme.Dim.Paint(d.theme.Glyph.Ellipsis + " the full result is in Runs")})
	}
	return lines
}

// content returns the dialog's lines for w columns and about h rows.
func (d *planDialog) content(w, h int) (scrolled []string, fixed []fixedLine, note string) {
	t := d.theme
	switch d.phase {
	case building:
		doing, _ := d.doing.Load().(string)
		return []string{d.alive(cmp.Or(doing, "checking current state"))}, nil, ""
	case starting:
		return []string{d.alive("checking again, and locking targets")}, nil, ""
	case refused:
		return d.refusal(w), d.tipLines(), ""
	case review:
		if fixed = d.confirmLines(w); d.early() {
			fixed = make([]fixedLine, len(fixed)) // don't prompt for input that would be dropped
		}
		return d.planLines(w, h-len(fixed)), fixed, d.verdict()
	}
	if f := d.failure(); f != nil && !d.all {
		scrolled, fixed = d.failureLines(f, w, h)
		return scrolled, fixed, verdict.CountSteps(&d.record).Short()
	}

	count := verdict.CountSteps(&d.record)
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
		if d.record.Paused() != nil {
			head = style.Paint(t.Glyph.Paused + " paused")
		}
		if d.record.Error == "" { // an error already starts with the count
			head += t.Dim.Paint("  " + count.String())
		}
	}
	fixed = append(fixed, fixedLine{}, fixedLine{text: head})
	if left := d.record.Resting.Sub(d.now()); d.phase == running && left > 0 {
		fixed = append(fixed, fixedLine{text: t.Dim.Paint(t.Glyph.Paused + " the next wave starts in " + kit.Age(left))})
	}
	if d.phase == running && d.record.Comparing != "" {
		fixed = append(fixed, fixedLine{text: t.Dim.Paint(t.Glyph.Busy + " comparing " + d.record.Comparing + " with before")})
	}
	for _, alarm := range verdict.Alarms(&d.record) {
		for _, l := range kit.Wrap(alarm, w) {
			fixed = append(fixed, fixedLine{text: t.Bad.Paint(l)})
		}
	}
	if rival := d.record.WaitsFor(); rival != "" {
		for _, l := range kit.Wrap(t.Glyph.Paused+" waiting for "+rival, w) {
			fixed = append(fixed, fixedLine{text: t.Warn.Paint(l)})
		}
	}
	if d.record.Error != "" {
		for _, l := range kit.Wrap(d.record.Error, w) {
			fixed = append(fixed, fixedLine{text: t.Bad.Paint(l)})
		}
	}
	fixed = append(fixed, d.verdictLines(w, h-len(fixed)-leastSteps)...)
	if d.next != nil {
		for _, l := range kit.Wrap(d.next.Why, w) {
			fixed = append(fixed, fixedLine{text: t.Warn.Paint(l)})
		}
	}
	if d.asking() {
		fixed = append(fixed, fixedLine{text: t.Warn.Paint("Cancel? Running steps are stopped; no new steps start.")})
	}
	if d.record.PausedForLosses() {
		var report []string
		for _, line := range d.record.Paused() {
			report = append(report, kit.Wrap(line, w)...)
		}
		return slices.Concat(report, []string{""}, d.stepLines(w)), fixed, elapsed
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
	var waiting *approval.WaitingError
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
		return append([]string{t.Good.Paint(t.Glyph.Good + " nothing to do"), ""}, kit.Wrap(sanitize.Lines(d.err.Error()), w)...)
	}
	return append([]string{t.Bad.Paint(t.Glyph.Bad + " nothing was started"), ""}, kit.Wrap(sanitize.Line(d.err.Error()), w)...)
}

// confirmLines renders the confirmation prompt.
func (d *planDialog) confirmLines(w int) []fixedLine {
	t, f := d.theme, &d.form
	out := append([]fixedLine{{}}, d.tipLines()...)
	if d.changed != "" {
		out[0].text = t.Warn.Paint("This plan was made again, because " + d.changed + " changed.")
	}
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
	if d.offersOwnHold() {
		out = append(out, fixedLine{text: t.Key.Paint(ownHoldKey) + " go ahead and keep my hold"})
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
		if log := screen.EvidenceOf(&d.record); log.Msg != nil {
			keys = append(keys, "l", log.Does)
		}
		if d.failure() != nil {
			keys = append(keys, "ctrl+a", "steps")
		}
		return keys
	}
	return []string{"esc", "close"}
}

func (d *planDialog) reviewKeys() []string {
	var keys []string
	switch {
	case d.readOnly, d.plan.Refused() && !d.offers():
	case d.offers():
		keys = append(keys, "enter", "keep the others")
	case len(d.form.fields) > 1 && d.verb() == "run": // with a longer verb, 80 columns would not do
		keys = append(keys, "enter", d.verb(), "tab", "next")
	default:
		keys = append(keys, "enter", d.verb())
	}
	keys = append(keys, "esc", "cancel")
	if d.op.edit != nil {
		keys = append(keys, "ctrl+o", "arguments")
	}
	if d.op.command != "" {
		keys = append(keys, "ctrl+y", "copy")
	}
	return keys
}
