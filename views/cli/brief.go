package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/hosts"
	"ringside/actions/running/verdict"
	"ringside/actions/services/oneoff"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen/report"
)

// IsBrief reports whether a person reads the output, and wants only what matters. Pipes and files get everything.
func (w *Output) IsBrief() bool {
	return w.flags.Output == "table" && !w.flags.Verbose && w.IsTerminal(w.Out) && w.IsTerminal(w.Err)
}

// Names returns the fleet that names its services' containers for a person, or nil where real names are wanted.
func (w *Output) Names() *fleet.Fleet {
	if !w.IsBrief() {
		return nil
	}
	return w.fleet
}

func (w *Output) page() report.Page {
	return report.Page{Theme: w.Theme(), Width: cmp.Or(w.Width(), 80), Unbroken: true, NamesLevels: true, Fleet: w.Names()}
}

// PrintBriefPlan prints a plan as a terminal shows it.
func (w *Output) PrintBriefPlan(stream io.Writer, j Job) {
	const rows = 21 // with the title and the question, a small terminal
	lines := w.page().Plan(j.Plan, rows, "--verbose")
	opening := strings.ToLower(strings.Join(lines[:min(2, len(lines))], "\n")) // the first line may be about users
	title := strings.Replace(j.title(), " run "+j.Run+":", ":", 1)             // the command has named the run
	if title = w.Names().NameParts(sanitize.Line(title)); !strings.Contains(opening, strings.ToLower(title)) {
		lines = slices.Insert(lines, 0, w.Theme().Dim.Paint(title))
	}
	w.SayTof(stream, "%s\n", strings.Join(report.Paragraphs(lines, j.Diff), "\n"))
}

// printUnasked says what a plan under --yes is about to do.
func (w *Output) printUnasked(p *actions.Plan) {
	if !w.IsBrief() || oneoff.Is(p.Kind) {
		w.printFindings(p, actions.Warn)
		return
	}
	w.SayTof(w.Err, "%s\n", strings.Join(w.page().Opening(p), "\n"))
}

// briefFailure returns what takes the place of the failed steps and of the table of results, or nil.
func (w *Output) briefFailure(rec actions.RunRecord) *verdict.Failure {
	if !w.sumsUpFailures(rec) || rec.MissedItsTurn() || rec.Dismissed() {
		return nil
	}
	return verdict.FailureOf(&rec)
}

// sumsUpFailures is false for a user's command and for a maintenance, which have reports of their own.
func (w *Output) sumsUpFailures(rec actions.RunRecord) bool {
	takesTurns := slices.Contains(rec.Locked(), actions.Turns)
	return w.IsBrief() && rec.Kind != hosts.RunID && !oneoff.Is(rec.Kind) && !takesTurns
}

// reportFailure prints the reason once, and then the ways on.
func (a *App) reportFailure(j Job, rec actions.RunRecord, f *verdict.Failure) error {
	for _, r := range foldResults(resultRows(j, rec)) {
		if r.Status == leftOut {
			f.Rest = append(f.Rest, sanitize.Line("Left out "+r.Target+": "+r.Error+"."))
		}
	}

	const rowsBelow = 6 // the ways on, and the shell's prompt
	rows := 0
	if verdict.HasLog(&rec) {
		rows = max(0, a.Height()-rowsBelow)
	}
	a.tell(strings.Join(a.page().FailureWithin(f, rows), "\n") + "\n")
	a.suggest(rec)

	if rec.Paused() != nil {
		return Exitf(ExitFailed, "run %s paused\n%s", rec.ID, describeWaysFromPause(rec))
	}

	ways := describeWaysOn(rec)
	if verdict.NeedsNewRelease(&rec) { // the next deploy replaces what this one has left
		ways = offerLog(rec)
		if verdict.ContinuingHelps(&rec) {
			ways += fmt.Sprintf("\nif the release was not at fault: %s", rec.Continuation())
		}
	}
	return Exitf(ExitFailed, "run %s failed%s", rec.ID, ways)
}

// isPlainSuccess reports whether a table of results would only repeat the verdict.
func isPlainSuccess(rec actions.RunRecord, rows []resultRow) bool {
	wentWell := rec.Status == actions.Succeeded || rec.Back && rec.Status == actions.RolledBack
	return wentWell && !slices.ContainsFunc(rows, func(r resultRow) bool { return r.Error != "" && !r.neededNoStep() })
}

// isCancelledRelease reports whether a deploy was cancelled, and no step has failed. Its verdict says what users have.
func isCancelledRelease(rec actions.RunRecord) bool {
	hasFailed := func(s actions.StepRecord) bool { return s.Status == actions.Failed }
	return rec.Status == actions.Cancelled && rec.Consent.Moves != nil && !slices.ContainsFunc(rec.Steps, hasFailed)
}

// neededNoStep reports whether the plan left a target out with only a note, as for one that is already stopped.
func (r resultRow) neededNoStep() bool {
	return r.Status == string(actions.Skipped) && r.Error != "" && r.why == ""
}

// describeSkipped returns a line for each reason why targets needed no step.
func describeSkipped(rows []resultRow) (lines []string) {
	var reasons []string
	targets := map[string][]string{}
	for _, r := range rows {
		if !r.neededNoStep() {
			continue
		}
		if targets[r.Error] == nil {
			reasons = append(reasons, r.Error)
		}
		targets[r.Error] = append(targets[r.Error], r.Target)
	}

	const room = 60
	for _, why := range reasons {
		names := fleet.Fold(targets[why])
		if len(names) > room {
			names = human.Few(targets[why], 2)
		}
		lines = append(lines, sanitize.Line("Skipped "+names+": "+strings.TrimSuffix(why, "; skipped")+"."))
	}
	return lines
}

// progressLine is the last line of a terminal, which each piece of news replaces.
type progressLine struct {
	out   *Output
	shown bool
}

func (l *progressLine) show(text string) {
	if width := l.out.Width(); width > 1 && l.out.getenv("TERM") != "dumb" {
		// Secrets are masked before the cut, which could leave the start of one.
		l.write(kit.Cut(secrets.Mask(text), width-1, l.out.Glyphs().Ellipsis))
	}
}

func (l *progressLine) erase() {
	if l.shown {
		l.write("")
	}
}

func (l *progressLine) write(text string) {
	l.shown = text != ""
	fmt.Fprint(l.out.Err, "\r\x1b[K", text)
	_ = Flush(l.out.Err) // the run goes on without a terminal
}
