package lists

import (
	"cmp"
	"math"
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/views/kit"
	"ringside/views/screen"
)

// Order is one way to sort, by text or by number. Unknown values ("" and NaN) come last in
// both directions.
type Order[T Keyed] struct {
	ID, Letter, Title string
	Down              bool // descending by default
	Text              func(T) string
	Number            func(T) float64
}

// descending reports whether the current sort is descending.
func (l *List[S, T]) descending() bool { return l.order.Down != l.reverse }

// prepare computes the sort keys once, since each item is compared many times.
func (l *List[S, T]) prepare(entries []*entry[T]) {
	for _, e := range entries {
		if l.order.Number != nil {
			e.number = l.order.Number(e.it)
		} else {
			e.text = l.order.Text(e.it)
		}
	}
	if l.group != nil {
		l.group.prepare(entries)
	}
}

func (l *List[S, T]) compare(a, b *entry[T]) int {
	c := 0
	switch {
	case l.group != nil && a.group != b.group && l.group.AsLoaded:
		return loaded(a.first, b.first)
	case l.group != nil && a.group != b.group && l.group.Rank != nil:
		return cmp.Or(l.group.Rank(b.it)-l.group.Rank(a.it), compareTexts(a.group, b.group, false))
	case l.group != nil && a.group != b.group:
		return compareTexts(a.group, b.group, false)
	case l.order.Number != nil:
		c = compareNumbers(a.number, b.number, l.descending())
	default:
		c = compareTexts(a.text, b.text, l.descending())
	}
	if c == 0 && l.kind.Equal != nil {
		c = l.kind.Equal(a.it, b.it)
	}
	if c == 0 {
		c = loaded(a, b)
	}
	return c
}

// compareNumbers compares a and b, descending if down is set. NaN means unknown and comes
// last in both directions.
func compareNumbers(a, b float64, down bool) int {
	switch na, nb := math.IsNaN(a), math.IsNaN(b); {
	case na && nb:
		return 0
	case na:
		return 1
	case nb:
		return -1
	case down:
		return cmp.Compare(b, a)
	}
	return cmp.Compare(a, b)
}

// compareTexts is like compareNumbers, with "" meaning unknown.
func compareTexts(a, b string, down bool) int {
	switch {
	case a == b:
		return 0
	case a == "":
		return 1
	case b == "":
		return -1
	case down:
		return strings.Compare(b, a)
	}
	return strings.Compare(a, b)
}

// sort re-sorts all items, for example after the order changes.
func (l *List[S, T]) sort() {
	l.table.Sort, l.table.Reverse = l.order.ID, l.descending()
	l.prepare(l.ranked)
	slices.SortFunc(l.ranked, l.compare)
	l.sorted()
}

// AskOrder opens the sort menu and applies the chosen order.
func (l *List[S, T]) AskOrder() tea.Cmd {
	items := make([]kit.Item, len(l.kind.Orders))
	for i, o := range l.kind.Orders {
		items[i] = kit.Item{ID: o.ID, Key: o.Letter, Title: o.Title}
	}
	return screen.Send(screen.Overlay{Dialog: kit.NewMenu("Sort by", items, kit.MenuOptions{Selected: l.order.ID}), Answer: func(result any) tea.Msg {
		if it, ok := result.(kit.Item); ok {
			l.SortBy(it.ID)
		}
		return nil
	}})
}

// Changed tells the list that the sort keys for order id have changed since Load.
func (l *List[S, T]) Changed(id string) {
	if l.order.ID == id {
		l.sort()
	}
}

// SortedBy returns the ID of the current order.
func (l *List[S, T]) SortedBy() string { return l.order.ID }

// SortBy selects the order with the given ID.
func (l *List[S, T]) SortBy(id string) {
	i := slices.IndexFunc(l.kind.Orders, func(o Order[T]) bool { return o.ID == id })
	if i < 0 {
		return
	}
	l.order, l.reverse = &l.kind.Orders[i], false
	l.sort()
}
