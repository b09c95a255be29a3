package console

import (
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/views/screen"
)

// rowIndex lets the palette find a row of any page's list by the words that it shows.
//
// Only the open room follows the readings, and a room that is refreshed may start requests. So the index loads
// rooms of its own, whose commands never run. It does so a little at a time, between keys.
type rowIndex struct {
	pages []indexedPage
	done  int // how many pages are complete

	snap screen.Snapshot
	look screen.Look
	goTo func(room string, page int, key string) tea.Cmd
}

type indexedPage struct {
	room   *screen.Room
	number int // in its room
	title  string
	rows   screen.Rows // nil until it is loaded, and for a page without a list
	ready  int         // how many rows have their text
}

// indexMsg lets an index go on.
type indexMsg struct{ of *rowIndex }

// indexSlice is how long the index works before a key gets its turn.
const indexSlice = 4 * time.Millisecond

func (fd *finder) newRowIndex() *rowIndex {
	x := &rowIndex{snap: fd.overview.snap, look: fd.display.look, goTo: fd.nav.goToRow}
	x.look.Previews = &screen.Previews{Hidden: true}
	if fd.o.SpareRooms == nil {
		return x
	}

	for _, room := range fd.o.SpareRooms() {
		room.Restyle(x.look)
		titles, _ := room.Pages()
		for number, title := range titles {
			x.pages = append(x.pages, indexedPage{room: room, number: number, title: title})
		}
	}
	return x
}

// next returns the command that lets the index go on, or nil once it is complete.
func (x *rowIndex) next() tea.Cmd {
	if x.done == len(x.pages) {
		return nil
	}
	return screen.Send(indexMsg{x})
}

// advance does one slice of the work.
func (x *rowIndex) advance() {
	const rowsAtOnce = 200
	for start := time.Now(); x.done < len(x.pages) && time.Since(start) < indexSlice; {
		page := &x.pages[x.done]
		if page.rows == nil {
			page.rows = page.room.LoadList(page.number, x.snap)
		} else {
			for end := min(page.ready+rowsAtOnce, page.rows.Count()); page.ready < end; page.ready++ {
				page.rows.TextOf(page.ready) // the list keeps it
			}
		}

		if page.rows == nil || page.ready == page.rows.Count() {
			x.done++
		}
	}
}

// find returns the rows that have every word, except those that the listed entries lead to already.
func (x *rowIndex) find(words []string, listed []entry) (found []entry) {
	if len(words) == 0 {
		return nil
	}

	for _, page := range x.pages[:x.done] {
		for i := 0; i < page.ready && len(listed)+len(found) < paletteMost; i++ {
			if _, hasAll := match(page.rows.TextOf(i), words); !hasAll {
				continue
			}

			row := page.rows.Describe(i)
			if slices.ContainsFunc(listed, func(e entry) bool { return e.title == row.Name && page.room.Has(e.screen) }) {
				continue
			}
			title := strings.TrimSpace(row.Name + "  " + strings.Join(row.Cells, "  "))
			found = append(found, newEntry(title, "in "+page.title, func() tea.Cmd { return x.goTo(page.room.Name, page.number, row.Key) }))
		}
	}
	return found
}

// goToRow opens a page, with the cursor on one of its rows.
func (n *navigation) goToRow(room string, page int, key string) tea.Cmd {
	n.jumps++
	cmds := []tea.Cmd{n.jump(room), n.room().Turn(page), n.room().Show("")}
	if rows := n.room().List(); rows == nil || !rows.GoTo(key) {
		cmds = append(cmds, screen.Error("that row is not listed now"))
	}
	return tea.Batch(cmds...)
}
