package console

import (
	"strings"

	"ringside/actions"
	"ringside/views/kit"
)

// sidesName is the width of the label column in a side-by-side comparison.
const sidesName = 9

// sidesLines renders the current and planned states side by side. Unchanged rows are dimmed,
// and digests wrap rather than truncate.
func sidesLines(t *kit.Theme, s *actions.Sides, w int) []string {
	if s == nil {
		return nil
	}
	col := max(8, (w-sidesName-1)/2)
	line := func(name, left, right string, style kit.Style) string {
		return t.Dim.Paint(kit.Fit(name, sidesName, false, "")) + style.Paint(kit.Fit(left, col, false, t.Glyph.Ellipsis)) +
			" " + style.Paint(kit.Cut(right, col, t.Glyph.Ellipsis))
	}
	out := []string{line("", s.Titles[0], s.Titles[1], t.Strong)}
	for _, r := range s.Rows {
		style := t.Text
		if r.Values[0] == r.Values[1] {
			style = t.Dim
		}
		left, right := chunks(r.Values[0], col), chunks(r.Values[1], col)
		name := r.Name
		for i := range max(len(left), len(right)) {
			out = append(out, line(name, nth(left, i), nth(right, i), style))
			name = ""
		}
	}
	return out
}

// chunks splits one long word into pieces of equal length.
func chunks(text string, w int) []string {
	if kit.Width(text) <= w || strings.Contains(text, " ") || len(text) != kit.Width(text) {
		return []string{text}
	}
	n := (len(text) + w - 1) / w
	size := (len(text) + n - 1) / n
	var out []string
	for ; len(text) > size; text = text[size:] {
		out = append(out, text[:size])
	}
	return append(out, text)
}

func nth(list []string, i int) string {
	if i < len(list) {
		return list[i]
	}
	return ""
}
