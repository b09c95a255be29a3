package home

import (
	"fmt"
	"strings"

	"ringside/backends/base/human"
	"ringside/views/screen"
	"ringside/views/screen/plain"
	"ringside/views/screen/summary"
)

// line summarises a plain system for its room's pane: it either reports that all is OK or
// names the unhealthy items. The row links to the worst item. ok is false if the system has
// no items.
func line(y *screen.System, s *screen.Snapshot) (r summary.Row, c summary.Census, ok bool) {
	if y.Line != nil {
		return y.Line(s)
	}
	all := y.Items(s)
	if len(all) == 0 {
		return r, c, false
	}
	worst, ill := all[0], []string(nil)
	c = summary.Census{Source: strings.TrimSuffix(y.Name, "s"), All: len(all)}
	c.Counted = human.Count(c.All, c.Source)
	for _, t := range all {
		c.Add(t.Entry, s.Now)
		if plain.Rank(t.Sign) > plain.Rank(worst.Sign) {
			worst = t
		}
		if t.Sign != summary.Good {
			ill = append(ill, t.Target.String())
		}
	}
	says := "all OK"
	if len(ill) > 0 {
		says = fmt.Sprintf("%d of %d: %s", len(ill), len(all), strings.Join(ill, ", "))
	}
	return summary.Row{Key: y.Name, Target: worst.Target, Sign: worst.Sign, Cells: []string{y.Name}, Line: y.Name + "  " + says, Why: worst.Says}, c, true
}
