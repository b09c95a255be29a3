package runs

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/planning/unreverted"
	"ringside/actions/running/verdict"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/report"
)

// A failure of this size fits any terminal.
const ruleWidth, failureRows = 60, 14

// Describe renders all details of a run as lines, using the theme's styles and glyphs. Above the details,
// f names the containers of its services; it may be nil. Among the holds, it looks for those that the run has left.
func Describe(t *kit.Theme, f *fleet.Fleet, r actions.RunRecord, holds []actions.Hold, now time.Time, how Ways) []string {
	x := row(r, now)
	text, style := status(t, actions.Status(word(x)))
	out := []string{t.Strong.Paint(f.NameParts(r.Title))}
	failure := verdict.FailureOf(&r)
	if failure != nil {
		rows := 0
		if isOnScreen := how == keys; isOnScreen && verdict.HasLog(&r) {
			rows = failureRows
		}
		out = append(out, report.Page{Theme: t, Width: ruleWidth, Unbroken: true, Fleet: f}.Failure(failure, rows)...)
		if verdict.HasLog(&r) {
			out = append(out, t.Dim.Paint(how.log+" shows the whole log."))
		}
		out = append(out, "")
		r.Error = ""
	} else if answer := answerFor(t, &r, how); answer != nil {
		for _, line := range answer {
			out = append(out, f.NameParts(line))
		}
		out = append(out, "")
	}

	say := func(name, value string) {
		if value != "" {
			out = append(out, t.Dim.Paint(fmt.Sprintf("%-9s", name))+value)
		}
	}
	status := style.Paint(text)
	if r.Error == "" && r.Request == nil && len(r.Steps) > 0 { // the error message already starts with the count
		status += t.Dim.Paint("  " + verdict.CountSteps(&r).String())
	}
	say("status", status)
	say("error", t.Bad.Paint(r.Error))
	say("run", r.ID+t.Dim.Paint("  "+r.Kind))
	say("by", fmt.Sprintf("%s on %s (%s, pid %d)", r.Actor.User, r.Actor.Host, r.Actor.Console, r.Actor.PID))
	say("from", r.Actor.From)
	for _, a := range r.Earlier {
		say("before", fmt.Sprintf("%s on %s (%s, pid %d)", a.User, a.Host, a.Console, a.PID))
	}
	when := r.Created.In(now.Location()).Format("2006-01-02 15:04:05") + t.Dim.Paint("  "+screen.Since(r.Created, now)+" ago")
	if d := length(x.Duration); d != "" {
		when += t.Dim.Paint(", took " + d)
	}
	say("when", when)
	say("reason", r.Reason)
	say("override", t.Warn.Paint(r.Override))
	if q := r.Request; q != nil {
		say("role", q.Requester)
		say("answer", strings.Trim(q.Approver+": "+q.Note, ": "))
		if q.Open() {
			say("expires", q.Expires.In(now.Location()).Format(time.DateTime))
		}
	}
	if said := r.Consent.Summary; said != nil {
		out = append(append(out, "", t.Strong.Paint("Plan")), sanitize.All(slices.Clone(said))...)
	}
	if verdict := verdict.Lines(&r); verdict != nil && failure != nil {
		out = append(append(out, "", t.Strong.Paint("Verdict")), verdict...)
	}
	if changes := r.Paused(); changes != nil && failure == nil {
		out = append(append(out, "", t.Strong.Paint("Changes since the plan")), changes...)
	}
	out = append(out, describeWaysOn(t, r, holds, how)...)
	if len(r.Findings) > 0 {
		out = append(out, "", t.Strong.Paint("Findings"))
		for _, found := range r.Findings {
			out = append(out, finding(t, found))
		}
	}
	out = append(out, "", t.Strong.Paint("Steps"))
	for i, s := range Steps(r, now) {
		if isShownAbove := failure != nil && r.Status == actions.Failed && !r.Back; isShownAbove && r.Steps[i].Status == actions.Failed {
			s.Error = ""
		}
		out = append(out, step(t, s, r.Steps[i].Shown())...)
	}
	return append(out, failureLogs(t, r)...)
}

// describeWaysOn says what can be done with a run that has stopped early. It returns nil for any other.
func describeWaysOn(t *kit.Theme, r actions.RunRecord, holds []actions.Hold, how Ways) []string {
	warn := func(text string) string { return t.Warn.Paint(t.Glyph.Warn + " " + text) }
	hasLeftSomething := r.Status == actions.Failed && (unreverted.IsPaused(r) || actions.LeftBy(&r) != nil)
	switch {
	case r.HasOtherVersion() && (r.Unfinished() || hasLeftSomething):
		lines := sanitize.All(unreverted.ExplainOtherVersion(r, holds))
		for i, line := range lines[1:] {
			lines[1+i] = "  " + line
		}
		return append([]string{"", warn(lines[0])}, lines[1:]...)
	case r.Paused() != nil && (r.Back || r.CanUndo()):
		return []string{warn("It has paused. " + how.resume + " resumes it, " + how.rollback + " rolls it back.")}
	case r.Paused() != nil:
		return []string{warn("It has paused. " + how.resume + " resumes it.")}
	case !r.Unfinished():
		return nil
	case r.Back:
		return []string{"", warn("The process that was rolling it back is gone. " + how.rollback + " continues the rollback, " + how.resume + " reruns its steps.")}
	case r.IsIrreversible():
		return []string{"", warn("The process that ran it is gone. " + how.resume + " resumes it.")}
	}
	return []string{"", warn("The process that ran it is gone. " + how.resume + " resumes it, " + how.rollback + " rolls it back.")}
}

