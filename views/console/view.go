package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"ringside/actions/impact"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/screen"
)

// View returns the frame, and asks the renderer to draw it.
func (m *model) View() tea.View {
	v := tea.View{AltScreen: true, ReportFocus: true, WindowTitle: "ringside"}
	if m.o.Mouse {
		v.MouseMode = tea.MouseModeCellMotion
	}
	switch {
	case m.w == 0 || m.h == 0:
		return v
	case m.small():
		v.Content = m.tooSmall()
	default:
		v.Content, v.Cursor = m.content()
	}
	changed := v.Content != m.painted
	m.painted, m.repainted = v.Content, m.repainted || changed
	return v
}

// content draws the screen. It composites layers only if there are any.
func (m *model) content() (content string, cursor *tea.Cursor) {
	body := m.room().View()
	content = m.header() + "\n" + m.tabs() + "\n" + body + "\n" + m.hints()
	if c := m.room().Cursor(); c != nil && len(m.dialogs) == 0 {
		cursor = moved(c, 0, above)
	}
	if len(m.dialogs) > 0 || len(m.toasts.list) > 0 {
		return m.layers(strings.Split(content, "\n"), cursor)
	}
	return content, cursor
}

func moved(c *tea.Cursor, x, y int) *tea.Cursor {
	at := *c
	at.X, at.Y = at.X+x, at.Y+y
	return &at
}

// header shows the environment, the problem counts and any special modes.
func (m *model) header() string {
	t, f := m.look.Theme, m.o.Fleet
	if m.touring != nil {
		return m.touring.title(t, m.w)
	}
	left := " " + t.Title.Paint("RINGSIDE")
	if e := environments(f); e != "" {
		left += "  " + e
	}
	sites := make([]string, len(f.Sites))
	for i, s := range f.Sites {
		sites[i] = s.Name
	}
	var right []string
	if m.o.Banner != "" {
		right = append(right, t.Busy.Paint(m.o.Banner))
	}
	if m.o.ReadOnly {
		right = append(right, t.Warn.Paint("read-only"))
	}
	if m.insecure {
		right = append(right, t.Warn.Paint("insecure"))
	}
	critical, warnings := m.critical, m.warnings
	bad, odd := fmt.Sprint(critical, " critical"), human.Count(warnings, "warning")
	if m.w < 80 { // only glyphs and numbers fit
		bad, odd = fmt.Sprint(critical), fmt.Sprint(warnings)
	}
	if critical > 0 {
		right = append(right, t.Bad.Paint(t.Glyph.Bad+" "+bad))
	}
	if warnings > 0 {
		right = append(right, t.Warn.Paint(t.Glyph.Warn+" "+odd))
	}
	if m.acked > 0 {
		right = append(right, t.Dim.Paint(fmt.Sprint(m.acked, " ack")))
	}
	switch n := len(m.sources); {
	case critical+warnings+m.acked > 0 || n == 0:
	case m.heard < n:
		right = append(right, t.Unknown.Paint(fmt.Sprintf("%s %d of %d read", t.Glyph.Unknown, m.heard, n)))
	case m.looked && m.unwatched > 0:
		right = append(right, t.Unknown.Paint(t.Glyph.Unknown+" "+human.Count(m.unwatched, "host")+" not monitored"))
	case m.looked:
		right = append(right, t.Good.Paint(t.Glyph.Good+" all OK"))
	}
	right = append(right, m.snap.Now.Local().Format("15:04"))
	status := " " + strings.Join(right, "  ") + " "
	if where := " " + t.Glyph.Bullet + " " + strings.Join(sites, " "); len(sites) > 0 && kit.Width(left+where+status) <= m.w {
		left += t.Dim.Paint(where)
	}
	return kit.Join(left, status, m.w, t.Glyph.Ellipsis)
}

// environments returns the fleet's environment or, if there are several, the riskiest one
// and a count of the others.
func environments(f *fleet.Fleet) string {
	seen := map[string]bool{}
	for _, e := range f.Engines {
		seen[e.Environment] = true
	}
	for _, h := range f.Hosts {
		seen[h.Environment] = true
	}
	delete(seen, "")
	names := slices.Collect(maps.Keys(seen))
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(risk(a)-risk(b), strings.Compare(a, b)) })
	switch len(names) {
	case 0:
		return f.Environment
	case 1:
		return names[0]
	}
	return fmt.Sprintf("%s +%d", names[0], len(names)-1)
}

// risk ranks environments. An unrecognised environment counts as riskier than those known
// to be harmless.
func risk(environment string) int {
	return int(fleet.Production - fleet.CareOf(environment))
}

// take sets the current snapshot and precomputes the header's counts, to keep key presses
// fast.
func (m *model) take(snap screen.Snapshot) {
	m.snap, m.acked = snap, 0
	m.critical, m.warnings, m.running, m.heard = 0, 0, 0, 0
	for _, s := range m.sources {
		if snap.State.Heard(s) {
			m.heard++
		}
	}
	for _, s := range m.o.Systems {
		if !m.looked && s.Read != nil {
			s.Read(&snap, func(string) { m.looked = true })
		}
	}
	for _, p := range snap.Problems {
		switch {
		case p.Cause != "": // counted with its cause
		case p.Acked != "":
			m.acked++
		case p.Severity == impact.Critical:
			m.critical++
		default:
			m.warnings++
		}
	}
	for _, r := range snap.Runs {
		if r.Alive && !r.Status.Final() {
			m.running++
		}
	}
	m.insecure = m.o.Systems.Insecure(&snap)
}

