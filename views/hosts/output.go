package hosts

import (
	"fmt"
	"strings"

	"ringside/actions/hosts"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/views/kit"
)

// Outputs renders a command's results. Hosts with the same output share an entry. Long
// output that nearly matches the most common output is shown as a diff.
func Outputs(t *kit.Theme, outcomes []hosts.Outcome) (lines []string) {
	groups := hosts.Fold(outcomes)
	for i, g := range groups {
		glyph, style := t.Glyph.Bad, t.Bad
		switch g.State {
		case hosts.Succeeded:
			glyph, style = t.Glyph.Done, t.Text
		case hosts.Waiting:
			glyph, style = t.Glyph.Busy, t.Dim
		case hosts.Unknown:
			glyph, style = t.Glyph.Unknown, t.Warn
		}
		if g.FoundNothing() {
			glyph, style = t.Glyph.Unlit, t.Dim
		}
		head := style.And(t.Strong).Paint(glyph+" "+human.Count(len(g.Hosts), "host")) + "  " + fleet.Fold(g.Hosts)
		if g.Error != "" {
			head += "  " + style.Paint(g.Error)
		}
		var body []string
		if g.Output != "" {
			body = strings.Split(g.Output, "\n")
		}
		if i > 0 {
			if diff := difference(strings.Split(groups[0].Output, "\n"), body); len(diff) > 0 && len(diff) < len(body) {
				head, body = head+t.Dim.Paint("  differs from the first group:"), diff
			}
		}
		lines = append(lines, head)
		for _, line := range body {
			lines = append(lines, "    "+line)
		}
	}
	return lines
}

// difference lists the lines that appear only in a, then those that appear only in b.
func difference(a, b []string) (out []string) {
	only := func(prefix string, in, notIn []string) {
		count := map[string]int{}
		for _, line := range notIn {
			count[line]++
		}
		for _, line := range in {
			if count[line]--; count[line] < 0 {
				out = append(out, prefix+line)
			}
		}
	}
	only("- ", a, b)
	only("+ ", b, a)
	return out
}

// Tally summarises a command's progress: "98 of 100 done, 2 failed".
func Tally(outcomes []hosts.Outcome) string {
	done, failed := 0, 0
	for _, o := range outcomes {
		if o.State != hosts.Waiting {
			if done++; o.State != hosts.Succeeded && !o.FoundNothing() {
				failed++
			}
		}
	}
	return strings.TrimSuffix(fmt.Sprintf("%d of %d done, %d failed", done, len(outcomes), failed), ", 0 failed")
}
