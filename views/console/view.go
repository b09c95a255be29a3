package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
)

// View returns the frame, and asks the renderer to draw it.
func (m *model) View() tea.View {
	v := tea.View{AltScreen: true, ReportFocus: true, WindowTitle: "ringside"}
	if m.o.Mouse {
		v.MouseMode = tea.MouseModeCellMotion
	}
	switch {
	case m.display.w == 0 || m.display.h == 0:
		return v
	case m.display.isTooSmall():
		v.Content = m.display.drawTooSmall()
	default:
		v.Content, v.Cursor = m.content()
	}
	changed := v.Content != m.painted
	m.painted, m.repainted = v.Content, m.repainted || changed
	return v
}

// content draws the screen. It composites layers only if there are any.
func (m *model) content() (content string, cursor *tea.Cursor) {
	body := m.nav.room().View()
	content = m.header() + "\n" + m.tabs() + "\n" + body + "\n" + m.hints()
	if c := m.nav.room().Cursor(); c != nil && len(m.dialogs.list) == 0 {
		cursor = moved(c, 0, above)
	}
	if len(m.dialogs.list) > 0 || len(m.toasts.list) > 0 {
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
	t, f := m.display.look.Theme, m.o.Fleet
	if m.touring != nil {
		return m.touring.title(t, m.display.w)
	}
	left := " " + t.Title.Paint("RINGSIDE")
	if e := environments(f); e != "" {
		left += "  " + e
	}
	broken := cmp.Or(m.files.broken, string(m.files.compose))
	if broken != "" {
		left += "  " + t.Bad.Paint(t.Glyph.Bad+" "+broken)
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
	if m.overview.insecure {
		right = append(right, t.Warn.Paint("insecure"))
	}
	critical, warnings := m.overview.critical, m.overview.warnings
	bad, odd := fmt.Sprint(critical, " critical"), human.Count(warnings, "warning")
	if m.display.w < 80 || broken != "" { // only glyphs and numbers fit
		bad, odd = fmt.Sprint(critical), fmt.Sprint(warnings)
	}
	if critical > 0 {
		right = append(right, t.Bad.Paint(t.Glyph.Bad+" "+bad))
	}
	if warnings > 0 {
		right = append(right, t.Warn.Paint(t.Glyph.Warn+" "+odd))
	}
	if m.overview.acked > 0 {
		right = append(right, t.Dim.Paint(fmt.Sprint(m.overview.acked, " ack")))
	}
	if m.overview.planned > 0 {
		right = append(right, t.Busy.Paint(fmt.Sprint(t.Glyph.Busy, " ", m.overview.planned, " planned")))
	}
	switch n := len(m.overview.sources); {
	case critical+warnings+m.overview.acked+m.overview.planned > 0 || n == 0 || broken != "":
	case m.overview.heard < n:
		right = append(right, t.Unknown.Paint(fmt.Sprintf("%s %d of %d read", t.Glyph.Unknown, m.overview.heard, n)))
	case m.overview.looked && m.overview.unwatched > 0:
		right = append(right, t.Unknown.Paint(t.Glyph.Unknown+" "+human.Count(m.overview.unwatched, "host")+" not monitored"))
	case m.overview.notices != "":
		right = append(right, t.Glyph.Off+" "+m.overview.notices)
	case m.overview.unread > 0:
		right = append(right, t.Unknown.Paint(fmt.Sprint(t.Glyph.Unknown, " ", m.overview.unread, " unread")))
	case m.overview.looked:
		right = append(right, t.Good.Paint(t.Glyph.Good+" all OK"))
	}
	right = append(right, m.overview.snap.Now.Local().Format("15:04"))
	status := " " + strings.Join(right, "  ") + " "
	if where := " " + t.Glyph.Bullet + " " + strings.Join(sites, " "); len(sites) > 0 && kit.Width(left+where+status) <= m.display.w {
		left += t.Dim.Paint(where)
	}
	return kit.Join(left, status, m.display.w, t.Glyph.Ellipsis)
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

// tabs shows the rooms, with the current one in brackets, and the number of active runs. If
// the names do not all fit, only the current room is named.
func (m *model) tabs() string {
	t := m.display.look.Theme
	names, room := m.tabNames()
	at := slices.Index(m.nav.listed(), m.nav.room())
	going := ""
	if m.overview.running > 0 {
		sign := fmt.Sprintf("%s %d", t.Glyph.Busy, m.overview.running)
		going = t.Busy.Paint(kit.Longest([]string{t.Glyph.Busy + " " + human.Count(m.overview.running, "run") + " active ", sign}, m.display.w-room))
	}
	return kit.Join(t.Tabs(names, at, min(room, m.display.w)), going, m.display.w, t.Glyph.Ellipsis)
}

// tabNames returns the rooms' labels and their total width.
func (m *model) tabNames() (names []string, room int) {
	rooms := m.nav.listed()
	names, keys := make([]string, len(rooms)), make([]string, len(rooms))
	for i, r := range rooms {
		keys[i] = m.o.Keys.Key(keymap.GoTo(r.Name))
		names[i] = strings.TrimSpace(keys[i] + " " + r.Title)
		room += kit.Width(names[i]) + 2
	}
	if room > m.display.w {
		at := slices.Index(rooms, m.nav.room())
		keys[at], names, room = names[at], keys, 0
		for _, k := range names {
			room += kit.Width(k) + 2
		}
	}
	return names, room
}

// hintLine caches the hint line and its inputs. The line changes with the view, not on
// every key press.
type hintLine struct {
	scopes  []keymap.Scope
	typing  bool
	w       int
	theme   *kit.Theme
	subject fleet.Target
	idle    []keymap.ID
	text    string
}

func (m *model) hints() string {
	t, scopes, typing := m.display.look.Theme, m.nav.room().Scopes(), m.nav.room().Typing()
	if m.touring != nil {
		return m.touring.subtitle(t, m.display.w)
	}

	h := &m.hinted
	subject := m.hintedSubject(scopes)
	idle := m.listIdleKeys()
	looksTheSame := h.w == m.display.w && h.theme == t
	hasSameKeys := h.typing == typing && h.subject == subject && slices.Equal(h.scopes, scopes)
	if !looksTheSame || !hasSameKeys || !slices.Equal(h.idle, idle) {
		pairs := []string{"enter", "accept", "esc", "cancel"}
		if !typing {
			pairs = m.listHints(scopes)
		}
		help := "" // omitted while typing, when the help key is just a character
		if !typing {
			help = t.Keys(m.display.w, m.o.Keys.Key(keymap.Help), "help") + " "
			if _, taken := m.o.Keys.Lookup(scopes, cardKey); m.o.Tour != nil && !taken {
				help = " " + t.Keys(m.display.w, cardKey, "try this") + "  " + help
			}
		}
		*h = hintLine{slices.Clone(scopes), typing, m.display.w, t, subject, idle, kit.Join(" "+t.Keys(m.display.w-2-kit.Width(help), pairs...), help, m.display.w, "")}
	}
	return m.hinted.text
}

// hintedSubject returns the selection of the views whose hints depend on it.
func (m *model) hintedSubject(scopes []keymap.Scope) fleet.Target {
	if slices.ContainsFunc(scopes, hidesRefusingKeys) {
		if selected := m.nav.selection(); len(selected) > 0 {
			return selected[0]
		}
	}
	return fleet.Target{}
}

// hidesRefusingKeys reports whether a scope's footer has actions that depend on the selection's state.
func hidesRefusingKeys(scope keymap.Scope) bool {
	switch scope {
	case keymap.HomeHost, keymap.HomeContainer, keymap.HomeService, keymap.Services, keymap.Service, keymap.Containers, keymap.Detail, keymap.Power:
		return true
	}
	return false
}

// listIdleKeys returns the keys that the screen says do nothing for its selection.
func (m *model) listIdleKeys() []keymap.ID {
	if s, knows := m.nav.room().Screen.(interface{ IdleKeys() []keymap.ID }); knows {
		return s.IdleKeys()
	}
	return nil
}

// listHints returns keys and their labels, without those that would only refuse.
func (m *model) listHints(scopes []keymap.Scope) (pairs []string) {
	idle := m.listIdleKeys()
	if m.previews.Zoomed {
		pairs = []string{m.o.Keys.Key(keymap.Back), "unzoom"}
		idle = append(slices.Clip(idle), keymap.Zoom)
	}
	for _, b := range m.o.Keys.Hints(scopes...) {
		refuses := slices.Contains(idle, b.ID) || (hidesRefusingKeys(b.Scope) && m.plans.whyDisabled(b.ID) != "")
		if b.Short != "" && !refuses && fleetCanUse(m.o.Fleet, b) {
			pairs = append(pairs, keymap.Label(b.Keys[0]), b.Short)
		}
	}
	return pairs
}

// fleetCanUse reports whether the fleet has the system that a key needs.
func fleetCanUse(f *fleet.Fleet, b keymap.Binding) bool {
	needsBMC := []keymap.ID{keymap.ActOn, keymap.ActOff, keymap.ActForce, keymap.ActCycle, keymap.ActReset, keymap.ActBoot, keymap.ActIdentify, keymap.SerialConsole}
	if slices.Contains(needsBMC, b.ID) || b.ID == keymap.ShowMap && b.Scope == keymap.Power {
		return slices.ContainsFunc(f.Hosts, func(h fleet.Host) bool { return h.BMC != nil })
	}
	return true
}

// layers draws dialogs and toasts over the frame.
func (m *model) layers(base []string, cursor *tea.Cursor) (string, *tea.Cursor) {
	for _, d := range m.dialogs.list {
		box, x, y := m.display.place(d.Overlay)
		m.display.dim(base, d.Overlay)
		for i, l := range box {
			if y+i < len(base) {
				if x <= 1 { // a one-column sliver of the page beside the dialog is just noise
					base[y+i] = ""
				}
				base[y+i] = splice(base[y+i], l, x, m.display.w)
			}
		}
		cursor = nil
		if c := d.Cursor(); c != nil {
			cursor = moved(c, x, y)
		}
	}
	lines := m.toasts.lines(m.display.look.Theme, m.display.w)
	bottom := len(base) - below
	for i, l := range lines {
		if y := bottom - len(lines) + i; y >= above {
			base[y] = splice(base[y], l, m.display.w-kit.Width(l), m.display.w)
		}
	}
	return strings.Join(base, "\n"), cursor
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
