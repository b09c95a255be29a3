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
	rows := helpRows(slices.DeleteFunc(ms.o.Keys.In(scopes...), func(b keymap.Binding) bool { return !fleetCanUse(ms.o.Fleet, b) }), ms.plans.whyDisabled)
	for i, c := range ms.typed.ownCommands(ms.nav.selection()) {
		if i == 0 {
			rows = slices.Insert(rows, 0, helpRow{text: "your commands"})
		}
		rows = slices.Insert(rows, i+1, helpRow{keys: cmp.Or(c.Key, ms.o.Keys.Key(keymap.Acts)), text: c.Title})
	}
	return ms.dialogs.open(&helpDialog{title: "Keys: " + ms.nav.room().Title, rows: rows}, nil)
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

// helpDialog is a scrollable list of rows, in two columns if they fit.
type helpDialog struct {
	title     string
	rows      []helpRow
	theme     *kit.Theme
	top, most int
	page      int
}

func (d *helpDialog) Restyle(t *kit.Theme) { d.theme = t }
func (d *helpDialog) Cursor() *tea.Cursor  { return nil }
func (d *helpDialog) Typing() bool         { return false }

func (d *helpDialog) Question() *kit.Question { return nil }

func (d *helpDialog) Update(msg tea.Msg) (cmd tea.Cmd, result any, done bool) {
	key, ok := msg.(tea.KeyPressMsg)
	if !ok {
		return nil, nil, false
	}
	by := map[string]int{"up": -1, "k": -1, "down": 1, "j": 1, "pgup": -d.page, "pgdown": d.page, "space": d.page, "home": -d.most, "end": d.most}
	switch k := key.String(); k {
	case "esc", "q", "?", "enter":
		return nil, nil, true
	default:
		d.top = min(max(0, d.top+by[k]), d.most)
	}
	return nil, nil, false
}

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
	lines := d.lines(width)
	if columns == 2 {
		half := (len(lines) + 1) / 2
		for half < len(lines) && strings.HasPrefix(ansi.Strip(lines[half]), "   ") { // a wrapped line stays with its key
			half++
		}
		for i := half; i < len(lines); i++ {
			lines[i-half] += lines[i]
		}
		lines = lines[:half]
	}
	room := max(1, h-3)
	d.page, d.most = max(1, room-1), max(0, len(lines)-room)
	d.top = min(d.top, d.most)
	keys := []string{"esc", "close"}
	if d.most > 0 {
		keys = append(keys, "↑↓ PgUp PgDn", "more")
	}
	return d.theme.Dialog(d.title, "actions always ask first", lines[d.top:min(len(lines), d.top+room)], w, h, keys...)
}

func (d *helpDialog) lines(w int) []string {
	t := d.theme
	out := make([]string, 0, len(d.rows))
	for _, r := range d.rows {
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
