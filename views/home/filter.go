package home

import (
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/backends/base/selector"
	"ringside/views/kit"
	"ringside/views/screen/lists"
	"ringside/views/screen/summary"
)

// language defines the home filter, which applies to the rows of all panes.
var language = selector.Language[*summary.Row]{Text: rowText, Name: rowText, Literal: true}

func rowText(r *summary.Row) string {
	return strings.ToLower(strings.Join(r.Cells, " ") + " " + r.Line + " " + r.Why + " " + strings.Join(r.Effects, " ") + " " + r.Target.String())
}

// fill passes the matching rows to the panes. While filtering, charts and panes without a
// match are hidden.
func (s *Screen) fill() {
	f, hits := language.Parse(s.query), 0
	for i, p := range s.all {
		c := s.contents[i]
		if s.query != "" {
			all := append(c.Rows[:len(c.Rows):len(c.Rows)], c.More...)
			c.Rows, c.More, c.Chart, c.Notes = nil, nil, nil, nil
			for _, r := range all {
				if f.Match(&r) {
					c.Rows = append(c.Rows, r)
				}
			}
			hits += len(c.Rows)
			c.None = len(c.Rows) == 0
		}
		p.set(c)
	}
	if s.query != "" && hits == 0 {
		s.all[0].None, s.all[0].Empty = false, "nothing matches the filter; esc clears it"
	}
	s.arrange()
}

// filter shows only the matching rows and moves the cursor to the first.
func (s *Screen) filter(query string) {
	s.query, s.chosen = query, true
	s.fill()
	for _, p := range s.all {
		p.table.Jump(false)
	}
}

// Typing reports whether the filter has focus.
func (s *Screen) Typing() bool { return s.input.Focused() }

// Type edits the filter. The arrow keys still move the cursor, and tab moves to the next
// pane.
func (s *Screen) Type(msg tea.Msg) tea.Cmd {
	if k, ok := msg.(tea.KeyPressMsg); ok && !s.input.Browse(k.String()) {
		switch k.String() {
		case "enter":
			s.input.Remember()
			s.input.Blur()
			s.arrange()
			return nil
		case "esc":
			s.Back()
			return nil
		case "tab":
			s.setFocus((s.focus + 1) % len(s.panes))
			return nil
		}
		moved := false
		if s.focused().move(func(t *kit.Table) { moved = lists.MoveTyping(t, k.String()) }); moved {
			return nil
		}
	}
	s.input.Update(msg)
	if v := s.input.Value(); v != s.query {
		s.filter(v)
	}
	return nil
}

// Back clears the filter.
func (s *Screen) Back() bool {
	had := s.filtered()
	s.input.Blur()
	s.input.SetValue("")
	if had {
		s.filter("")
	}
	return had
}

// filtered reports whether the filter line is shown above the panes.
func (s *Screen) filtered() bool { return s.query != "" || s.input.Focused() }

// Cursor returns the text cursor in the filter line.
func (s *Screen) Cursor() *tea.Cursor {
	c := s.input.Cursor()
	if c != nil {
		c.X++
	}
	return c
}
