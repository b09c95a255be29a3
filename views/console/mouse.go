package console

import (
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"ringside/keymap"
	"ringside/views/kit"
)

// The mouse does only what the arrow keys and enter do, so screens need not know about it.
// It never answers a question: nothing can be confirmed by a click.

const (
	doubleClick = 400 * time.Millisecond
	wheelLines  = 3
)

// click records the last click, to detect double clicks.
type click struct {
	y   int
	row int // the line to which the clicked row has moved
	at  time.Time
}

// pointer is a screen with several panes. Point focuses the pane at x, y and returns the
// column of that pane's cursor, and how far the row at y rises once it is selected.
type pointer interface {
	Point(x, y int) (column, rise int)
}

// arrows is a list that is navigated with the arrow keys.
type arrows struct {
	cursor func() int // the screen line of its cursor, -1 if it has none
	step   func(by int) tea.Cmd
	open   func() tea.Cmd
	rise   int // see pointer
}

func (m *model) mouse(msg tea.MouseMsg) tea.Cmd {
	e := msg.Mouse()
	_, clicked := msg.(tea.MouseClickMsg)
	clicked = clicked && e.Button == tea.MouseLeft
	by := map[tea.MouseButton]int{tea.MouseWheelUp: -1, tea.MouseWheelDown: 1}[e.Button]
	switch top := m.dialogs.top(); {
	case m.touring != nil && clicked:
		return m.takeOver()
	case m.touring != nil, !clicked && by == 0, m.leaving, m.lender.pending.run != nil, m.display.isTooSmall():
		return nil
	case top != nil && clicked && top.Question() != nil, top == nil && m.nav.room().Typing():
		return nil
	case top == nil && clicked && e.Y < above:
		names, _ := m.tabNames()
		if i := tabAt(names, e.X); i >= 0 && e.Y == above-1 {
			return m.nav.jump(m.nav.listed()[i].Name)
		}
		return nil
	case top == nil && clicked && e.Y == above && m.nav.room().Striped():
		names, _ := m.nav.room().Pages()
		if i := tabAt(names, e.X); i >= 0 {
			return m.nav.room().Turn(i)
		}
		return nil
	}
	list := m.arrowsAt(e.X, e.Y)
	var cmds []tea.Cmd
	if !clicked {
		for range wheelLines {
			cmds = append(cmds, list.step(by))
		}
		return tea.Batch(cmds...)
	}
	last, now := m.clicked, m.o.Env.Now()
	m.clicked = click{y: e.Y, row: e.Y - list.rise, at: now}
	if last.y == e.Y && now.Sub(last.at) < doubleClick && list.cursor() == last.row {
		m.clicked = click{}
		return list.open()
	}
	return list.walk(m.clicked.row)
}

// walk moves the cursor to a screen line. If that line has no row, the cursor returns to
// where it was.
func (a arrows) walk(y int) tea.Cmd {
	var cmds []tea.Cmd
	from := a.cursor()
	by := 1
	if y < from {
		by = -1
	}
	at, steps := from, 0
	for at >= 0 && (y-at)*by > 0 {
		cmds = append(cmds, a.step(by))
		next := a.cursor()
		if next == at { // the list has ended or scrolled
			break
		}
		at, steps = next, steps+1
	}
	for ; at != y && steps > 0; steps-- {
		cmds = append(cmds, a.step(-by))
	}
	return tea.Batch(cmds...)
}

// arrowsAt returns the top dialog, or else the list under the pointer.
func (m *model) arrowsAt(x, y int) arrows {
	glyph := m.display.look.Theme.Glyph.Cursor
	if top := m.dialogs.top(); top != nil {
		d, i := top.Overlay, len(m.dialogs.list)-1
		press := func(code rune) tea.Cmd { return m.dialogs.update(i, tea.KeyPressMsg{Code: code}) }
		return arrows{
			cursor: func() int {
				lines, _, y := m.display.place(d)
				if c := d.Cursor(); c != nil { // a filter prompt may look like the cursor
					lines[c.Y] = ""
				}
				return cursorLine(lines, glyph, 2, y)
			},
			step: func(by int) tea.Cmd { return press(map[int]rune{-1: tea.KeyUp, 1: tea.KeyDown}[by]) },
			open: func() tea.Cmd { return press(tea.KeyEnter) },
		}
	}
	r, column, rise := m.nav.room(), 0, 0
	if p, ok := r.Screen.(pointer); ok {
		column, rise = p.Point(x, y-above)
	}
	return arrows{
		cursor: func() int { return cursorLine(strings.Split(r.View(), "\n"), glyph, column, above) },
		step:   func(by int) tea.Cmd { return r.Do(map[int]keymap.ID{-1: keymap.Up, 1: keymap.Down}[by]) },
		open:   func() tea.Cmd { return r.Do(keymap.Open) },
		rise:   rise,
	}
}

// cursorLine finds glyph in the given column of lines. The first of them is at screen line
// top.
func cursorLine(lines []string, glyph string, column, top int) int {
	for i, l := range lines {
		if strings.Contains(l, glyph) && ansi.Strip(ansi.Cut(l, column, column+1)) == glyph {
			return top + i
		}
	}
	return -1
}

// tabAt returns the index of the tab at column x, or -1.
func tabAt(names []string, x int) int {
	for i, n := range names {
		if x -= kit.Width(n) + 2; x < 0 {
			return i
		}
	}
	return -1
}
