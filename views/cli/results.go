package cli

import (
	"cmp"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/running/verdict"
	"ringside/backends/fleet"
	"ringside/views/kit"
)

// resultRow is the outcome for one target.
type resultRow struct {
	Target string `json:"target"`
	Engine string `json:"engine"`
	Name   string `json:"name"`
	Kind   string `json:"kind"`
	Status string `json:"status"` // the worst status among its steps, or "left out"
	Error  string `json:"error"`
	Run    string `json:"run"`

	Verdict string `json:"verdict"` // of the whole run, newline-separated
	Paused  string `json:"paused"`  // what had changed, if the run paused; likewise

	Advice adviceList `json:"advice"` // what Error recommends

	why string // Error without the names of steps
}

// leftOut is the status of a target that the plan excluded.
const leftOut = "left out"

var resultColumns = []Column[resultRow]{
	{Title: "TARGET", Cell: TextCell(func(r resultRow) string { return r.Target })},
	{Title: "STATUS", Cell: func(r resultRow) Cell { return Cell{r.Status, resultStyle(r.Status)} }},
	{Title: "RUN", Cell: TextCell(func(r resultRow) string { return r.Run })},
	{Title: "ERROR", Flex: true, Wrap: true, Cell: TextCell(func(r resultRow) string { return r.Error })},
}

// resultRows returns one row per target with the worst status of its steps, followed by the
// requested targets that have no step.
func resultRows(j Job, rec actions.RunRecord) []resultRow {
	var out []resultRow
	at := map[string]int{}
	for _, i := range rec.Order() {
		s := rec.Steps[i].Shown()
		key := s.Target.Key()
		i, known := at[key]
		if !known {
			i = len(out)
			at[key] = i
			out = append(out, resultRow{Target: s.Target.String(), Engine: s.Target.Engine(), Name: s.Target.Name, Kind: s.Target.Kind, Status: string(s.Status), Run: rec.ID})
		}
		if s.Status == actions.NotStarted && out[i].Status == string(actions.RolledBack) && s.Target.Kind == fleet.KindContainer {
			continue // it was restored, and "not started" would read as if it were down
		}
		if rank(s.Status) > rank(actions.Status(out[i].Status)) {
			out[i].Status = string(s.Status)
		}
		if s.Error != "" && !strings.HasSuffix(out[i].Error, s.Error) {
			out[i].Error = strings.TrimPrefix(out[i].Error+"; "+s.Error, "; ")
			out[i].why = strings.TrimPrefix(out[i].why+"; "+s.Why(), "; ")
			out[i].Advice = append(out[i].Advice, s.Advice...)
		} else if s.Status == actions.StepPaused {
			out[i].Advice = append(out[i].Advice, s.Advice...)
		}
	}
	for i, r := range out {
		if r.Kind == fleet.KindSync && r.Error != "" && rec.Status == actions.Succeeded { // some of its entries
			out[i].Status = leftOut
		}
	}
	for _, f := range rec.Findings {
		meant := subjects(f.Subject)
		for _, t := range j.Asked {
			if !meant[t.String()] || planned(j.Plan, t) {
				continue
			}
			status := leftOut
			if f.Level == actions.Note {
				status = string(actions.Skipped)
			}
			out = append(out, resultRow{Target: t.String(), Engine: t.Engine(), Name: t.Name, Kind: t.Kind, Status: status, Error: f.Text, Run: rec.ID})
		}
	}

	verdict, paused := strings.Join(verdict.Lines(&rec), "\n"), strings.Join(rec.Paused(), "\n")
	for i := range out {
		out[i].Verdict, out[i].Paused = verdict, paused
	}
	return out
}

// subjects expands a finding's subject, which may be a folded range, into target names.
func subjects(subject string) map[string]bool {
	out := map[string]bool{subject: true}
	names, err := fleet.Expand(subject)
	if err == nil {
		for _, n := range names {
			out[n] = true
		}
	}
	return out
}

// SkippedRows returns rows for targets that needed no change.
func SkippedRows(targets []fleet.Target) []resultRow {
	var out []resultRow
	for _, t := range targets {
		out = append(out, resultRow{Target: t.String(), Engine: t.Engine(), Name: t.Name, Kind: t.Kind, Status: string(actions.Skipped)})
	}
	return out
}

// planned reports whether a plan has steps for a target. The targets of a pull are images,
// each of which represents the containers that use it.
func planned(p *actions.Plan, t fleet.Target) bool {
	isUpdate := p.Kind == "container.recreate" // its images are only those that it removes
	for _, x := range p.Targets {
		if x.Key() == t.Key() || (x.Kind != t.Kind && !isUpdate) {
			return true
		}
	}
	return false
}

// rank orders statuses by severity.
func rank(s actions.Status) int {
	order := []actions.Status{actions.Skipped, actions.Succeeded, actions.RolledBack, actions.Sent, actions.Pending, actions.Running, actions.NotStarted, actions.Cancelled, actions.Failed}
	for i, x := range order {
		if x == s {
			return i
		}
	}
	return len(order)
}

// PrintResults prints the outcome for each target. An excluded target counts as a failure.
func (w *Output) PrintResults(rows []resultRow) error {
	if len(rows) == 0 && w.flags.Output == "table" {
		return nil
	}
	shown := rows
	if w.flags.Output == "table" {
		shown = foldResults(rows)
	}
	if err := Emit(w, shown, resultColumns); err != nil {
		return err
	}
	for _, r := range rows {
		if r.Status == leftOut {
			return ExitQuietly(ExitFailed)
		}
	}
	return nil
}

// foldResults merges hosts with the same outcome into one row. It strips the step name from
// errors, because that name differs for each host.
func foldResults(rows []resultRow) []resultRow {
	type outcome struct{ status, why, run string }
	var out []resultRow
	at := map[outcome]int{}
	names := map[int][]string{}
	for _, r := range rows {
		isNamesake := func(o resultRow) bool { return o.Kind == fleet.KindService && o.Target == r.Target }
		if r.Kind == fleet.KindBuild && r.Status == string(actions.Succeeded) && slices.ContainsFunc(rows, isNamesake) {
			continue // its service's row would look the same
		}
		if r.Kind != fleet.KindHost {
			out = append(out, r)
			continue
		}
		key := outcome{r.Status, cmp.Or(r.why, r.Error), r.Run}
		i, known := at[key]
		if !known {
			i = len(out)
			at[key] = i
			out = append(out, resultRow{Kind: r.Kind, Status: r.Status, Error: key.why, Run: r.Run})
		}
		names[i] = append(names[i], r.Name)
	}
	for i, list := range names {
		out[i].Target = fleet.Fold(list)
	}
	return out
}

func resultStyle(status string) kit.Style {
	switch actions.Status(status) {
	case actions.Succeeded, actions.RolledBack:
		return GoodStyle
	case actions.Failed, leftOut:
		return BadStyle
	case actions.Cancelled, actions.Interrupted, actions.StepPaused, actions.Sent, actions.NotStarted:
		return WarnStyle
	}
	return DimStyle
}
