package cli

import (
	"strings"
	"time"

	"ringside/actions/monitoring/causes"
	"ringside/actions/problem"
	"ringside/backends/fleet/advice"
	"ringside/views/screen"
)

// problemRow is one problem in status output.
type problemRow struct {
	Kind     string     `json:"kind"` // problem
	ID       string     `json:"id"`
	Severity string     `json:"severity"`
	System   string     `json:"system"`
	Subject  string     `json:"subject"`
	Text     string     `json:"text"`
	Why      string     `json:"why"`
	Do       string     `json:"do"`
	Since    *time.Time `json:"since"`
	Cause    string     `json:"cause"`        // subject of the problem that causes this one; "" if none
	Acked    string     `json:"acknowledged"` // by whom and why; "" if not acknowledged
	Before   string     `json:"before"`       // what changed just before it
	Planned  string     `json:"planned"`      // the live run that explains it
	Members  []string   `json:"members"`      // the subjects that it groups

	Advice adviceList `json:"advice"`
}

// ProblemSection includes every problem in structured output. Its table shows only root
// causes, like the Attention pane.
func (w *Output) ProblemSection(problems []problem.Problem) Section {
	s := Section{Print: func() error { return Emit(w, causes.ListRoots(problems), w.ProblemColumns()) }}
	subjects := map[string]string{}
	for _, p := range problems {
		subjects[string(p.ID)] = p.Subject.String()
	}
	for _, p := range problems {
		r := problemRow{Cause: subjects[string(p.Cause)], Kind: "problem", ID: string(p.ID), Severity: p.Severity.String(), System: p.System, Subject: p.Subject.String(), Text: p.Text, Why: p.Why, Do: p.Do, Acked: p.Acked, Advice: advice.List(p.Advice)}
		r.Before, r.Planned = p.Before, p.Planned
		for _, single := range p.Singles() {
			r.Members = append(r.Members, single.Subject.String())
		}
		if !p.Since.IsZero() {
			r.Since = &p.Since
		}
		s.Rows = append(s.Rows, r)
	}
	return s
}

func (w *Output) ProblemColumns() []Column[problem.Problem] {
	now, g := time.Now(), w.Glyphs()
	return []Column[problem.Problem]{
		{Title: "PROBLEM", Cell: func(p problem.Problem) Cell {
			if p.Planned != "" {
				return Cell{g.Busy + " planned", DimStyle}
			}
			if p.Severity == problem.Critical {
				return Cell{g.Bad + " critical", BadStyle}
			}
			return Cell{g.Warn + " warning", WarnStyle}
		}},
		{Title: "SUBJECT", Cell: TextCell(func(p problem.Problem) string { return p.Subject.String() })},
		{Title: "WHAT", Flex: true, Wrap: true, Cell: TextCell(func(p problem.Problem) string { return strings.TrimSuffix(p.Line()+"; "+p.Before, "; ") })},
		{Title: "SINCE", Right: true, Cell: func(p problem.Problem) Cell { return Cell{screen.Since(p.Since, now), DimStyle} }},
	}
}
