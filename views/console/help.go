package console

import (
	"cmp"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"ringside/keymap"
	"ringside/views/kit"
)

// openHelp shows the keys for the current view.
func (ms *menus) openHelp() tea.Cmd {
	scopes := ms.nav.room().Scopes()
	isUseless := func(b keymap.Binding) bool { return len(b.Keys) == 0 || !fleetCanUse(ms.o.Fleet, b) }
	rows := helpRows(slices.DeleteFunc(ms.o.Keys.In(scopes...), isUseless), ms.plans.whyDisabled)
	others := slices.DeleteFunc(slices.Clone(ms.o.Keys.All()), func(b keymap.Binding) bool {
		return isUseless(b) || b.Scope == keymap.Global || slices.Contains(scopes, b.Scope)
	})
	elsewhere := helpRows(others, func(keymap.ID) string { return "" })

	for i, c := range ms.typed.ownCommands(ms.nav.selection()) {
		if i == 0 {
			rows = slices.Insert(rows, 0, helpRow{text: "your commands"})
		}
		rows = slices.Insert(rows, i+1, helpRow{keys: cmp.Or(c.Key, ms.o.Keys.Key(keymap.Acts)), text: c.Title})
	}
	return ms.dialogs.open(&helpDialog{title: "Keys: " + ms.nav.room().Title, rows: rows, elsewhere: elsewhere, search: kit.NewInput("/ ", "words, or a key")}, nil)
}

// helpRow is a heading (no keys) or a binding.
type helpRow struct{ keys, text, why string }

// helpRows lists a view's bindings, with a heading for each scope.
func helpRows(bindings []keymap.Binding, disabled func(keymap.ID) string) []helpRow {
	var rows []helpRow
	last := keymap.Scope("")
	for _, b := range bindings {
		if b.Scope != last {
			rows = append(rows, helpRow{text: string(b.Scope)})
			last = b.Scope
		}
		labels := make([]string, len(b.Keys))
		for i, k := range b.Keys {
			labels[i] = keymap.Label(k)
		}
		rows = append(rows, helpRow{strings.Join(labels, " "), b.Help, disabled(b.ID)})
	}
	return rows
}

// matches reports whether each word is one of the row's keys, or a part of its text or of its heading.
// A single character is only a key, since most texts contain it.
func (r helpRow) matches(heading string, words []string) bool {
	text := strings.ToLower(heading + " " + r.keys + " " + r.text)
	for _, word := range words {
		isKey := slices.Contains(strings.Fields(r.keys), word)
		isInText := len(word) > 1 && strings.Contains(text, strings.ToLower(word))
		if !isKey && !isInText {
			return false
		}
	}
	return true
}

// searchHelp returns the rows that match a query, under their headings.
func searchHelp(rows []helpRow, query string) (found []helpRow) {
	var heading, listed helpRow
	for _, r := range rows {
		if r.keys == "" {
			heading = r
			continue
		}
		if !r.matches(heading.text, strings.Fields(query)) {
			continue
		}

		if heading != listed {
			found = append(found, heading)
			listed = heading
		}
		found = append(found, r)
	}
	return found
}

// helpDialog is a list of rows that can be scrolled and searched, in two columns if they fit.
type helpDialog struct {
	title     string
	rows      []helpRow
	elsewhere []helpRow // the keys of other pages
	search    *kit.Input
	theme     *kit.Theme
	top, most int
	page      int
}

func (d *helpDialog) Restyle(t *kit.Theme) {
	d.theme = t
	d.search.Restyle(t)
}

func (d *helpDialog) Typing() bool { return d.search.Focused() }

func (d *helpDialog) Cursor() *tea.Cursor {
	if c := d.search.Cursor(); c != nil {
		return moved(c, 2, 1) // inside the frame
	}
	return nil
}

func (d *helpDialog) Question() *kit.Question { return nil }

