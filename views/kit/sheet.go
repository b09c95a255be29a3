package kit

// Sheet builds a page of name-value lines under headings.
type Sheet struct {
	Theme *Theme
	Lines []string
}

const sheetName = 13 // width of the name column

// Add adds a value. An empty value is shown as "-".
func (s *Sheet) Add(name, value string) { s.Paint(name, value, s.Theme.Text) }

// Paint adds a value in the given style.
func (s *Sheet) Paint(name, value string, style Style) {
	if value == "" {
		value, style = "-", s.Theme.Dim
	}
	s.Lines = append(s.Lines, s.Theme.Dim.Paint(Fit(name, sheetName, false, ""))+" "+style.Paint(value))
}

// Head starts a new section.
func (s *Sheet) Head(title string) {
	if len(s.Lines) > 0 {
		s.Lines = append(s.Lines, "")
	}
	s.Lines = append(s.Lines, s.Theme.Strong.Paint(title))
}

// Text adds a line unchanged.
func (s *Sheet) Text(text string) { s.Lines = append(s.Lines, text) }

// Dim adds a dimmed line.
func (s *Sheet) Dim(text string) { s.Lines = append(s.Lines, s.Theme.Dim.Paint(text)) }

// Tabs draws a tab bar w columns wide. The open tab is also bracketed, so it is recognizable
// without colour. If the tabs do not fit, the first ones are omitted.
func (t *Theme) Tabs(titles []string, open, w int) string {
	first, need := 0, 0
	for _, title := range titles[:open+1] {
		need += Width(title) + 2
	}
	for ; need > w-min(first, 1) && first < open; first++ { // leave room for the ellipsis
		need -= Width(titles[first]) + 2
	}
	line := ""
	if first > 0 {
		line = t.Tab.Paint(t.Glyph.Ellipsis)
	}
	for i, title := range titles[first:] {
		if i+first == open {
			line += t.TabActive.Paint("[" + title + "]")
		} else {
			line += t.Tab.Paint(" " + title + " ")
		}
	}
	return Fit(line, w, false, t.Glyph.Ellipsis)
}
