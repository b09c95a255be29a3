package containers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/views/kit"
	"ringside/views/screen"
)

// Widths of the terminal for a log beside the list.
const (
	sideLeast   = 120
	sideDefault = 160 // from here on it is shown unasked, except on a slow link
	listLeast   = 80
)

// sideDelay is how long the cursor must rest, so that stepping through the list opens no logs.
const sideDelay = 300 * time.Millisecond

// sideLog is the log beside the list.
type sideLog struct {
	chosen *bool  // nil until the key is pressed
	of     string // the names of the containers that it is for
	since  time.Time
	logs   *logs // nil until the cursor has rested on them
}

// cursorRested says that sideDelay has passed since the cursor reached these containers.
type cursorRested string

// sideWidth is 0 if there is no log beside the list.
func (l *list) sideWidth() int {
	slowLink := l.s.look.GlyphCursor
	shown := l.s.w >= sideDefault && !slowLink
	if l.side.chosen != nil {
		shown = *l.side.chosen && l.s.w >= sideLeast
	}
	if !shown {
		return 0
	}
	return l.s.w - max(listLeast, l.s.w*11/20)
}

func (l *list) width() int { return l.s.w - l.sideWidth() }

func (l *list) toggleSide() tea.Cmd {
	if l.s.w < sideLeast {
		return screen.Error(fmt.Sprintf("a log beside the list needs %d columns", sideLeast))
	}
	l.side.chosen = new(l.sideWidth() == 0)
	l.resize(l.s.w, l.s.h)
	return l.followCursor()
}

// sideItems returns the container under the cursor, or those under a heading.
func (l *list) sideItems() []*item {
	if l.sideWidth() == 0 || l.s.top() != place(l) {
		return nil
	}
	if at, ok := l.Current(); ok {
		return []*item{at}
	}
	if items := l.Items(); len(items) <= logsMost {
		return items
	}
	return nil
}

// followCursor drops the log if the cursor has left its containers. A replacement has the same name, so the log stays.
func (l *list) followCursor() tea.Cmd {
	var names []string
	for _, it := range l.sideItems() {
		names = append(names, it.src.spec.Name+"/"+l.followed.nameOf(it))
	}
	slices.Sort(names)

	of := strings.Join(slices.Compact(names), " ")
	if of == l.side.of {
		if l.s.now().Sub(l.side.since) > time.Second { // the message went to another page
			l.openSide()
		}
		return nil
	}
	l.close()
	l.side.of, l.side.since = of, l.s.now()
	return l.s.later(sideDelay, cursorRested(of))
}

func (l *list) close() {
	if l.side.logs != nil {
		l.side.logs.close()
	}
	l.side.logs, l.side.of = nil, ""
}

func (l *list) update(msg tea.Msg) tea.Cmd {
	if of, ok := msg.(cursorRested); ok && string(of) == l.side.of {
		l.openSide()
	}
	return nil
}

func (l *list) openSide() {
	if items := l.sideItems(); l.side.logs == nil && len(items) > 0 {
		l.side.logs = l.s.newLogs(items)
		l.side.logs.resize(l.sideWidth()-1, l.s.h)
		l.side.logs.restyle()
	}
}

// withSide puts the log to the right of the list's frame.
func (l *list) withSide(frame string) string {
	if l.sideWidth() == 0 {
		return frame
	}

	log := ""
	if l.side.logs != nil {
		log = l.side.logs.view()
	}
	theme := l.s.look.Theme
	lines := kit.Lines(frame, l.width(), l.s.h)
	for i, right := range kit.Lines(log, l.sideWidth()-1, l.s.h) {
		lines[i] += theme.Dim.Paint(theme.Glyph.V) + right
	}
	return strings.Join(lines, "\n")
}
