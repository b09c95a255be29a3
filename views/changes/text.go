package changes

import (
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
	"ringside/views/kit"
)

func sign(t *kit.Theme, state change.State, warns bool) (string, kit.Style) {
	switch state {
	case change.Ready:
		if warns {
			return t.Glyph.Warn, t.Warn
		}
		return t.Glyph.Good, t.Busy
	case change.Current:
		return t.Glyph.Done, t.Good
	case change.Owing:
		return t.Glyph.Warn, t.Warn
	case change.Held:
		return t.Glyph.Paused, t.Dim
	case change.Refused, change.Failed:
		return t.Glyph.Bad, t.Bad
	case change.Unknown:
		return t.Glyph.Unknown, t.Unknown
	case change.Applying, change.Previewing:
		return t.Glyph.Busy, t.Busy
	}
	return t.Glyph.Off, t.Dim
}

// diff renders effects as lines.
func diff(t *kit.Theme, effects []change.Effect) (lines []string) {
	for _, e := range effects {
		switch e.Kind {
		case change.File, change.Other:
			lines = append(lines, "~ "+e.Label())
		case change.Command:
			lines = append(lines, t.Warn.Paint("? run "+e.Label())+t.Dim.Paint(" (a command: effect unknown)"))
		default:
			lines = append(lines, t.Warn.Paint("! "+e.Verb()+" "+e.Label()))
		}
		if e.Blind {
			lines[len(lines)-1] = "? " + e.Label() + t.Dim.Paint(" (a dry run cannot see its effect)")
		}
		if e.RanAs != "" {
			lines[len(lines)-1] += t.Warn.Paint(" (done by the preview, with no backup)")
		}
		if e.Once {
			lines[len(lines)-1] += t.Dim.Paint(" (once for its batch)")
		}
		if e.Reboot {
			lines[len(lines)-1] += t.Warn.Paint(" (reboots the host)")
		}
		if e.Lost {
			lines[len(lines)-1] += t.Dim.Paint(" (no rollback)")
		}
		for _, line := range e.Diff {
			style := t.Dim
			if strings.HasPrefix(line, "+") {
				style = t.Good
			} else if strings.HasPrefix(line, "-") {
				style = t.Bad
			}
			lines = append(lines, "    "+style.Paint(line))
		}
	}
	return lines
}

// Picture renders groups for the command line. Identical effects are shown only once.
func Picture(t *kit.Theme, groups []change.Group) (lines []string) {
	shown := map[string]string{}
	for _, g := range groups {
		glyph, style := sign(t, g.State, len(g.Warnings) > 0)
		lines = append(lines, style.And(t.Strong).Paint(glyph+" "+human.Count(len(g.Hosts), "host"))+"  "+fleet.Fold(g.Hosts)+"  "+g.Says)
		for _, w := range g.Warnings {
			lines = append(lines, "    "+t.Warn.Paint("warning: "+w))
		}
		body := diff(t, g.Effects)
		if key := strings.Join(body, "\n"); shown[key] != "" && len(body) > 1 {
			body = []string{t.Dim.Paint("the same changes as on " + shown[key])}
		} else {
			shown[key] = g.Hosts[0]
		}
		for _, line := range body {
			lines = append(lines, "    "+line)
		}
	}
	return lines
}