func (d *helpDialog) Update(msg tea.Msg) (cmd tea.Cmd, result any, done bool) {
	key := ""
	if press, ok := msg.(tea.KeyPressMsg); ok {
		key = press.String()
	}
	if d.Typing() && !slices.Contains([]string{"esc", "enter", "up", "down", "pgup", "pgdown"}, key) {
		return d.search.Update(msg), nil, false
	}

	by := map[string]int{"up": -1, "k": -1, "down": 1, "j": 1, "pgup": -d.page, "pgdown": d.page, "space": d.page, "home": -d.most, "end": d.most}
	switch {
	case key == "/":
		d.top = 0
		d.search.Focus()
	case key == "esc" && d.isSearching():
		d.search.SetValue("")
		d.search.Blur()
	case key == "enter" && d.Typing():
		d.search.Blur()
	case key == "esc", key == "q", key == "?", key == "enter":
		return nil, nil, true
	default:
		d.top = min(max(0, d.top+by[key]), d.most)
	}
	return nil, nil, false
}

// find returns the matching keys of this page, or else those of other pages.
func (d *helpDialog) find() []helpRow {
	if found := searchHelp(d.rows, d.search.Value()); found != nil {
		return found
	}

	found := searchHelp(d.elsewhere, d.search.Value())
	for i, r := range found {
		if r.keys == "" {
			found[i].text = "on another page: " + r.text
		}
	}
	return found
}

func (d *helpDialog) isSearching() bool { return d.Typing() || d.search.Value() != "" }

// Help widths: each of two columns, a single column, and the key labels.
const (
	helpColumn = 58
	helpMost   = 80
	helpKeys   = 12
)

func (d *helpDialog) View(w, h int) string {
	columns, width := 1, min(w-4, helpMost)
	if w-4 >= 2*helpColumn {
		columns, width = 2, min((w-4)/2, helpMost)
	}
	room := max(1, h-3)
	lines := d.layOut(d.rows, columns, width)
	keys := []string{"esc", "close", "/", "search"}
	var head []string
	if d.isSearching() {
		room = max(1, min(room, len(lines))-1) // the dialog keeps its size
		head = []string{d.search.View(columns * width)}
		keys = []string{"esc", "clear"}
		lines = d.layOut(d.find(), 1, width)
		if len(lines) == 0 {
			lines = []string{d.theme.Dim.Paint("no match")}
		}
		lines = append(lines, make([]string, max(0, room-len(lines)))...)
	}

	d.page, d.most = max(1, room-1), max(0, len(lines)-room)
	d.top = min(d.top, d.most)
	if d.most > 0 {
		keys = append(keys, "↑↓ PgUp PgDn", "more")
	}
	return d.theme.Dialog(d.title, "actions always ask first", append(head, lines[d.top:min(len(lines), d.top+room)]...), w, h, keys...)
}

// layOut draws rows in one or two columns of the given width.
func (d *helpDialog) layOut(rows []helpRow, columns, width int) []string {
	lines := d.lines(rows, width)
	if columns == 1 {
		return lines
	}

	half := (len(lines) + 1) / 2
	for half < len(lines) && strings.HasPrefix(ansi.Strip(lines[half]), "   ") { // a wrapped line stays with its key
		half++
	}
	for i := half; i < len(lines); i++ {
		lines[i-half] += lines[i]
	}
	return lines[:half]
}

func (d *helpDialog) lines(rows []helpRow, w int) []string {
	t := d.theme
	out := make([]string, 0, len(rows))
	for _, r := range rows {
		if r.keys == "" {
			out = append(out, t.Strong.Paint(kit.Fit(r.text, w, false, "")))
			continue
		}
		keys, text, keyStyle, style := t.KeyName(r.keys), r.text, t.Key, t.Text
		if r.why != "" {
			text, keyStyle, style = text+": "+r.why, t.Dim, t.Dim
		}
		for _, l := range kit.Wrap(text, max(1, w-helpKeys-4)) {
			out = append(out, "  "+keyStyle.Paint(kit.Fit(keys, helpKeys, false, ""))+style.Paint(kit.Fit(l, w-helpKeys-2, false, "")))
			keys = ""
		}
	}
	return out
}
