package screen

// Rows is a page's list, as Go to searches it. Rows are counted whatever the list's filter.
type Rows interface {
	Count() int
	TextOf(row int) string // in lower case: what the list's filter searches too
	Describe(row int) Row
	GoTo(key string) (isListed bool)
}

// Row is one row of a list, without its figures.
type Row struct {
	Key, Name string
	Cells     []string // besides the name
}

// A Lister is a screen with lists. Its List returns that of a page, or nil.
type Lister interface{ List(page int) Rows }

// ListOf returns the list on one of a screen's pages, or nil.
func ListOf(s Screen, page int) Rows {
	if l, hasLists := s.(Lister); hasLists {
		return l.List(page)
	}
	return nil
}

// List returns the list on the room's current page, or nil.
func (r *Room) List() Rows { return ListOf(r.Screen, r.Screen.Strip().At) }

// LoadList returns the list on one of the room's pages, or nil. It is for a room that is never shown, and
// drops the commands with which a screen would start its own readings.
func (r *Room) LoadList(page int, snap Snapshot) Rows {
	for _, s := range r.screens {
		if n := len(s.Strip().Pages); page >= n {
			page -= n
			continue
		}
		if ListOf(s, page) != nil && s != r.loaded {
			s.Refresh(snap)
			r.loaded = s
		}
		return ListOf(s, page)
	}
	return nil
}
