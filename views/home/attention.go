package home

import (
	"strings"

	"ringside/backends/impact"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/glance"
)

// attentionPane is what needs a human, of all systems.
var attentionPane = screen.Glance{
	Pane: glance.Pane{Name: "Attention", Why: true, Good: 3,
		Columns: []kit.Column{{Min: 1, Want: 1}, {Min: 14, Want: 26}, {Min: 20, Want: 30, Flex: true}, {Min: 4, Want: 4, Right: true}}},
	Read: func(s screen.Snapshot) glance.Content {
		c := glance.Content{Rows: attention(s)}
		if n := len(c.Rows); n > 0 {
			c.Notes = glance.Says(glance.Count(n, "problem"))
		}
		return c
	},
}

// attention lists the problems: subject, what is wrong, since when.
func attention(s screen.Snapshot) []glance.Row {
	causes := impact.Causes(s.Problems)
	out := make([]glance.Row, len(causes))
	for i, p := range causes {
		r := glance.Row{Key: p.ID, Problem: p.ID, Dim: p.Acked != "", Target: p.Subject, Sign: glance.Warn,
			Cells: []string{p.Subject.String(), p.Line(), screen.Since(p.Since, s.Now)},
			Why:   strings.Join(strings.Fields(p.Why), " ")}
		if p.Severity == impact.Critical {
			r.Sign = glance.Bad
		}
		if p.Do != "" {
			r.Why += "; " + p.Do
		}
		if p.Acked != "" {
			r.Why = p.Acked + "; " + r.Why
		}
		out[i] = r
	}
	return out
}