// answerFor returns the first lines for a run that has not failed: its verdict, or what it is waiting for.
func answerFor(t *kit.Theme, r *actions.RunRecord, how Ways) (lines []string) {
	if q := r.Request; q != nil && q.Open() {
		return []string{t.Warn.Paint(t.Glyph.Warn + " " + nextStep(*q, how))}
	}
	if !r.Alive || r.Status.Final() {
		return verdict.Lines(r)
	}

	for _, alarm := range verdict.Alarms(r) {
		lines = append(lines, t.Bad.Paint(alarm))
	}
	if i := slices.IndexFunc(r.Steps, func(s actions.StepRecord) bool { return s.Status == actions.Running }); i >= 0 {
		lines = append(lines, t.Busy.Paint(t.Glyph.Busy)+" Now: "+r.Steps[i].Name)
	}
	return lines
}

// preview is the top of a run's page.
func preview(s *Screen, it *item, w, h int) lists.Preview {
	r, _ := s.run(it.ID)
	p := lists.Preview{Title: s.snap.Fleet.NameParts(r.Title)}
	if failure := verdict.FailureOf(&r); failure != nil {
		p.Lines = report.Page{Theme: s.look.Theme, Width: w, Fleet: s.snap.Fleet}.Failure(failure, h)
		p.Lines = append(p.Lines, "")
		for i, row := range Steps(r, s.snap.Now) {
			p.Lines = append(p.Lines, step(s.look.Theme, row, r.Steps[i].Shown())[0])
		}
		return p
	}

	pane := kit.NewTextPane()
	pane.Restyle(s.look.Theme)
	pane.SetWrap(true)
	pane.Resize(w, h)
	pane.SetLines(Describe(s.look.Theme, s.snap.Fleet, r, s.snap.Holds, s.snap.Now, keys)[1:])
	p.Lines = strings.Split(pane.View(), "\n")
	return p
}

// Ways names the keys or the commands that act on a run.
type Ways struct{ resume, rollback, approve, start, decline, log string }

var keys = Ways{"u", "b", "A", "A", "x", "l"}

// Commands returns the ways to act on a run from the command line.
func Commands(id string) Ways {
	line := func(verb string) string { return "`ringside runs " + verb + " " + id + "`" }
	return Ways{line("resume"), line("rollback"), line("approve"), line("start"), line("decline"), "`" + LogCommand(id).String() + "`"}
}

// LogCommand returns the command that prints a run's saved logs.
func LogCommand(id string) *advice.Advice { return advice.Command("runs show", id).WithFlag("logs") }

// failureLogs renders the saved output of the programs that failed in a run.
func failureLogs(t *kit.Theme, r actions.RunRecord) (out []string) {
	for _, s := range r.Steps {
		if source := s.Notes[actions.NoteLog]; len(source) > 0 && s.Log != nil {
			out = append(append(out, "", t.Strong.Paint("Log of "+sanitize.Line(source[0]))), s.Log...)
		}
	}
	return out
}

// nextStep says who has to do what with an open request.
func nextStep(q actions.Request, how Ways) string {
	switch {
	case q.State == actions.Waiting && q.Mine:
		return "It waits for a colleague's approval. " + how.decline + " withdraws it."
	case q.State == actions.Waiting:
		return "It waits for your approval. " + how.approve + " shows its plan to approve, " + how.decline + " declines it."
	case q.Mine:
		return "It is approved. " + how.start + " starts it, " + how.decline + " withdraws it."
	}
	return "It is approved, and waits for " + q.Requester + " to start it."
}

func finding(t *kit.Theme, f actions.Finding) string {
	glyph, style := t.Glyph.Bullet, t.Dim
	switch f.Level {
	case actions.Warn:
		glyph, style = t.Glyph.Warn, t.Warn
	case actions.Block:
		glyph, style = t.Glyph.Bad, t.Bad
	}
	line := style.Paint(glyph+" "+f.Level.String()) + " "
	if f.Subject != "" {
		line += f.Subject + ": "
	}
	return line + f.Says()
}

func step(t *kit.Theme, s Step, rec actions.StepRecord) []string {
	text, style := status(t, rec.Status)
	line := style.Paint(kit.Fit(text, max(14, kit.Width(text)+2), false, "")) + s.Name
	if d := length(s.Duration); d != "" {
		line += t.Dim.Paint("  " + d)
	}
	if rec.Undoing {
		line += t.Dim.Paint("  undoing")
	}
	if rec.Status == actions.Running {
		line += t.Busy.Paint(progress(t, rec))
	}
	out := []string{line}
	under := func(style kit.Style, text string) {
		for l := range strings.SplitSeq(text, "\n") {
			out = append(out, strings.Repeat(" ", 14)+style.Paint(l))
		}
	}
	if s.Error != "" {
		tone := t.Bad
		if rec.Status != actions.Failed {
			tone = t.Dim
		}
		under(tone, s.Error)
	}
	if s.Output != "" {
		under(t.Dim, s.Output)
	}
	if s.Final != "" {
		under(t.Dim, "cannot be undone: "+s.Final)
	}
	if s.Log != "" && rec.Notes[actions.NoteLog] == nil {
		title := "  Saved log"
		if rec.Target.Kind == fleet.KindBuild {
			title = "  Build log"
		}
		out = append(out, "", t.Strong.Paint(title))
		for l := range strings.SplitSeq(s.Log, "\n") {
			out = append(out, "  "+l)
		}
		out = append(out, "")
	}
	return out
}

func progress(t *kit.Theme, s actions.StepRecord) string {
	switch {
	case s.Total > 0:
		share := float64(s.Done) / float64(s.Total)
		return fmt.Sprintf("  %s %3.0f%%", t.Bar(share, 12), share*100)
	case s.Done > 0:
		return fmt.Sprintf("  %d %s", s.Done, s.Unit)
	}
	return ""
}
