package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/planning/summary"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/views/kit"
)

// planRow is one row of a plan: a step or a guard's finding.
type planRow struct {
	Type    string `json:"type"` // finding, step or check
	Kind    string `json:"kind"` // action ID
	Key     string `json:"key"`  // what the step does or the guard found, whatever Text says
	Stage   int    `json:"stage"`
	Level   string `json:"level"` // for findings: note, warn or block
	Target  string `json:"target"`
	Engine  string `json:"engine"`
	Text    string `json:"text"`
	Final   string `json:"final"`   // why the step cannot be undone, or "" if it can
	Confirm string `json:"confirm"` // confirmation the console would require: enter, yes or a word to type

	Answer string   `json:"answer"`      // of a guard: finding, not checked or checked
	Age    *float64 `json:"age_seconds"` // of a check's evidence

	Advice adviceList `json:"advice"`

	Accepted bool `json:"accepted"` // a warning that was accepted earlier in the run

	Summary string `json:"summary"` // of the whole plan, newline-separated

	earlier actions.Status // of a step that a resumed run is past
}

var planColumns = []Column[planRow]{
	{Title: "", Cell: func(r planRow) Cell {
		switch {
		case r.Type == "check":
			return Cell{"ok", GoodStyle}
		case r.Answer == notChecked:
			return Cell{r.Level + " ?", map[string]kit.Style{"block": BadStyle, "warn": WarnStyle, "note": DimStyle}[r.Level]}
		}
		if r.earlier != "" {
			return Cell{"past", DimStyle}
		}
		switch r.Level {
		case "block":
			return Cell{"block", BadStyle}
		case "warn":
			return Cell{"warn", WarnStyle}
		case "note":
			return Cell{"note", DimStyle}
		}
		return Cell{"step", BoldStyle}
	}},
	{Title: "TARGET", Cell: TextCell(func(r planRow) string { return r.Target })},
	{Title: "WHAT", Flex: true, Wrap: true, Cell: TextCell(func(r planRow) string {
		if r.Final != "" {
			return r.Text + " (cannot be undone: " + r.Final + ")"
		}
		return r.says()
	})},
}

// notChecked is the answer of a guard that could not see.
const notChecked = "not checked"

// says returns the text of a row for people.
func (r planRow) says() string {
	switch {
	case r.Type == "finding":
		return actions.Finding{Text: r.Text, Unchecked: r.Answer == notChecked, Accepted: r.Accepted}.Says()
	case r.Age != nil && *r.Age >= 1:
		return fmt.Sprintf("%s (read %s ago)", r.Text, kit.Age(time.Duration(*r.Age*float64(time.Second))))
	}
	return r.Text
}

// planRows lists a job's findings, steps and checks. For a rollback it lists the steps to undo, in
// reverse order.
func planRows(j Job) []planRow {
	var out []planRow
	p := j.Plan
	for _, f := range p.Findings {
		engine, _, _ := strings.Cut(f.Subject, "/")
		if len(p.Targets) > 0 && p.Targets[0].Kind == fleet.KindHost {
			engine = ""
		}
		out = append(out, planRow{Type: "finding", Kind: p.Kind, Key: f.ID(), Level: f.Level.String(), Target: f.Subject, Engine: engine, Text: f.Text, Advice: advice.List(f.Advice), Confirm: asks(p.Confirm),
			Accepted: f.Accepted, Answer: map[bool]string{false: "finding", true: notChecked}[f.Unchecked]})
	}
	run := actions.RunRecord{Steps: j.Was, Back: j.Undo}
	if !j.Undo {
		run.Steps = make([]actions.StepRecord, len(p.Steps))
	}
	for _, i := range run.Order() {
		s := p.Steps[i]
		r := planRow{Type: "step", Kind: p.Kind, Key: cmp.Or(s.Key, p.Kind), Stage: s.Stage, Target: s.Target.String(), Engine: s.Target.Engine(), Text: s.Name, Confirm: asks(p.Confirm)}
		if j.Undo {
			r.Text = "undo: " + s.Name
		} else if p.PhaseOf(i) != actions.Ahead {
			r.earlier = p.Recorded[i].Status
		}
		if s.Undo == nil {
			r.Final = s.Final
		}
		out = append(out, r)
	}
	for _, c := range p.Checks {
		age := max(0, time.Since(c.At)).Round(time.Millisecond).Seconds()
		out = append(out, planRow{Type: "check", Kind: p.Kind, Key: c.ID, Text: c.Text, Confirm: asks(p.Confirm), Answer: "checked", Age: &age})
	}

	said := strings.Join(summary.Of(p), "\n")
	for i := range out {
		out[i].Summary = said
	}
	return out
}

