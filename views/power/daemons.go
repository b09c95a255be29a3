package power

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions/changes"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/keymap"
	"ringside/views/kit"
)

const daemonsTab = "Daemons"

func (d *detail) showsDaemons() bool { return d.pages[max(d.tab, d.first())].title == daemonsTab }

// daemonRow is one line of that tab.
type daemonRow struct {
	survey.Unit
	text string
}

// daemonRows returns the daemons that match the filter, the failed ones first, and the index of the selected one.
func (d *detail) daemonRows() (rows []daemonRow, at int) {
	if !d.item.isReadOverSSH() {
		return nil, 0
	}

	rows = slices.DeleteFunc(listDaemons(d.item, d.pageWidth()), func(r daemonRow) bool { return len(d.page.Matching([]string{r.text})) == 0 })
	return rows, max(0, slices.IndexFunc(rows, func(r daemonRow) bool { return r.Name == d.daemon }))
}

// listDaemons returns the daemons of a host that has been read, the failed ones first.
func listDaemons(it *item, w int) []daemonRow {
	units := it.report.Facts.AllUnits()
	width := 0
	for _, u := range units {
		width = max(width, min(kit.Width(u.Name), w/2))
	}

	var failed, others []daemonRow
	for _, u := range units {
		row := daemonRow{u, fmt.Sprintf("%-*s  %s", width, u.Name, u.Status())}
		if needsAttention(u) {
			failed = append(failed, row)
		} else {
			others = append(others, row)
		}
	}

	return append(failed, others...)
}

// daemonList draws the rows around the cursor.
func (d *detail) daemonList(w int) (lines []string) {
	t := d.s.look.Theme
	rows, at := d.daemonRows()
	switch {
	case !d.item.isReadOverSSH():
		return []string{t.Dim.Paint("not read over SSH yet")}
	case len(rows) == 0:
		return []string{t.Dim.Paint("no daemons to show")}
	}

	d.daemon = rows[at].Name
	height := max(1, d.h-4)
	top := at / height * height
	for _, r := range rows[top:min(len(rows), top+height)] {
		cursor, style := " ", t.Text
		if needsAttention(r.Unit) {
			style = t.Bad
		} else if r.State == survey.Stopped {
			style = t.Dim
		}
		if r.Name == d.daemon {
			cursor, style = t.Focus.Paint(t.Glyph.Cursor), style.And(t.Selected)
		}
		lines = append(lines, cursor+" "+style.Paint(kit.Cut(r.text, w-2, t.Glyph.Ellipsis)))
	}

	position := fmt.Sprintf("  %d of %d", at+1, len(rows))
	if d.item.report.Entry.Err != nil {
		position += ", as last known: the host does not answer"
	}
	return append(lines, t.Dim.Paint(position))
}

// moveAmongDaemons reports whether id is a key that moves the cursor.
func (d *detail) moveAmongDaemons(id keymap.ID) bool {
	rows, at := d.daemonRows()
	page := max(1, d.h-4)
	by := map[keymap.ID]int{keymap.Up: -1, keymap.Down: 1, keymap.PageUp: -page, keymap.PageDown: page, keymap.First: -len(rows), keymap.Last: len(rows)}[id]
	if by == 0 || len(rows) == 0 {
		return false
	}

	d.daemon = rows[min(max(0, at+by), len(rows)-1)].Name
	d.fill()
	return true
}

func (d *detail) selectedDaemon() []fleet.Target {
	rows, at := d.daemonRows()
	if len(rows) == 0 {
		return nil
	}
	host, _ := d.s.snap.Fleet.Host(d.item.Spec.Name)
	return []fleet.Target{changes.UnitTarget(host, rows[at].Name)}
}

func needsAttention(u survey.Unit) bool {
	return u.Active == "failed" || u.State == survey.Frozen || strings.HasPrefix(u.Sub, "auto-restart")
}
