package cli

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
	"ringside/views/kit"
)

// IsBrief reports whether a person reads the output, and wants only what matters. Pipes and files get everything.
func (w *Output) IsBrief() bool {
	return w.flags.Output == "table" && !w.flags.Verbose && w.IsTerminal(w.Out) && w.IsTerminal(w.Err)
}

// shortenPlan folds a plan's rows for people. If the output is brief, the checks that passed become one row.
func (w *Output) shortenPlan(p *actions.Plan, rows []planRow) []planRow {
	rows = foldWaves(p, rows)
	for i, r := range rows {
		const longestTarget = 60 // a longer list would widen every row
		if r.Type == "finding" && len(r.Target) > longestTarget && strings.Contains(r.Target, ",") {
			rows[i].Target = ""
			rows[i].Text = r.Target + ": " + r.Text
		}
	}
	if !w.IsBrief() {
		return rows
	}

	if isOneService := len(p.Targets) == 1 && p.Targets[0].Kind == fleet.KindService; isOneService && !p.Waves && w.Width() < roomForTargets {
		for i, r := range rows {
			if r.Type == "step" { // its text names what it acts on
				rows[i].Target = ""
			}
		}
	}
	if len(p.Checks) < 2 {
		return rows
	}

	oldest := 0.0
	rows = slices.DeleteFunc(rows, func(r planRow) bool {
		if r.Type == "check" {
			oldest = max(oldest, *r.Age)
		}
		return r.Type == "check"
	})
	return append(rows, planRow{Type: "check", Text: fmt.Sprintf("%d checks passed", len(p.Checks)), Age: &oldest})
}

// isPlainSuccess reports whether a table of results would only repeat the verdict.
func isPlainSuccess(rec actions.RunRecord, rows []resultRow) bool {
	wentWell := rec.Status == actions.Succeeded || rec.Back && rec.Status == actions.RolledBack
	return wentWell && !slices.ContainsFunc(rows, func(r resultRow) bool { return r.Error != "" && !r.neededNoStep() })
}

// neededNoStep reports whether the plan left a target out with only a note, as for one that is already stopped.
func (r resultRow) neededNoStep() bool {
	return r.Status == string(actions.Skipped) && r.Error != "" && r.why == ""
}

// describeSkipped returns a line for each target that needed no step.
func describeSkipped(rows []resultRow) (lines []string) {
	for _, r := range foldResults(rows) {
		if r.neededNoStep() {
			lines = append(lines, sanitize.Line("Skipped "+r.Target+": "+r.Error+"."))
		}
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