// showBlocked prints the reason as a finding if a dry run was blocked before it had a plan,
// so that a script always has JSON or YAML to read. It returns err.
func (w *Output) showBlocked(action string, err error) error {
	if err == nil || CodeOf(err) != ExitBlocked || !w.flags.DryRun || w.flags.Output == "table" || w.encoded {
		return err
	}
	row := planRow{Type: "finding", Kind: action, Level: actions.Block.String(), Answer: "finding", Text: sanitize.Line(err.Error()), Advice: advice.Of(err)}
	return cmp.Or(WithCode(Emit(w, []planRow{row}, nil)), err)
}

// foldWaves collapses each wave into one row if the plan has many steps.
func foldWaves(p *actions.Plan, rows []planRow) []planRow {
	if !p.Waves || len(p.Steps) <= actions.ManyTargets {
		return rows
	}
	var out []planRow
	names := map[string][]string{}
	kindOf := func(r planRow) string { return fmt.Sprint(r.Type, r.Stage, r.Key, r.earlier) }
	previous := map[string]string{} // by target: the kind of its last step
	waves := p.Steps[len(p.Steps)-1].Stage + 1
	for _, r := range rows {
		if r.Type != "step" || p.TakesTurns() && r.Key == p.Steps[0].Key {
			out = append(out, r)
			continue
		}
		same := kindOf(r)
		if names[same] == nil {
			r.Text = strings.Join(strings.Fields(strings.Replace(r.Text, r.Target, map[bool]string{true: "each"}[p.TakesTurns()], 1)), " ")
			if waves > 1 {
				r.Text += fmt.Sprintf(" (wave %d of %d)", r.Stage+1, waves)
			}

			// A step that the wave's first target lacks goes after this target's previous one.
			at := len(out)
			if i := slices.IndexFunc(out, func(x planRow) bool { return x.Stage == r.Stage && kindOf(x) == previous[r.Target] }); i >= 0 {
				at = i + 1
			}
			out = slices.Insert(out, at, r)
		}
		names[same], previous[r.Target] = append(names[same], r.Target), same
	}

	for i, r := range out {
		if list := names[kindOf(r)]; list != nil {
			out[i].Target = fleet.Fold(list)
		}
	}
	return out
}

func asks(c actions.Confirm) string {
	switch c.Kind {
	case actions.TypeOut:
		return c.Word
	case actions.Yes:
		return "yes"
	}
	return "enter"
}

// tableRows returns every step, finding and check, for people.
func tableRows(j Job) []planRow {
	rows := foldWaves(j.Plan, planRows(j))
	for i, r := range rows {
		const longestTarget = 60 // a longer list would widen every row
		if r.Type == "finding" && len(r.Target) > longestTarget && strings.Contains(r.Target, ",") {
			rows[i].Target = ""
			rows[i].Text = r.Target + ": " + r.Text
		}
	}
	return rows
}

// printDryRun prints a plan as a command's result. A table gets its summary on stderr.
func (w *Output) printDryRun(j Job) error {
	switch {
	case w.flags.Output != "table":
		return Emit(w, planRows(j), nil)
	case w.IsBrief():
		w.PrintBriefPlan(w.Out, j)
		return nil
	}
	w.printSummary(j.Plan)
	return Emit(w, tableRows(j), FoldTargets(w, planColumns))
}

func (w *Output) printSummary(p *actions.Plan) {
	if w.flags.Output == "table" {
		w.tell(strings.Join(summary.Of(p), "\n"))
	}
}

// printPlan prints a plan to stderr; stdout is reserved for the result.
func (w *Output) printPlan(j Job) {
	if w.IsBrief() {
		w.PrintBriefPlan(w.Err, j)
		w.tell("")
		return
	}

	w.tell(j.title())
	w.printSummary(j.Plan)
	g := w.Glyphs()
	for _, r := range tableRows(j) {
		sign := map[string]string{"block": g.Bad, "warn": g.Warn, "note": g.Bullet}[r.Level]
		if sign == "" {
			sign = g.More
		}
		what := r.Text
		switch {
		case r.Type == "check":
			sign, what = g.Done, r.says()
		case r.Type == "finding":
			what = r.Level + ": " + strings.TrimPrefix(r.Target+": ", ": ") + r.says()
		case !strings.Contains(r.Text, r.Target): // a collapsed wave
			what = r.Target + ": " + r.Text
		}
		if r.earlier != "" {
			what += " (earlier: " + string(r.earlier) + ")"
		} else if r.Final != "" {
			what += " (cannot be undone: " + r.Final + ")"
		}
		w.tell("  " + sign + " " + what)
	}
}

// printBlocked says why a plan does not start.
func (w *Output) printBlocked(j Job, least actions.Level) {
	if w.IsBrief() {
		w.printPlan(j)
	} else {
		w.printFindings(j.Plan, least)
	}
}

// printFindings prints the findings at or above the given level.
func (w *Output) printFindings(p *actions.Plan, least actions.Level) {
	for _, f := range p.Findings {
		if f.Level >= least || (f.Leads && least == actions.Warn) {
			w.Complain("%s: %s", f.Level, f.Line())
		}
	}
}