// tabs shows the rooms, with the current one in brackets, and the number of active runs. If
// the names do not all fit, only the current room is named.
func (m *model) tabs() string {
	t := m.look.Theme
	names, room := m.tabNames()
	going := ""
	if m.running > 0 {
		sign := fmt.Sprintf("%s %d", t.Glyph.Busy, m.running)
		going = t.Busy.Paint(kit.Longest([]string{t.Glyph.Busy + " " + human.Count(m.running, "run") + " active ", sign}, m.w-room))
	}
	return kit.Join(t.Tabs(names, m.at, min(room, m.w)), going, m.w, t.Glyph.Ellipsis)
}

// tabNames returns the rooms' labels and their total width.
func (m *model) tabNames() (names []string, room int) {
	names, keys := make([]string, len(m.rooms)), make([]string, len(m.rooms))
	for i, r := range m.rooms {
		keys[i] = m.o.Keys.Key(keymap.GoTo(r.Name))
		names[i] = strings.TrimSpace(keys[i] + " " + r.Title)
		room += kit.Width(names[i]) + 2
	}
	if room > m.w {
		keys[m.at], names, room = names[m.at], keys, 0
		for _, k := range names {
			room += kit.Width(k) + 2
		}
	}
	return names, room
}

// hintLine caches the hint line and its inputs. The line changes with the view, not on
// every key press.
type hintLine struct {
	scopes []keymap.Scope
	typing bool
	w      int
	theme  *kit.Theme
	text   string
}

func (m *model) hints() string {
	t, scopes, typing := m.look.Theme, m.room().Scopes(), m.room().Typing()
	if m.touring != nil {
		return m.touring.subtitle(t, m.w)
	}
	if h := &m.hinted; h.w != m.w || h.theme != t || h.typing != typing || !slices.Equal(h.scopes, scopes) {
		pairs := []string{"enter", "accept", "esc", "cancel"}
		if !typing {
			pairs = nil
			for _, b := range m.o.Keys.Hints(scopes...) {
				pairs = append(pairs, keymap.Label(b.Keys[0]), b.Short)
			}
		}
		help := "" // omitted while typing, when the help key is just a character
		if !typing {
			help = t.Keys(m.w, m.o.Keys.Key(keymap.Help), "help") + " "
			if _, taken := m.o.Keys.Lookup(scopes, cardKey); m.o.Tour != nil && !taken {
				help = " " + t.Keys(m.w, cardKey, "try this") + "  " + help
			}
		}
		*h = hintLine{slices.Clone(scopes), typing, m.w, t, kit.Join(" "+t.Keys(m.w-2-kit.Width(help), pairs...), help, m.w, "")}
	}
	return m.hinted.text
}

func (m *model) tooSmall() string {
	lines := []string{
		"This window is too small.",
		fmt.Sprintf("It is %dx%d; Ringside needs %dx%d.", m.w, m.h, minWidth, minHeight),
		"Make it larger, or press q to quit.",
	}
	top := max(0, (m.h-len(lines))/2)
	out := make([]string, 0, m.h)
	for range top {
		out = append(out, "")
	}
	for _, l := range lines {
		out = append(out, strings.Repeat(" ", max(0, (m.w-kit.Width(l))/2))+l)
	}
	return strings.Join(kit.Lines(strings.Join(out, "\n"), m.w, m.h), "\n")
}

// layers draws dialogs and toasts over the frame.
func (m *model) layers(base []string, cursor *tea.Cursor) (string, *tea.Cursor) {
	for _, d := range m.dialogs {
		box, x, y := m.place(d.Overlay)
		m.dim(base, d.Overlay)
		for i, l := range box {
			if y+i < len(base) {
				if x <= 1 { // a one-column sliver of the page beside the dialog is just noise
					base[y+i] = ""
				}
				base[y+i] = splice(base[y+i], l, x, m.w)
			}
		}
		cursor = nil
		if c := d.Cursor(); c != nil {
			cursor = moved(c, x, y)
		}
	}
	lines := m.toasts.lines(m.look.Theme, m.w)
	bottom := len(base) - below
	for i, l := range lines {
		if y := bottom - len(lines) + i; y >= above {
			base[y] = splice(base[y], l, m.w-kit.Width(l), m.w)
		}
	}
	return strings.Join(base, "\n"), cursor
}

// place renders a dialog and returns its centred position.
func (m *model) place(d kit.Overlay) (box []string, x, y int) {
	box = strings.Split(d.View(m.w-2, m.h-2), "\n")
	w := 0
	for _, l := range box {
		w = max(w, kit.Width(l))
	}
	return box, max(0, (m.w-w)/2), max(0, (m.h-len(box))/2)
}

// dim fades the page behind a plan or the card, so that their colours stand out. It is
// skipped on slow links to avoid the repaint.
func (m *model) dim(frame []string, d kit.Overlay) {
	_, plan := d.(*planDialog)
	_, greeting := d.(*card)
	greeting = greeting && m.w < 2*cardWidth // on a wide screen, Home keeps its colours
	if m.slow || !m.colours || !plan && !greeting {
		return
	}
	for y := above; y < len(frame)-below; y++ {
		frame[y] = m.look.Theme.Border.Paint(ansi.Strip(frame[y]))
	}
}

// splice overlays text on line at column x. A double-width character that is cut in half
// becomes a space, so the rest of the line stays aligned.
func splice(line, text string, x, w int) string {
	end := x + kit.Width(text)
	out := kit.Fit(ansi.Truncate(line, x, ""), x, false, "") + "\x1b[m" + text + "\x1b[m"
	if end >= w {
		return out
	}
	rest := ansi.TruncateLeft(line, end, "")
	if kit.Width(rest) > w-end { // TruncateLeft keeps a character that is cut in half
		rest = ansi.TruncateLeft(line, end+1, "")
	}
	return out + strings.Repeat(" ", max(0, w-end-kit.Width(rest))) + rest
}
